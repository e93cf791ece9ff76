import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The same as librdkafka/transactions.c. The commits of a first period of
 * SECONDS warm the client up: they are counted, but are not part of the rate.
 */
public class Transactions {
    final KafkaProducer<byte[], byte[]> client;
    final ProducerRecord<byte[], byte[]> record;
    final int records;

    Transactions(String[] args, int partition) {
        client = new KafkaProducer<>(Map.of("bootstrap.servers", args[0],
            "transactional.id", ProcessHandle.current().pid() + "-" + partition),
            new ByteArraySerializer(), new ByteArraySerializer());
        record = new ProducerRecord<>(args[1], partition, null, new byte[100]);
        records = Integer.parseInt(args[3]);
    }

    void send() {
        client.beginTransaction();
        for (int i = 0; i < records; i++) {
            client.send(record);
        }
        // Without this, the client's commit can overtake its records.
        client.flush();
    }

    long connect() {
        client.initTransactions();
        send();
        client.abortTransaction();
        return 0;
    }

    long commitFor(double seconds) {
        long end = System.nanoTime() + (long) (seconds * 1e9), commits = 0;

        do {
            send();
            client.commitTransaction();
            commits++;
        } while (System.nanoTime() < end);
        return commits;
    }

    static long sum(ExecutorService threads, List<Callable<Long>> tasks)
            throws Exception {
        long sum = 0;

        for (var result : threads.invokeAll(tasks)) {
            sum += result.get();
        }
        return sum;
    }

    public static void main(String[] args) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool();
        List<Callable<Long>> connects = new ArrayList<>();
        List<Callable<Long>> periods = new ArrayList<>();

        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (int i = 0; i < Integer.parseInt(args[2]); i++) {
            Transactions producer = new Transactions(args, i);

            connects.add(producer::connect);
            periods.add(() -> producer.commitFor(Double.parseDouble(args[4])));
        }
        sum(threads, connects);
        long first = sum(threads, periods), began = System.nanoTime();
        long second = sum(threads, periods);

        System.out.println(
            second * 1e9 / (System.nanoTime() - began) + " " + (first + second));
        Runtime.getRuntime().halt(0);
    }
}
