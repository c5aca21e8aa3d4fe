import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.function.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.*;

/** Apache Kafka's Java consumers. README.md in the parent folder describes the steps. */
public class Consumers {
    static final Duration POLL = Duration.ofMillis(50);
    static final Properties config = new Properties();
    static String name;
    static int count;

    public static void main(String[] args) throws Exception {
        try (var file = Files.newBufferedReader(Path.of(args[0]))) {
            config.load(file);
        }

        name = args[1];
        count = Integer.parseInt(args[2]);
        config.put("key.deserializer", StringDeserializer.class);
        config.put("value.deserializer", StringDeserializer.class);
        config.put("fetch.max.wait.ms", 50);
        readWithBothProtocols();
        readAsQueue();
    }

    static void readWithBothProtocols() {
        var read = new ArrayList<String>();
        try (var modern = member("consumer")) {
            try (var classic = member("classic")) {
                classic.subscribe(List.of(name));
                until(() -> classic.assignment().size() == 3, read, classic);
                modern.subscribe(new SubscriptionPattern(name.substring(0, name.length() - 1) + "\\w"));
                until(() -> !modern.assignment().isEmpty() && !classic.assignment().isEmpty() && modern.assignment().size() + classic.assignment().size() == 3, read, classic, modern);
            }

            until(() -> modern.assignment().size() == 3 && read.size() >= count, read, modern);
        }

        System.out.println("group: " + read.size() + " records, " + new HashSet<>(read).size() + " different");
    }

    @SafeVarargs
    static void until(BooleanSupplier isDone, List<String> read, KafkaConsumer<String, String>... members) {
        while (!isDone.getAsBoolean()) {
            for (var member : members) {
                member.poll(POLL).forEach(record -> read.add(record.value()));
            }
        }
    }

    static KafkaConsumer<String, String> member(String protocol) {
        var own = (Properties) config.clone();
        own.putAll(Map.of("group.id", name, "group.protocol", protocol, "auto.offset.reset", "earliest", "max.poll.records", 10));
        if (protocol.equals("classic")) {
            own.put("heartbeat.interval.ms", 200);
        }

        return new KafkaConsumer<>(own);
    }

    static void readAsQueue() {
        var accepted = new ArrayList<String>();
        var attempts = new TreeMap<String, List<Short>>();
        try (var first = worker("batch_optimized"); var second = worker("record_limit")) {
            while (accepted.size() < count - 2 || attempts.getOrDefault("released", List.of()).size() < 5 || !attempts.containsKey("rejected")) {
                for (var worker : List.of(first, second)) {
                    for (var record : worker.poll(POLL)) {
                        var value = record.value();
                        var seen = Character.isDigit(value.charAt(0)) ? new ArrayList<Short>() : attempts.computeIfAbsent(value, key -> new ArrayList<>());
                        seen.add(record.deliveryCount().orElseThrow());
                        var type = value.equals("rejected") ? AcknowledgeType.REJECT
                            : value.equals("released") ? AcknowledgeType.RELEASE
                            : value.equals("renewed") && seen.size() == 1 ? AcknowledgeType.RENEW
                            : AcknowledgeType.ACCEPT;
                        worker.acknowledge(record, type);
                        if (type == AcknowledgeType.ACCEPT) {
                            accepted.add(value);
                        }
                    }

                    worker.commitSync().values().forEach(error -> error.ifPresent(System.out::println));
                }
            }
        }

        System.out.println("queue: " + accepted.size() + " accepted, " + new HashSet<>(accepted).size() + " different, " + attempts);
    }

    static KafkaShareConsumer<String, String> worker(String mode) {
        var own = (Properties) config.clone();
        own.putAll(Map.of("group.id", name + "-queue", "share.acknowledgement.mode", "explicit", "share.acquire.mode", mode, "max.poll.records", 20));
        var worker = new KafkaShareConsumer<String, String>(own);
        worker.subscribe(List.of(name));
        return worker;
    }
}
