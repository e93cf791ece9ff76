import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Pipeline BOOTSTRAP GROUP ID NAME SOURCE TARGET [COMPACTED]: a worker; see
 * ../chaos/chaos_pipeline.py.
 */
public class Pipeline {
    static final Random CHANCE = new Random();
    static KafkaProducer<String, String> producer;
    static KafkaConsumer<String, String> consumer;
    static String target, compacted;

    static void retry(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException unknown) {
                System.err.println(unknown);
            }
        }
    }

    static void rewind() {
        consumer.committed(consumer.assignment()).forEach((partition, at) -> {
            if (at == null) {
                consumer.seekToBeginning(Set.of(partition));
            } else {
                consumer.seek(partition, at.offset());
            }
        });
    }

    /** Returns whether it has committed. */
    static boolean transform(ConsumerRecords<String, String> records,
            String mark) {
        for (var record : records) {
            String key = record.key(), value = record.value() + " " + mark;

            producer.send(
                new ProducerRecord<>(target, record.partition(), key, value));
            if (compacted != null) {
                producer.send(new ProducerRecord<>(compacted,
                    record.partition(), key.substring(key.length() - 1), value));
            }
        }
        retry(() -> producer.sendOffsetsToTransaction(
            records.nextOffsets(), consumer.groupMetadata()));
        if (CHANCE.nextDouble() < 0.15) {
            if (CHANCE.nextBoolean()) {
                producer.flush();
            }
            return false;
        }
        retry(producer::commitTransaction);
        return true;
    }

    static void transact(ConsumerRecords<String, String> records, String mark) {
        producer.beginTransaction();
        try {
            if (transform(records, mark)) {
                StringBuilder line = new StringBuilder("committed " + mark);

                records.forEach(record -> line.append(" " + record.key()));
                System.out.println(line);
                return;
            }
        } catch (KafkaException error) {
            Throwable cause = error;

            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            error.printStackTrace();
            System.out.println("error " + cause.getClass().getSimpleName());
        }
        retry(producer::abortTransaction); // throws after a fatal error
        System.out.println("aborted " + mark);
        retry(Pipeline::rewind);
    }

    static Map<String, Object> settings(String[] args, Map<String, ?> more) {
        Map<String, Object> all = new HashMap<>(
            Map.of("bootstrap.servers", args[0], "client.id", args[3]));

        all.putAll(more);
        return all;
    }

    static void work(String[] args) {
        target = args[5];
        compacted = args.length > 6 ? args[6] : null;
        producer = new KafkaProducer<>(settings(args, Map.of(
            "transactional.id", args[2], "transaction.timeout.ms", 10000,
            "request.timeout.ms", 2000)),
            new StringSerializer(), new StringSerializer());
        retry(producer::initTransactions);
        consumer = new KafkaConsumer<>(settings(args, Map.of(
            "group.id", args[1], "enable.auto.commit", false,
            "group.instance.id", args[2],
            "auto.offset.reset", "earliest", "max.poll.records", 5,
            "isolation.level", "read_committed", "request.timeout.ms", 5000,
            "max.poll.interval.ms", 20000, "session.timeout.ms", 6000,
            "heartbeat.interval.ms", 1000)),
            new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(args[4]));
        for (long number = 0;; number++) {
            var records = consumer.poll(Duration.ofMillis(200));

            if (!records.isEmpty()) {
                transact(records, args[3] + "." + number);
            }
        }
    }

    public static void main(String[] args) {
        try {
            work(args);
        } catch (RuntimeException fatal) {
            fatal.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
