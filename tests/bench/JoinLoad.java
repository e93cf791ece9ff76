import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * JoinLoad BOOTSTRAP ORDERS PAYMENTS TARGET GROUP FIRST_MS PAIRS: hands the
 * running job of joins.py a backlog in one transaction, checks each pair of its
 * output, and prints the records a second. An order has the timestamp FIRST_MS
 * plus its number, and is paid five seconds later.
 */
public class JoinLoad {
    static final int SIZE = 100, PAUSE_MS = 5, PAID_AFTER_MS = 5000;

    static String value(String kind, long id) {
        String start = "{\"" + kind + "\":" + id + ",\"text\":\"";

        return start + "x".repeat(SIZE - 2 - start.length()) + "\"}";
    }

    static boolean hasProcessed(KafkaConsumer<?, ?> consumer, TopicPartition source, long offset) {
        var found = consumer.committed(Set.of(source)).get(source);

        return found != null && found.offset() > offset;
    }

    static void check(KafkaConsumer<String, String> consumer, long next, long end) {
        while (next < end) {
            for (var found : consumer.poll(Duration.ofSeconds(1))) {
                String pair = "{\"orders\":" + value("order", next) + ",\"payments\":"
                    + value("payment", next) + "}";

                if (!found.key().equals("o" + next++) || !found.value().equals(pair)) {
                    throw new IllegalStateException("expected " + pair + ", got " + found);
                }
            }
        }
        if (next > end || !consumer.poll(Duration.ofMillis(300)).isEmpty()) {
            throw new IllegalStateException("the output has too many records");
        }
    }

    static double rate(String[] args, long first, long end) throws Exception {
        // It reads the offsets of the job's group, but never joins or commits.
        var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", args[0],
            "group.id", args[4], "enable.auto.commit", "false",
            "retry.backoff.ms", PAUSE_MS, "retry.backoff.max.ms", PAUSE_MS,
            "isolation.level", "read_committed"),
            new StringDeserializer(), new StringDeserializer());
        var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0],
            "transactional.id", "load", "batch.size", 1 << 18),
            new StringSerializer(), new StringSerializer());
        TopicPartition payments = new TopicPartition(args[2], 0);
        TopicPartition target = new TopicPartition(args[3], 0);
        long last = 0;

        consumer.assign(List.of(target));
        consumer.seekToEnd(List.of(target));
        consumer.position(target);
        producer.initTransactions();
        producer.beginTransaction();
        for (long id = first; id < end; id++) {
            producer.send(new ProducerRecord<>(args[1], 0, id, "o" + id, value("order", id)));
            var sent = producer.send(new ProducerRecord<>(args[2], 0, id + PAID_AFTER_MS,
                "o" + id, value("payment", id)));

            last = id == end - 1 ? sent.get().offset() : last;
        }
        hasProcessed(consumer, payments, last); // connects to the coordinator
        long began = System.nanoTime();

        producer.commitTransaction();
        while (!hasProcessed(consumer, payments, last)) {
            Thread.sleep(PAUSE_MS);
        }
        double rate = 2 * (end - first) * 1e9 / (System.nanoTime() - began);

        check(consumer, first, end);
        return rate;
    }

    public static void main(String[] args) throws Exception {
        long first = Long.parseLong(args[5]);

        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            System.err.println(error);
            Runtime.getRuntime().halt(1);
        });
        System.out.println(rate(args, first, first + Long.parseLong(args[6])));
        Runtime.getRuntime().halt(0);
    }
}
