import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.function.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** The load of consumers.sh. Arguments: BOOTSTRAP REPLICAS ROUNDS RECORDS */
public class Consumers {
    static final int MEMBERS = 100, PARTITIONS = 1000, WORKERS = 4, QUEUE_PARTITIONS = 6;
    static final ByteArrayDeserializer BYTES = new ByteArrayDeserializer();
    static String bootstrap;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        int rounds = Integer.parseInt(args[2]), records = Integer.parseInt(args[3]);
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            var replicas = Short.parseShort(args[1]);
            admin.createTopics(List.of(new NewTopic("queue", QUEUE_PARTITIONS, replicas))).all().get();
            var earliest = List.of(new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET));
            for (int round = 0; round <= rounds; round++) {
                admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "queue-" + round), earliest)).all().get();
            }

            try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), new ByteArraySerializer(), new ByteArraySerializer())) {
                IntStream.range(0, records).forEach(i -> producer.send(new ProducerRecord<>("queue", i % QUEUE_PARTITIONS, null, new byte[100])));
            }

            print("records/s of a share group", rounds, round -> readQueue("queue-" + round, records));
            admin.createTopics(List.of(new NewTopic("wide", PARTITIONS, replicas))).all().get();
            print("ms until the group is stable", rounds, round -> untilStable("wide-" + round));
        }
    }

    static void print(String figure, int rounds, IntToLongFunction measure) {
        measure.applyAsLong(0);
        System.out.println(figure + " | " + IntStream.rangeClosed(1, rounds).mapToObj(round -> "" + measure.applyAsLong(round)).collect(Collectors.joining(", ")));
    }

    /** Counts from the first record on, so the time for joining is left out. */
    static long readQueue(String group, int records) {
        AtomicLong read = new AtomicLong(), first = new AtomicLong(), last = new AtomicLong();
        inThreads(WORKERS, () -> {
            try (var worker = new KafkaShareConsumer<>(Map.of("bootstrap.servers", bootstrap, "group.id", group), BYTES, BYTES)) {
                worker.subscribe(List.of("queue"));
                while (read.get() < records) {
                    int count = worker.poll(Duration.ofMillis(100)).count();
                    if (count > 0) {
                        first.compareAndSet(0, System.nanoTime());
                        last.set(System.nanoTime());
                        read.addAndGet(count);
                    }
                }
            }
        });
        return records * 1_000_000_000L / (last.get() - first.get());
    }

    /** All members subscribe at once. The group is stable when each has an equal share of the partitions. */
    static long untilStable(String group) {
        AtomicLong start = new AtomicLong(), end = new AtomicLong();
        var settled = ConcurrentHashMap.newKeySet();
        var created = new Phaser(MEMBERS);
        inThreads(MEMBERS, () -> {
            try (var member = new KafkaConsumer<>(Map.of("bootstrap.servers", bootstrap, "group.id", group, "group.protocol", "consumer", "enable.auto.commit", false), BYTES, BYTES)) {
                created.arriveAndAwaitAdvance();
                start.compareAndSet(0, System.nanoTime());
                member.subscribe(List.of("wide"));
                while (end.get() == 0) {
                    member.poll(Duration.ofMillis(200));
                    if (member.assignment().size() != PARTITIONS / MEMBERS) {
                        settled.remove(member);
                    } else if (settled.add(member) && settled.size() == MEMBERS) {
                        end.compareAndSet(0, System.nanoTime());
                    }
                }
            }
        });
        return (end.get() - start.get()) / 1_000_000;
    }

    static void inThreads(int count, Runnable work) {
        IntStream.range(0, count).mapToObj(i -> CompletableFuture.runAsync(work, task -> new Thread(task).start())).toList().forEach(CompletableFuture::join);
    }
}
