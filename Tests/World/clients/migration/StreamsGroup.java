import java.util.Properties;
import org.apache.kafka.streams.*;

/** Leaves the streams group "counter" of KIP-1071 on a cluster. Arguments: the brokers, a topic, and a folder. */
public class StreamsGroup {
    public static void main(String[] arguments) {
        var settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("application.id", "counter");
        settings.put("group.protocol", "streams");
        settings.put("state.dir", arguments[2]);
        settings.put("default.key.serde", "org.apache.kafka.common.serialization.Serdes$StringSerde");
        settings.put("default.value.serde", settings.get("default.key.serde"));
        var topology = new StreamsBuilder();
        topology.stream(arguments[1]).foreach((key, value) -> Runtime.getRuntime().halt(0));
        new KafkaStreams(topology.build(), settings).start();
    }
}
