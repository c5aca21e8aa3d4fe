import java.util.*;
import java.util.concurrent.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * The load of transactions.sh. Each producer commits one transaction after the other, with ten records of 100 bytes in three partitions.
 * Arguments: BOOTSTRAP REPLICAS WARM-UP-SECONDS SECONDS PRODUCERS...
 */
public class Transactions {
    static final String TOPIC = "transactions";
    static final int PARTITIONS = 3, RECORDS = 10;

    public static void main(String[] args) throws Exception {
        var counts = Arrays.stream(args, 4, args.length).mapToInt(Integer::parseInt).toArray();
        try (var admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            var replicas = Short.parseShort(args[1]);
            admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, replicas).configs(Map.of("min.insync.replicas", "" + (replicas / 2 + 1))))).all().get();
        }

        var producers = IntStream.range(0, Arrays.stream(counts).max().orElseThrow()).mapToObj(i -> start(args[0], i)).toList();
        run(producers, Integer.parseInt(args[2]));
        for (int count : counts) {
            long began = System.nanoTime();
            var times = run(producers.subList(0, count), Integer.parseInt(args[3]));
            System.out.printf(Locale.ROOT, "%d | %.0f | %s | %s%n", count, times.size() * 1e9 / (System.nanoTime() - began), percentiles(times, 0), percentiles(times, 1));
        }

        producers.forEach(KafkaProducer::close);
    }

    static KafkaProducer<byte[], byte[]> start(String bootstrap, int number) {
        var config = Map.<String, Object>of("bootstrap.servers", bootstrap, "transactional.id", "race-" + number);
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return producer;
    }

    /** For each transaction: the nanoseconds of commitTransaction after the records are acknowledged, and those of the whole transaction. */
    static List<long[]> run(List<KafkaProducer<byte[], byte[]>> producers, int seconds) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        var threads = Executors.newFixedThreadPool(producers.size());
        try {
            var times = new ArrayList<long[]>();
            for (var result : threads.invokeAll(producers.stream().<Callable<List<long[]>>>map(producer -> () -> commitUntil(producer, end)).toList())) {
                times.addAll(result.get());
            }

            return times;
        } finally {
            threads.shutdown();
        }
    }

    static List<long[]> commitUntil(KafkaProducer<byte[], byte[]> producer, long end) {
        var times = new ArrayList<long[]>();
        var value = new byte[100];
        for (long began; (began = System.nanoTime()) < end;) {
            producer.beginTransaction();
            for (int i = 0; i < RECORDS; i++) {
                producer.send(new ProducerRecord<>(TOPIC, i % PARTITIONS, null, value));
            }

            producer.flush();
            long flushed = System.nanoTime();
            producer.commitTransaction();
            long committed = System.nanoTime();
            times.add(new long[] {committed - flushed, committed - began});
        }

        return times;
    }

    static String percentiles(List<long[]> times, int column) {
        var sorted = times.stream().mapToLong(time -> time[column]).sorted().toArray();
        return String.format(Locale.ROOT, "%.1f / %.1f", sorted[sorted.length / 2] / 1e6, sorted[(int) (sorted.length * 0.99)] / 1e6);
    }
}
