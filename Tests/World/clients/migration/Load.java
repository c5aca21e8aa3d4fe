import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

/**
 * Applications that run until the files "stop-writing" and "stop" exist: an idempotent and a transactional producer, and a consumer with each group protocol. They append what they see to the file
 * "java": "wrote TOPIC PARTITION OFFSET VALUE WAIT_MS", "read GROUP TOPIC PARTITION OFFSET VALUE", "aborted" and "failed ERROR". Arguments: the client's properties, and a folder.
 */
public class Load {
    static final Properties client = new Properties();
    static Path folder;

    public static void main(String[] arguments) throws Exception {
        client.load(Files.newBufferedReader(Path.of(arguments[0])));
        folder = Path.of(arguments[1]);
        start(() -> produce("plain", null));
        start(() -> produce("transactional", "java"));
        start(() -> consume("classic"));
        start(() -> consume("consumer"));
    }

    static void start(Callable<Void> work) {
        new Thread(() -> {
            try {
                work.call();
            } catch (Exception e) {
                say("failed " + e + " " + e.getCause());
            }
        }).start();
    }

    static synchronized void say(String line) {
        try {
            Files.writeString(folder.resolve("java"), line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (java.io.IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    static Void produce(String topic, String transactionalId) throws Exception {
        var settings = (Properties) client.clone();
        if (transactionalId != null) {
            settings.put("transactional.id", transactionalId);
        }

        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            if (transactionalId != null) {
                producer.initTransactions();
            }

            for (int i = 0; !Files.exists(folder.resolve("stop-writing")); i++) {
                var record = new ProducerRecord<>(topic, i % 2, "key" + i % 5, "java-" + i);
                long began = System.nanoTime();
                var at = transactionalId == null ? producer.send(record).get() : commit(producer, record);
                say("wrote " + topic + " " + at.partition() + " " + at.offset() + " " + record.value() + " " + (System.nanoTime() - began) / 1_000_000);
                Thread.sleep(Files.exists(folder.resolve("slow")) ? 2000 : transactionalId != null ? 100 : 20);
            }
        }

        return null;
    }

    /** A producer that cannot continue throws from abortTransaction. */
    static RecordMetadata commit(Producer<String, String> producer, ProducerRecord<String, String> record) throws Exception {
        while (true) {
            producer.beginTransaction();
            try {
                var sent = producer.send(record);
                producer.commitTransaction();
                return sent.get();
            } catch (KafkaException e) {
                say("aborted " + e.getClass().getSimpleName());
                producer.abortTransaction();
            }
        }
    }

    static Void consume(String protocol) {
        var settings = (Properties) client.clone();
        settings.putAll(Map.of("group.id", "java-" + protocol, "group.protocol", protocol, "auto.offset.reset", "earliest", "isolation.level", "read_committed"));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("plain", "transactional"));
            while (!Files.exists(folder.resolve("stop"))) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    say("read java-" + protocol + " " + record.topic() + " " + record.partition() + " " + record.offset() + " " + record.value());
                }
            }
        }

        return null;
    }
}
