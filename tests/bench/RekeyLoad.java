import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * RekeyLoad BOOTSTRAP SOURCE TARGET GROUP rate|p99_ms COUNT: feeds the running
 * job of pipelines.py, checks each record of its output, and prints the figure.
 */
public class RekeyLoad {
    static final String[] COUNTRIES = {"DE", "FR", "US"};
    static final int SIZE = 100, PAUSE_MS = 5;

    final String bootstrap;
    final TopicPartition source;
    final int count;
    final KafkaConsumer<String, String> consumer;

    RekeyLoad(String[] args) {
        TopicPartition target = new TopicPartition(args[2], 0);

        bootstrap = args[0];
        source = new TopicPartition(args[1], 0);
        count = Integer.parseInt(args[5]);
        // It reads the offsets of the job's group, but never joins or commits.
        consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", bootstrap,
            "group.id", args[3], "enable.auto.commit", "false",
            "retry.backoff.ms", PAUSE_MS, "retry.backoff.max.ms", PAUSE_MS,
            "isolation.level", "read_committed"),
            new StringDeserializer(), new StringDeserializer());
        consumer.assign(List.of(target));
        consumer.seekToEnd(List.of(target));
        consumer.position(target);
    }

    static String country(int number) {
        return COUNTRIES[number % COUNTRIES.length];
    }

    static String value(int number) {
        String start = "{\"id\":" + number + ",\"country\":\"" + country(number)
            + "\",\"text\":\"";

        return start + "x".repeat(SIZE - 2 - start.length()) + "\"}";
    }

    ProducerRecord<String, String> record(int number) {
        return new ProducerRecord<>(source.topic(), value(number));
    }

    KafkaProducer<String, String> producer(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);

        settings.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    /** Checks the output, and returns when each record arrived. */
    long[] read() {
        long[] times = new long[count];

        for (int next = 0; next < count; ) {
            for (var found : consumer.poll(Duration.ofSeconds(1))) {
                if (!country(next).equals(found.key()) || !value(next).equals(found.value())) {
                    throw new IllegalStateException("expected record " + next + ", got " + found);
                }
                times[next++] = System.nanoTime();
            }
        }
        if (!consumer.poll(Duration.ofMillis(300)).isEmpty()) {
            throw new IllegalStateException("the output has too many records");
        }
        return times;
    }

    boolean hasProcessed(long offset) {
        var found = consumer.committed(Set.of(source)).get(source);

        return found != null && found.offset() > offset;
    }

    /** One transaction hands the whole backlog to the job at once. */
    double rate() throws Exception {
        var producer = producer(Map.of("transactional.id", "load", "batch.size", 1 << 18));

        producer.initTransactions();
        producer.beginTransaction();
        for (int i = 0; i < count - 1; i++) {
            producer.send(record(i));
        }
        long last = producer.send(record(count - 1)).get().offset();

        hasProcessed(last); // connects to the coordinator
        long began = System.nanoTime();

        producer.commitTransaction();
        while (!hasProcessed(last)) {
            Thread.sleep(PAUSE_MS);
        }
        double rate = count * 1e9 / (System.nanoTime() - began);

        read();
        return rate;
    }

    /** The first tenth of the records warms this program up. */
    double p99Ms() throws Exception {
        var producer = producer(Map.of("linger.ms", 0));
        var arrivals = new FutureTask<>(this::read);
        long[] delays = new long[count];

        new Thread(arrivals).start();
        for (int i = 0; i < count; i++) {
            producer.send(record(i)).get();
            delays[i] = -System.nanoTime();
            Thread.sleep(PAUSE_MS);
        }
        for (int i = 0; i < count; i++) {
            delays[i] += arrivals.get()[i];
        }
        Arrays.sort(delays, count / 10, count);
        return delays[count - 1 - (count - count / 10) / 100] / 1e6;
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            System.err.println(error);
            Runtime.getRuntime().halt(1);
        });
        RekeyLoad load = new RekeyLoad(args);

        System.out.println(args[4].equals("rate") ? load.rate() : load.p99Ms());
        Runtime.getRuntime().halt(0);
    }
}
