import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Wide BOOTSTRAP TOPIC COUNT [NAME=VALUE ...]: sends records of 100 B with random
 * keys, without a pause, and prints the records a second. The first third warms
 * the client up, and is not part of the rate.
 */
public class Wide {
    static final int POOL = 100_000;
    static final byte[][] KEYS = new byte[POOL][], VALUES = new byte[POOL][];
    static final Callback CHECK = (metadata, error) -> {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    };

    static void send(KafkaProducer<byte[], byte[]> client, String topic, int from, int to) {
        for (int i = from; i < to; i++) {
            client.send(new ProducerRecord<>(topic, KEYS[i % POOL], VALUES[i % POOL]), CHECK);
        }
        client.flush();
    }

    public static void main(String[] args) {
        Random random = new Random(1);
        int count = Integer.parseInt(args[2]), warm = count / 3;

        for (int i = 0; i < POOL; i++) {
            String event = "{\"user\":" + random.nextLong() + ",\"action\":\"login\"}";

            KEYS[i] = Long.toString(random.nextLong()).getBytes();
            VALUES[i] = (event + " ".repeat(100 - event.length())).getBytes();
        }
        Map<String, Object> settings = new HashMap<>(
            Map.of("bootstrap.servers", args[0], "compression.type", "lz4", "linger.ms", 20));

        for (int i = 3; i < args.length; i++) {
            settings.put(args[i].split("=")[0], args[i].split("=")[1]);
        }
        var client = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        send(client, args[1], 0, warm);
        long began = System.nanoTime();

        send(client, args[1], warm, count);
        System.out.println((count - warm) * 1e9 / (System.nanoTime() - began));
        Runtime.getRuntime().halt(0);
    }
}
