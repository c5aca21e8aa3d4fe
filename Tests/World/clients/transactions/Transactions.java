import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/** Apache Kafka's Java client. README.md in the parent folder describes the steps. */
public class Transactions {
    static final int PARTITIONS = 3;
    static final Map<String, Object> config = new HashMap<>();
    static String name;

    public static void main(String[] args) throws Exception {
        name = args[4];
        config.put("bootstrap.servers", args[0]);
        config.put("security.protocol", "SASL_SSL");
        config.put("ssl.truststore.type", "PEM");
        config.put("ssl.truststore.location", args[1]);
        config.put("sasl.mechanism", "PLAIN");
        config.put("sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"" + args[2] + "\" password=\"" + args[3] + "\";");
        config.put("transactional.id", name);
        config.put("isolation.level", "read_committed");
        config.put("max.block.ms", 300_000);
        try (var first = start()) {
            if (args.length > 5) {
                first.beginTransaction();
                try {
                    first.send(new ProducerRecord<>(args[5], "far")).get();
                } catch (ExecutionException e) {
                    System.out.println(e.getCause().getMessage().contains("fed bundle create") ? "refused" : e.getCause());
                }

                first.abortTransaction();
            }

            write(first, "committed", 1);
            first.commitTransaction();
            write(first, "aborted", 2);
            first.abortTransaction();
            write(first, "fenced", 3);
            try (var second = start()) {
                try {
                    first.commitTransaction();
                } catch (ProducerFencedException | InvalidProducerEpochException | InvalidTxnStateException e) {
                    System.out.println("fenced");
                }

                write(second, "second", -1);
                second.commitTransaction();
            }
        }

        read();
    }

    static KafkaProducer<String, String> start() {
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    @SuppressWarnings("removal")
    static void write(KafkaProducer<String, String> producer, String value, long offset) throws Exception {
        producer.beginTransaction();
        var sent = new ArrayList<Future<RecordMetadata>>();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            sent.add(producer.send(new ProducerRecord<>(name, partition, null, value)));
        }

        for (var record : sent) {
            record.get();
        }

        if (offset >= 0) {
            producer.sendOffsetsToTransaction(Map.of(new TopicPartition(name, 0), new OffsetAndMetadata(offset)), new ConsumerGroupMetadata(name));
        }
    }

    static void read() {
        config.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(consumer.partitionsFor(name).stream().map(p -> new TopicPartition(name, p.partition())).toList());
            for (int ended = 0; ended < PARTITIONS;) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(record.partition() + " " + record.value());
                    ended += record.value().equals("second") ? 1 : 0;
                }
            }
        }
    }
}
