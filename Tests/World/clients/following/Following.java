// An application with Apache Kafka's Java client. See ../README.md.
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Following {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            print("failed", error);
            System.exit(1);
        });
        var settings = new Properties();
        try (var file = Files.newBufferedReader(Path.of(args[0]))) {
            settings.load(file);
        }

        var topics = List.of(args).subList(1, args.length);
        new Thread(() -> consume(settings, topics)).start();
        if (settings.containsKey("reads.only")) {
            return;
        }

        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        for (var n = 0; ; n++) {
            var record = new ProducerRecord<>(topics.get(n / 3 % topics.size()), n % 3, "" + n, "customer" + n % 20);
            producer.send(record, (written, error) -> print(error == null ? "acked" : "failed", error == null ? record.key() : error));
            Thread.sleep(250);
        }
    }

    static void consume(Properties settings, List<String> topics) {
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(topics);
        while (true) {
            consumer.poll(Duration.ofMillis(200)).forEach(record -> print("read", record.key()));
        }
    }

    static void print(String event, Object detail) {
        System.out.println(event + " " + System.currentTimeMillis() + " " + detail);
    }
}
