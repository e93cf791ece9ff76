import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;

/**
 * Join BOOTSTRAP ORDERS PAYMENTS TARGET GROUP FOLDER BATCH_BYTES: the job of
 * joins.py in Kafka Streams.
 */
public class Join {
    public static void main(String[] args) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> orders = builder.stream(args[1]);
        KStream<String, String> payments = builder.stream(args[2]);

        orders.join(payments,
                (order, payment) -> "{\"orders\":" + order + ",\"payments\":" + payment + "}",
                JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(10), Duration.ofSeconds(30)))
            .to(args[3]);
        new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
            "bootstrap.servers", args[0], "application.id", args[4],
            "state.dir", args[5], "producer.batch.size", args[6],
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class,
            "processing.guarantee", "exactly_once_v2"))).start();
    }
}
