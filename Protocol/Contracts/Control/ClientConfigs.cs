using System.Text.Json;

namespace Protocol.Contracts.Control;

/// <summary>Configurations of Kafka clients. Generated passwords have letters and digits only, so that nothing in them needs an escape. Pure.</summary>
public static class ClientConfigs
{
    public static IReadOnlyList<string> Names { get; } =
        ["java", "librdkafka", "dotnet", "python", "kafkajs", "go", "sarama", "kafka-python"];

    /// <summary>The configuration as text that ends with a line break. With a standby, it has the addresses of both regions.</summary>
    /// <param name="caFile">The file with the CA certificate, for clients that can read it only from a file.</param>
    public static string Write(string kind, IssuedCredential c, string bootstrap, string caFile) => Write(kind, c, bootstrap, caFile, null);

    /// <summary>The same, with a client id that tells gateways the client's zone.</summary>
    /// <param name="zone">A valid name of a zone; null for none.</param>
    public static string Write(string kind, IssuedCredential c, string bootstrap, string caFile, string? zone)
    {
        string[] clientId = zone is null ? [] : [ClientId(kind, zone)];
        string[] regions = c.Standby is ({ } from, { } to) ? [from, to] : [];
        var addresses = Array.ConvertAll(regions, region => c.Bootstrap.GetValueOrDefault(region));
        if (!addresses.Contains(bootstrap) || addresses.Contains(null))
        {
            var ownFirst = (c.Registries ?? []).Keys.OrderBy(region => c.Bootstrap.GetValueOrDefault(region) != bootstrap);
            var later = c.Bootstrap.Count > 1 ? StandbySettings.OfLaterStandby(kind) : [];
            return With(kind, Connection(kind, c, bootstrap, caFile), [.. clientId, .. later]) + Lines(ProducerSettings.Of(kind))
                + RegistrySettings.Of(kind, c with { Standby = null }, ownFirst, caFile);
        }

        var settings = With(kind, Connection(kind, c, string.Join(',', addresses), caFile), [.. clientId, .. StandbySettings.Of(kind)])
            + Lines([.. ProducerSettings.Of(kind), .. StandbySettings.OfProducer(kind)]);
        return Comment(kind, $"region {regions[0]} with the standby {regions[1]}") + settings
            + RegistrySettings.Of(kind, c, regions, caFile);
    }

    /// <summary>Whether a configuration names the file with the CA certificate.</summary>
    public static bool NeedsCaFile(string kind, IssuedCredential c) =>
        c.Ca is not null && (kind is "librdkafka" or "kafka-python" || (kind != "java" && RegistrySettings.AuthorityOf(c) is not null));

    /// <summary>A comment in the configuration's language, as a line.</summary>
    public static string Comment(string kind, string text) =>
        $"{(kind is "java" or "librdkafka" or "python" or "kafka-python" ? "#" : "//")} {text}\n";

    private static string Lines(string[] lines) => string.Concat(lines.Select(static line => $"{line}\n"));

    private static string With(string kind, string connection, string[] settings)
    {
        // These two libraries take their settings in a call, which the last line ends.
        var lines = connection.Split('\n').SkipLast(1).ToList();
        lines.InsertRange(lines.Count - (kind is "go" or "kafkajs" ? 1 : 0), settings);
        return string.Join('\n', lines) + "\n";
    }

    // Kafka Streams and Spring append to the id, so Java's zone comes first. Gateways recognize some other libraries by the id's start.
    private static string ClientId(string kind, string zone) => kind switch
    {
        "java" => $"client.id=zone={zone},java",
        "librdkafka" => $"client.id=rdkafka,zone={zone}",
        "dotnet" => $"config.ClientId = \"rdkafka,zone={zone}\";",
        "python" => $"config[\"client.id\"] = \"rdkafka,zone={zone}\"",
        "kafkajs" => $"  clientId: 'kafkajs,zone={zone}',",
        "go" => $"    kgo.ClientID(\"kgo,zone={zone}\"),",
        "sarama" => $"config.ClientID = \"sarama,zone={zone}\"",
        _ => $"config[\"client_id\"] = \"kafka-python,zone={zone}\"",
    };

