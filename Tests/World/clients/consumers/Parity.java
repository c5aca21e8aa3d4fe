import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/** Takes BOOTSTRAP REPLICAS, and prints the result of each step. */
public class Parity {
    static final int IDS = 1100;
    static String bootstrap;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        try (var admin = Admin.create(config("client.id", "parity"))) {
            admin.createTopics(List.of(new NewTopic("sink", 1, (short) 1), new NewTopic("jobs", 1, (short) 1))).all().get();
            print("ids ", () -> useManyIds(admin));
            print(", listed ", () -> listOpenTransaction(admin));
            print(", replicas ", () -> changeReplicas(admin, Integer.parseInt(args[1])));
            print(", first offset ", () -> readAddedPartition(admin));
        }
    }

    static void print(String name, Callable<Object> step) throws Exception {
        try {
            System.out.print(name + step.call());
        } catch (ExecutionException e) {
            System.out.print(name + e.getCause());
        }
    }

    /** Flink takes a new id for each checkpoint. "Aa" and "BB" have one hash code, so these ids fill one coordinator's partition. */
    static int useManyIds(Admin admin) throws Exception {
        var ids = IntStream.range(2048, 2048 + IDS).mapToObj(n -> Integer.toBinaryString(n).replace("0", "Aa").replace("1", "BB")).toList();
        for (var id : ids) {
            // Between the ids of one call, the client would back off.
            admin.fenceProducers(List.of(id)).all().get();
        }

        return ids.size();
    }

    static int listOpenTransaction(Admin admin) throws Exception {
        try (var producer = new KafkaProducer<>(config("transactional.id", "open"), new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("sink", "value")).get();
            var listed = admin.listTransactions(new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING))).all().get();
            producer.commitTransaction();
            return listed.size();
        }
    }

    static int changeReplicas(Admin admin, int count) throws Exception {
        var brokers = admin.describeCluster().nodes().get().stream().map(Node::id).limit(count).toList();
        var change = Map.of(new TopicPartition("sink", 0), Optional.of(new NewPartitionReassignment(brokers)));
        admin.alterPartitionReassignments(change).all().get();
        while (true) {
            var isDone = admin.listPartitionReassignments().reassignments().get().isEmpty();
            var partition = admin.describeTopics(List.of("sink")).allTopicNames().get().get("sink").partitions().get(0);
            if (isDone && partition.isr().size() == count) {
                return partition.replicas().size();
            }
        }
    }

    /** The share group begins at the latest records, which is the default. */
    static long readAddedPartition(Admin admin) throws Exception {
        firstOffsetIn(0);
        admin.createPartitions(Map.of("jobs", NewPartitions.increaseTo(2))).all().get();
        return firstOffsetIn(1);
    }

    /** Writes to a partition until a new member gets a record from it. */
    static long firstOffsetIn(int partition) throws Exception {
        try (var producer = new KafkaProducer<>(config("acks", "all"), new StringSerializer(), new StringSerializer());
            var member = new KafkaShareConsumer<>(config("group.id", "workers"), new StringDeserializer(), new StringDeserializer())) {
            while (true) {
                producer.send(new ProducerRecord<>("jobs", partition, null, "job")).get();
                member.subscribe(List.of("jobs"));
                for (var record : member.poll(Duration.ofMillis(200)).records(new TopicPartition("jobs", partition))) {
                    return record.offset();
                }
            }
        }
    }

    static Map<String, Object> config(String name, String value) {
        return Map.of("bootstrap.servers", bootstrap, name, value);
    }
}
