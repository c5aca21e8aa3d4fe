// A member of the share group sample-queue. It exits when it gets the record "order-617", as a service with a bug would.
// Start it again each time: the group delivers all other records, and parks that one. docs/applications/dead-letters.md has the commands.
//
//   java -cp "$KAFKA_HOME/libs/*" Samples/SharePoisonPill.java [CLIENT.properties]

import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

public class SharePoisonPill {
    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.put("bootstrap.servers", "127.0.0.1:9092");
        config.put("group.id", "sample-queue");
        if (args.length > 0) {
            try (var file = Files.newBufferedReader(Path.of(args[0]))) {
                config.load(file);
            }
        }

        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("sample-orders"));
            while (true) {
                // Each poll accepts the records of the poll before.
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.value().equals("order-617")) {
                        System.out.println("cannot process " + record.value() + " in attempt " + record.deliveryCount().orElseThrow());
                        Runtime.getRuntime().halt(1);
                    }

                    System.out.println("processed " + record.value());
                }
            }
        }
    }
}