    private static string Connection(string kind, IssuedCredential c, string bootstrap, string caFile) => kind switch
    {
        "java" => Java(c, bootstrap),
        "librdkafka" => Librdkafka(c, bootstrap, caFile),
        "dotnet" => DotNet(c, bootstrap),
        "python" => Python(c, bootstrap),
        "kafkajs" => KafkaJs(c, bootstrap),
        "go" => Go(c, bootstrap),
        "sarama" => Sarama(c, bootstrap),
        "kafka-python" => KafkaPython(c, bootstrap, caFile),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "not a client"),
    };

    private static bool IsTls(IssuedCredential c) => c.SecurityProtocol == "SASL_SSL";

    // A properties file continues a line that ends with a backslash; a PEM certificate is one value on one line.
    private static string Java(IssuedCredential c, string bootstrap) =>
        $"""
        bootstrap.servers={bootstrap}
        security.protocol={c.SecurityProtocol}
        sasl.mechanism={c.Mechanism}
        sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="{c.Username}" password="{c.Password}";

        """ + (c.Ca is null ? "" : $"ssl.truststore.type=PEM\nssl.truststore.certificates={c.Ca.ReplaceLineEndings("\\n")}\n");

    private static string Librdkafka(IssuedCredential c, string bootstrap, string caFile) =>
        $"""
        bootstrap.servers={bootstrap}
        security.protocol={c.SecurityProtocol}
        sasl.mechanisms={c.Mechanism}
        sasl.username={c.Username}
        sasl.password={c.Password}

        """ + (c.Ca is null ? "" : $"ssl.ca.location={caFile}\n");

    private static string DotNet(IssuedCredential c, string bootstrap) =>
        $$"""
        var config = new Confluent.Kafka.ClientConfig
        {
            BootstrapServers = "{{bootstrap}}",
            SecurityProtocol = Confluent.Kafka.SecurityProtocol.{{(IsTls(c) ? "SaslSsl" : "SaslPlaintext")}},
            SaslMechanism = Confluent.Kafka.SaslMechanism.{{(c.Mechanism == "SCRAM-SHA-512" ? "ScramSha512" : "ScramSha256")}},
            SaslUsername = "{{c.Username}}",
            SaslPassword = "{{c.Password}}",{{(c.Ca is null ? "" : $"\n    SslCaPem = {Quote(c.Ca)},")}}
        };

        """;

    private static string Python(IssuedCredential c, string bootstrap) =>
        $$"""
        config = {
            "bootstrap.servers": "{{bootstrap}}",
            "security.protocol": "{{c.SecurityProtocol}}",
            "sasl.mechanisms": "{{c.Mechanism}}",
            "sasl.username": "{{c.Username}}",
            "sasl.password": "{{c.Password}}",{{(c.Ca is null ? "" : $"\n    \"ssl.ca.pem\": {Quote(c.Ca)},")}}
        }

        """;

    // By default, kafkajs gives up after 5 retries, and doubles the delay between them up to 30 s. With these settings, it retries for two minutes like other
    // clients, and writes again soon after the failover of a region.
    private static string KafkaJs(IssuedCredential c, string bootstrap) =>
        $$"""
        const { Kafka } = require('kafkajs');
        const kafka = new Kafka({
          brokers: ['{{bootstrap.Replace(",", "', '", StringComparison.Ordinal)}}'],
          ssl: {{(!IsTls(c) ? "false" : c.Ca is null ? "true" : $"{{ ca: [{Quote(c.Ca)}] }}")}},
          sasl: { mechanism: '{{c.Mechanism.ToLowerInvariant()}}', username: '{{c.Username}}', password: '{{c.Password}}' },
          retry: { retries: 120, maxRetryTime: 1000 },
        });

        """;

    // franz-go: github.com/twmb/franz-go/pkg/kgo and pkg/sasl/scram.
    private static string Go(IssuedCredential c, string bootstrap) =>
        GoRoots(c)
        + $$"""
        client, err := kgo.NewClient(
            kgo.SeedBrokers("{{bootstrap.Replace(",", "\", \"", StringComparison.Ordinal)}}"),{{(!IsTls(c) ? "" : $"\n    kgo.DialTLSConfig(&tls.Config{(c.Ca is null ? "{}" : "{RootCAs: roots}")}),")}}
            kgo.SASL(scram.Auth{User: "{{c.Username}}", Pass: "{{c.Password}}"}.{{(c.Mechanism == "SCRAM-SHA-512" ? "AsSha512Mechanism" : "AsSha256Mechanism")}}()),
        )

        """;

    private static string Sarama(IssuedCredential c, string bootstrap) =>
        GoRoots(c)
        + $$"""
        brokers := []string{"{{bootstrap.Replace(",", "\", \"", StringComparison.Ordinal)}}"}
        config := sarama.NewConfig()
        config.Version = sarama.V2_8_0_0
        // SASL/PLAIN sends the password, so use it only with TLS. For SCRAM, set Net.SASL.Mechanism and SCRAMClientGeneratorFunc.
        config.Net.SASL.Enable, config.Net.SASL.User, config.Net.SASL.Password = true, "{{c.Username}}", "{{c.Password}}"

        """
        + (!IsTls(c) ? ""
            : $"config.Net.TLS.Enable, config.Net.TLS.Config = true, &tls.Config{(c.Ca is null ? "{}" : "{RootCAs: roots}")}\n");

    private static string GoRoots(IssuedCredential c) =>
        c.Ca is null ? "" : $"roots := x509.NewCertPool()\nroots.AppendCertsFromPEM([]byte({Quote(c.Ca)}))\n";

    private static string KafkaPython(IssuedCredential c, string bootstrap, string caFile) =>
        $$"""
        config = {
            "bootstrap_servers": "{{bootstrap}}",
            "security_protocol": "{{c.SecurityProtocol}}",
            "sasl_mechanism": "{{c.Mechanism}}",
            "sasl_plain_username": "{{c.Username}}",
            "sasl_plain_password": "{{c.Password}}",{{(c.Ca is null ? "" : $"\n    \"ssl_cafile\": {Quote(caFile)},")}}
        }

        """;

    // The escapes of a JSON string are valid in all of these languages.
    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text, System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}
