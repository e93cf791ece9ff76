import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

/**
 * Rekey BOOTSTRAP SOURCE TARGET GROUP FOLDER BATCH_BYTES: the job of
 * pipelines.py in Kafka Streams. The field "country" becomes the key.
 */
public class Rekey {
    static final JsonFactory JSON = new JsonFactory();

    /** Builds no tree, and stops at the field. */
    static String country(byte[] value) {
        try (JsonParser parser = JSON.createParser(value)) {
            parser.nextToken();
            for (String name; (name = parser.nextFieldName()) != null; ) {
                parser.nextToken();
                if (name.equals("country")) {
                    return parser.getText();
                }
                parser.skipChildren();
            }
            return null;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public static void main(String[] args) {
        StreamsBuilder builder = new StreamsBuilder();

        builder.stream(args[1], Consumed.with(Serdes.ByteArray(), Serdes.ByteArray()))
            .selectKey((key, value) -> country(value))
            .to(args[2], Produced.with(Serdes.String(), Serdes.ByteArray()));
        new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
            "bootstrap.servers", args[0], "application.id", args[3],
            "state.dir", args[4], "producer.batch.size", args[5],
            "processing.guarantee", "exactly_once_v2"))).start();
    }
}
