import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Preload JAR...: starts each of Kafka's clients and loads all classes of the
 * jars. ../setup stores the loaded classes in an archive that every JVM maps.
 */
public final class Preload {
    public static void main(String[] jars) throws Exception {
        try (ServerSocket silent = new ServerSocket(
                0, 9, InetAddress.getByName("127.0.0.1"))) {
            // An idempotent producer would wait 30 s for its id.
            startClients(Map.of("group.id", "g", "enable.idempotence", false,
                "bootstrap.servers", "127.0.0.1:" + silent.getLocalPort()));
        }
        for (String path : jars) {
            try (JarFile jar = new JarFile(path)) {
                for (JarEntry entry : Collections.list(jar.entries())) {
                    load(entry.getName());
                }
            }
        }
    }

    private static void startClients(Map<String, Object> settings) {
        new KafkaProducer<>(settings, new StringSerializer(),
            new StringSerializer()).close(Duration.ZERO);
        Admin admin = Admin.create(settings);
        admin.listTopics();
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(
                settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("t"));
            consumer.poll(Duration.ofMillis(500));
            consumer.close(CloseOptions.timeout(Duration.ZERO));
        }
        admin.close(Duration.ZERO);
    }

    private static void load(String file) throws ClassNotFoundException {
        if (!file.matches("[\\w/$]+\\.class")
                || file.matches(".*(/shaded/|JsonConverter).*")) {
            return;
        }
        try {
            ClassLoader.getSystemClassLoader().loadClass(
                file.replaceFirst("\\.class$", "").replace('/', '.'));
        } catch (NoClassDefFoundError optional) {
            // It extends a class of a library that the tests do not install.
        }
    }
}
