import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KStream;

/**
 * Join NAME=VALUE...: a Kafka Streams application with these settings. It joins
 * `orders` to the table `customers`, and writes each order to the topic that
 * has the application's id, with its customer or "none". With repartition=true,
 * it first repartitions the orders. It ends when stdin closes.
 */
public final class Join {
    public static void main(String[] line) throws IOException {
        Properties settings = new Properties();
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        for (String word : line) {
            String[] pair = word.split("=", 2);
            settings.put(pair[0], pair[1]);
        }

        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> orders = builder.stream("orders");
        if ("true".equals(settings.remove("repartition"))) {
            orders = orders.repartition();
        }
        orders.leftJoin(builder.<String, String>table("customers"),
                        (order, found) -> found == null ? "none" : found)
            .to(settings.getProperty("application.id"));

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.start();
        System.in.transferTo(OutputStream.nullOutputStream());
        streams.close(Duration.ZERO);
        Runtime.getRuntime().halt(0);
    }
}
