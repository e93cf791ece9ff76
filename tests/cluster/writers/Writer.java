import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writer BOOTSTRAP NAME [TIMEOUT_MS]: see writer_process.py. */
public class Writer {
    public static void main(String[] args) {
        Map<String, Object> settings = new HashMap<>(
            Map.of("bootstrap.servers", args[0], "client.id", args[1]));

        if (args.length > 2) {
            settings.put("request.timeout.ms", args[2]);
            settings.put("delivery.timeout.ms", Integer.MAX_VALUE);
            settings.put("max.block.ms", Integer.MAX_VALUE);
        }
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(
                settings, new StringSerializer(), new StringSerializer())) {
            System.out.println("ready");
            for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
                String[] words = input.nextLine().split(" ");
                String number = words[0];
                Integer partition =
                    words[2].equals("-1") ? null : Integer.valueOf(words[2]);

                producer.send(
                    new ProducerRecord<>(words[1], partition, words[3],
                        args[1] + " " + number),
                    (stored, error) -> System.out.println(error == null
                        ? "ok " + number : "failed " + number + " "
                            + error.toString().replace('\n', ' ')));
            }
        }
    }
}
