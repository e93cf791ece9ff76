import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The verb `transact` of the Java driver (see ../drivers/README.md). */
final class Transactions implements Commands {
    private static final Duration POLL = Duration.ofMillis(500);

    private final Map<String, KafkaProducer<String, String>> producers =
        new HashMap<>();

    @Override
    public List<String> run(String[] words)
            throws ExecutionException, InterruptedException {
        KafkaProducer<String, String> producer = producers.get(words[1]);
        switch (words[0]) {
            case "open" -> open(words[1], words[2], words[3], words[4]);
            case "begin" -> producer.beginTransaction();
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "send" -> producer.send(new ProducerRecord<>(
                words[2], Integer.valueOf(words[3]), null, words[4])).get();
            case "take" -> {
                return take(producer, words[2], words[3], words[4]);
            }
            case "read" -> {
                return read(words[1], words[2], words[3], words[4]);
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return List.of();
    }

    private void open(String name, String bootstrap, String id, String timeout) {
        Properties settings = Driver.login();
        settings.putAll(Map.of("bootstrap.servers", bootstrap,
            "transactional.id", id, "transaction.timeout.ms", timeout));
        producers.put(name, new KafkaProducer<>(settings,
            new StringSerializer(), new StringSerializer()));
        producers.get(name).initTransactions();
    }

    private static KafkaConsumer<String, String> consumer(
            String bootstrap, String setting, String value) {
        Properties settings = Driver.login();
        settings.putAll(Map.of("bootstrap.servers", bootstrap,
            "isolation.level", "read_committed", "enable.auto.commit", "false",
            "auto.offset.reset", "earliest", "fetch.max.wait.ms", "100",
            setting, value));
        return new KafkaConsumer<>(settings, new StringDeserializer(),
            new StringDeserializer());
    }

    private static List<String> take(KafkaProducer<String, String> producer,
            String bootstrap, String group, String topic) {
        try (KafkaConsumer<String, String> consumer =
                consumer(bootstrap, "group.id", group)) {
            consumer.subscribe(List.of(topic));
            ConsumerRecords<String, String> polled;
            do {
                polled = consumer.poll(POLL);
            } while (polled.isEmpty());
            ConsumerRecord<String, String> first = polled.iterator().next();
            producer.sendOffsetsToTransaction(
                Map.of(new TopicPartition(topic, first.partition()),
                    new OffsetAndMetadata(first.offset() + 1)),
                consumer.groupMetadata());
            return List.of(first.value());
        }
    }

    private static List<String> read(
            String bootstrap, String topic, String fetchBytes, String last) {
        List<String> values = new ArrayList<>();
        try (KafkaConsumer<String, String> consumer =
                consumer(bootstrap, "max.partition.fetch.bytes", fetchBytes)) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            while (!values.contains(last)) {
                consumer.poll(POLL).forEach(r -> values.add(r.value()));
            }
        }
        return values;
    }
}
