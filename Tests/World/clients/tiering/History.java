import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Reads the records of Tests/World/Harness/History.cs again and again, by offset and by time in turn, and checks each. It creates the file `reading` in a folder when it has
 * the first records, and ends when there is a file `stop`. Arguments: BOOTSTRAP TOPIC PARTITIONS END FIRST_MS FOLDER.
 */
public class History {
    public static void main(String[] arguments) throws Exception {
        var partitions = IntStream.range(0, Integer.parseInt(arguments[2])).mapToObj(i -> new TopicPartition(arguments[1], i)).toList();
        long end = Long.parseLong(arguments[3]), firstMs = Long.parseLong(arguments[4]);
        var folder = Path.of(arguments[5]);
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "auto.offset.reset", "none", "isolation.level", "read_committed", "max.poll.records", 10000);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            int pass = 0;
            for (; pass < 2 || !Files.exists(folder.resolve("stop")); pass++) {
                long from = pass % 2 == 0 ? 0 : pass * 997L % (end / 2);
                if (from == 0) {
                    partitions.forEach(partition -> consumer.seek(partition, 0));
                } else {
                    consumer.offsetsForTimes(partitions.stream().collect(Collectors.toMap(partition -> partition, partition -> firstMs + from)), Duration.ofMinutes(5))
                        .forEach((partition, found) -> consumer.seek(partition, found.offset()));
                }

                var next = new long[partitions.size()];
                Arrays.fill(next, from);
                while (Arrays.stream(next).anyMatch(offset -> offset < end)) {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) {
                        long offset = next[record.partition()]++;
                        var start = record.partition() + ":" + offset + ":";
                        if (record.offset() != offset || !record.value().equals(start + String.valueOf((char) ('a' + offset % 26)).repeat(1000 - start.length()))) {
                            throw new IllegalStateException("pass " + pass + " expects " + start + " and gets " + record);
                        }
                        if (pass == 0 && offset == 0) Files.write(folder.resolve("reading"), new byte[0]);
                    }
                }
            }
            System.out.println("Java has read " + pass + " passes");
        }
    }
}
