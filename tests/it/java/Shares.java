import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The verb `share` of the Java driver (see ../drivers/README.md). */
final class Shares implements Commands {
    private record Worker(KafkaShareConsumer<String, String> consumer,
        Map<String, ConsumerRecord<String, String>> polled) { }

    private final Map<String, Worker> workers = new HashMap<>();

    @Override
    public List<String> run(String[] words) {
        Worker worker = workers.get(words[1]);
        switch (words[0]) {
            case "open" -> workers.put(words[1],
                open(words[2], words[3], words[4], words[5], words[6]));
            case "poll" -> {
                return poll(worker, Long.parseLong(words[2]));
            }
            case "ack" -> {
                for (int i = 3; i < words.length; i++) {
                    worker.consumer.acknowledge(worker.polled.get(words[i]),
                        AcknowledgeType.forId(Byte.parseByte(words[2])));
                }
            }
            case "commit" -> worker.consumer.commitSync().values().forEach(
                outcome -> outcome.ifPresent(error -> {
                    throw error;
                }));
            case "close" -> workers.remove(words[1]).consumer.close();
            default -> throw new IllegalArgumentException(words[0]);
        }
        return List.of();
    }

    private static Worker open(String bootstrap, String group, String topic,
            String mode, String limit) {
        Properties settings = Driver.login();
        settings.putAll(Map.of("bootstrap.servers", bootstrap,
            "group.id", group, "share.acknowledgement.mode", mode));
        if (!limit.equals("0")) {
            settings.putAll(Map.of("max.poll.records", limit,
                "share.acquire.mode", "record_limit"));
        }
        KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(
            settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return new Worker(consumer, new HashMap<>());
    }

    private static List<String> poll(Worker worker, long waitMs) {
        List<String> results = new ArrayList<>();
        worker.polled.clear();
        worker.consumer.poll(Duration.ofMillis(waitMs)).forEach(record -> {
            String place = record.partition() + ":" + record.offset();
            worker.polled.put(place, record);
            results.add(place + ":" + record.deliveryCount().orElseThrow()
                + ":" + record.value());
        });
        return results;
    }
}
