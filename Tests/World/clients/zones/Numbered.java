// An application with Apache Kafka's Java client. See ../README.md.
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Numbered {
    static final int PARTITIONS = 6;
    static final AtomicIntegerArray acked = new AtomicIntegerArray(PARTITIONS), read = new AtomicIntegerArray(PARTITIONS);

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var settings = new Properties();
        try (var file = Files.newBufferedReader(Path.of(args[0]))) {
            settings.load(file);
        }

        new Thread(() -> consume(settings)).start();
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        for (var sent = 0; ; Thread.sleep(100)) {
            var limit = Integer.parseInt(Files.readString(Path.of(args[1])));
            for (var end = Math.min(limit, sent + Integer.parseInt(args[2])); sent < end; sent++) {
                var key = settings.get("group.id") + " " + sent / PARTITIONS;
                producer.send(new ProducerRecord<>("orders", sent % PARTITIONS, key, "x".repeat(1000 - key.length())), (written, error) -> {
                    if (error != null) {
                        fail(error);
                    }

                    acked.incrementAndGet(written.partition());
                });
            }

            System.out.println("progress " + limit + " " + sent + " " + slowest(acked) + " " + slowest(read));
        }
    }

    static void consume(Properties settings) {
        var offsets = new long[PARTITIONS];
        var counts = new HashMap<String, Integer>();
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"), new ConsumerRebalanceListener() {
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                partitions.forEach(one -> consumer.seek(one, offsets[one.partition()]));
            }
        });
        while (true) {
            for (var record : consumer.poll(Duration.ofMillis(200))) {
                var key = record.key().split(" ");
                var expected = counts.merge(key[0] + " " + record.partition(), 1, Integer::sum) - 1;
                if (Integer.parseInt(key[1]) != expected) {
                    fail(record.key() + " instead of " + expected + " at " + record.partition() + ":" + record.offset());
                }

                offsets[record.partition()] = record.offset() + 1;
                read.incrementAndGet(record.partition());
            }
        }
    }

    static int slowest(AtomicIntegerArray counts) {
        return PARTITIONS * IntStream.range(0, PARTITIONS).map(counts::get).min().getAsInt();
    }

    static void fail(Object reason) {
        System.out.println("failed " + reason);
        Runtime.getRuntime().halt(1);
    }
}
