// An application with Apache Kafka's Java client and Avro records. See ../README.md.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class AvroOrders {
    static final String SCHEMA = "{'type':'record','name':'Order','fields':[{'name':'number','type':'int','default':%d}]}".replace('\'', '"');
    static final int RECORDS_PER_SCHEMA = 6;

    // As in Confluent's client.
    static final int REGISTRY_RETRIES = 3;

    static final ObjectMapper json = new ObjectMapper();
    static final Properties settings = new Properties();
    static SSLSocketFactory tls;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            print("failed", error);
            System.exit(1);
        });
        try (var file = Files.newBufferedReader(Path.of(args[0]))) {
            settings.load(file);
        }

        tls = trusting(settings.getProperty("schema.registry.ssl.truststore.certificates"));
        if (args.length > 2) {
            new Thread(() -> consume(args[1])).start();
            produce(args[1], Path.of(args[2]));
        } else {
            consume(args[1]);
        }
    }

    static void produce(String topic, Path limit) throws Exception {
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        var ids = new HashMap<Integer, Integer>();
        for (var n = 0; ; Thread.sleep(250)) {
            var edition = n / RECORDS_PER_SCHEMA;
            try {
                if (n < Files.size(limit)) {
                    if (!ids.containsKey(edition)) {
                        var body = json.writeValueAsBytes(Map.of("schema", SCHEMA.formatted(edition)));
                        ids.put(edition, ask("/subjects/" + topic + "-value/versions", body).get("id").asInt());
                    }

                    var number = n++;
                    producer.send(
                        new ProducerRecord<>(topic, number % 3, null, encode(ids.get(edition), number)),
                        (written, error) -> print(error == null ? "acked" : "failed", error == null ? number : error));
                }
            } catch (IOException e) {
                // No schema can be registered while their home is down.
                print("waits", e);
            }
        }
    }

    static void consume(String topic) {
        var own = new Properties();
        own.putAll(settings);
        own.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(own, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(topic));
        var schemas = new HashMap<Integer, JsonNode>();
        while (true) {
            for (var record : consumer.poll(Duration.ofMillis(200))) {
                var value = ByteBuffer.wrap(record.value(), 1, record.value().length - 1);
                var id = value.getInt();
                try {
                    if (!schemas.containsKey(id)) {
                        schemas.put(id, json.readTree(ask("/schemas/ids/" + id, null).get("schema").asText()));
                    }

                    var number = readInt(value);
                    var isItsSchema = schemas.get(id).at("/fields/0/default").asInt() == number / RECORDS_PER_SCHEMA;
                    print(isItsSchema ? "read" : "failed", number);
                } catch (IOException e) {
                    print("failed", e);
                }
            }
        }
    }

    // Confluent's wire format, and Avro's encoding of a number that is not negative.
    static byte[] encode(int id, int number) {
        var bytes = ByteBuffer.allocate(10).put((byte) 0).putInt(id);
        var rest = number << 1;
        for (; rest > 0x7f; rest >>>= 7) {
            bytes.put((byte) (rest | 0x80));
        }

        return Arrays.copyOf(bytes.put((byte) rest).array(), bytes.position());
    }

    static int readInt(ByteBuffer bytes) {
        var zigzag = 0;
        for (var shift = 0; bytes.hasRemaining(); shift += 7) {
            zigzag |= (bytes.get() & 0x7f) << shift;
        }

        return zigzag >>> 1;
    }

    // Asks the next address after a failed connection or an error of the server. Any other answer is final.
    static JsonNode ask(String path, byte[] body) throws IOException {
        IOException last = null;
        var user = Base64.getEncoder().encodeToString(settings.getProperty("basic.auth.user.info").getBytes());
        for (var attempt = 0; attempt <= REGISTRY_RETRIES; attempt++) {
            for (var url : settings.getProperty("schema.registry.url").split(",")) {
                var call = (HttpsURLConnection) URI.create(url + path).toURL().openConnection();
                call.setSSLSocketFactory(tls);
                call.setConnectTimeout(Integer.parseInt(settings.getProperty("http.connect.timeout.ms")));
                call.setReadTimeout(Integer.parseInt(settings.getProperty("http.read.timeout.ms")));
                call.setRequestProperty("Authorization", "Basic " + user);
                var status = 500;
                try {
                    if (body != null) {
                        call.setDoOutput(true);
                        call.setRequestProperty("Content-Type", "application/vnd.schemaregistry.v1+json");
                        call.getOutputStream().write(body);
                    }

                    status = call.getResponseCode();
                    try (var answer = call.getInputStream()) {
                        return json.readTree(answer);
                    }
                } catch (IOException e) {
                    last = e;
                }

                if (status < 500) {
                    throw last;
                }
            }

            java.util.concurrent.locks.LockSupport.parkNanos(Duration.ofSeconds(1L << attempt).toNanos());
        }

        throw last;
    }

    static SSLSocketFactory trusting(String pem) throws Exception {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null);
        store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(pem.getBytes())));
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context.getSocketFactory();
    }

    static void print(String event, Object detail) {
        System.out.println(event + " " + System.currentTimeMillis() + " " + detail);
    }
}
