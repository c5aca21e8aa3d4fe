// Kafka Streams with exactly-once processing: counts the orders of each customer. It continues with the right counts in another region.
//
//   ./fed up
//   ./fed topic create orders --partitions 3 --home eu --mirror us
//   ./fed bundle create billing --prefix billing- --topic orders --home eu --mirror us
//   java -cp "$KAFKA_HOME/libs/*" Samples/CountOrders.java 127.0.0.1:9092
//
// The value of an order is the name of its customer. The counts are in billing-totals. A second argument names a file with more settings, such as a credential.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

public class CountOrders {
    public static void main(String[] args) throws Exception {
        var settings = new Properties();

        // The names of the application's group, transactional ids and internal topics begin with its id. So the bundle has all of them.
        settings.put("application.id", "billing-count");
        settings.put("processing.guarantee", "exactly_once_v2");
        if (args.length > 1) {
            try (var file = Files.newBufferedReader(Path.of(args[1]))) {
                settings.load(file);
            }
        }

        settings.put("bootstrap.servers", args.length > 0 ? args[0] : "127.0.0.1:9092");

        var text = Serdes.String();
        var builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(text, text))
            .groupBy((order, customer) -> customer, Grouped.with("by-customer", text, text))
            .count(Materialized.as("counts"))
            .toStream()
            .mapValues(count -> count.toString())
            .to("billing-totals", Produced.with(text, text));

        var streams = new KafkaStreams(builder.build(), settings);

        // When the bundle gets another home, the producers are fenced. A new thread has a new producer, and continues at the last commit.
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
        new CountDownLatch(1).await();
    }
}
