import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Sends the requests of Flink's exactly-once sink: it flushes a transaction for a checkpoint, begins the next one with another id, and only
 * then commits the first. So one transaction is always open. It ends when a write fails, and prints how many records its checkpoints have.
 * A commit that fails has lost records, and ends it with an error. Arguments: the bootstrap servers, and the topic.
 */
public class Checkpoints {
    private static final int RECORDS = 50;

    public static void main(String[] args) {
        var current = producer(args[0], args[1] + "-0");
        var flushed = producer(args[0], args[1] + "-1");
        for (var stored = 0; ; stored += RECORDS) {
            current.beginTransaction();
            var first = current.send(new ProducerRecord<>(args[1], "" + stored));
            if (stored > 0) {
                // A checkpoint completes after some time, whether or not the next records are written.
                try {
                    first.get(1, java.util.concurrent.TimeUnit.SECONDS);
                } catch (Exception held) {
                    // The writes below show a failure.
                }
                flushed.commitTransaction();
            }

            try {
                first.get();
                for (var i = 1; i < RECORDS; i++) {
                    current.send(new ProducerRecord<>(args[1], "" + (stored + i))).get();
                }
            } catch (Exception moved) {
                System.out.println(stored);
                System.exit(0);
            }

            var next = flushed;
            flushed = current;
            current = next;
        }
    }

    private static KafkaProducer<String, String> producer(String servers, String id) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "transactional.id", id, "linger.ms", 20);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }
}
