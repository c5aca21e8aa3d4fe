namespace Federation.Core.Connections;

/// <summary>Client libraries that have the same settings, for advice in their own terms.</summary>
internal sealed class ClientLibrary
{
    private static readonly ClientLibrary Java = new(
        "`enable.idempotence=true` and `acks=all`. Version 3.0 and later have both by default, unless acks, retries or max.in.flight.requests.per.connection is changed");

    private static readonly ClientLibrary Librdkafka = new("`enable.idempotence=true` and `acks=all`");
    private static readonly ClientLibrary Dotnet = new("`EnableIdempotence = true` and `Acks = Acks.All` in its ProducerConfig");
    private static readonly ClientLibrary ConfluentPython = new("`'enable.idempotence': True` and `'acks': 'all'` in its configuration");
    private static readonly ClientLibrary ConfluentGo = new("`\"enable.idempotence\": true` and `\"acks\": \"all\"` in its ConfigMap");
    private static readonly ClientLibrary Sarama = new("`Producer.Idempotent = true`, `Producer.RequiredAcks = sarama.WaitForAll` and `Net.MaxOpenRequests = 1` in its Config");
    private static readonly ClientLibrary FranzGo = new("`kgo.RequiredAcks(kgo.AllISRAcks())`, and remove `kgo.DisableIdempotentWrite()`");
    private static readonly ClientLibrary KafkaJs = new("`idempotent: true` in `kafka.producer()`, and `acks: -1` in `send()`");
    private static readonly ClientLibrary Python = new("`enable_idempotence=True` and `acks='all'` in its constructor. Upgrade a version that lacks the first one");
    private static readonly ClientLibrary Other = new("the settings that Kafka's Java client calls `enable.idempotence=true` and `acks=all`");
    private static readonly ClientLibrary Unnamed = new(
        $"idempotence and acks=all. In KafkaJS, that is {KafkaJs.SafeProducer}. In Sarama, it is {Sarama.SafeProducer}. In kafka-python and aiokafka, it is {Python.SafeProducer}");

    private ClientLibrary(string safeProducer) => SafeProducer = safeProducer;

    /// <summary>What a producer has to set so that it neither loses nor repeats records. It follows the word "Set".</summary>
    public string SafeProducer { get; }

    /// <summary>Whether it turns to the other brokers of its metadata when those that it uses are lost; null if not known.</summary>
    internal bool? UsesStandby => this == Other || this == Unnamed ? null : this != KafkaJs;

    /// <summary>The library of a client. Some do not name themselves, and are known only by their default client ids.</summary>
    public static ClientLibrary Of(ClientSoftware software, string clientId) => software.Name switch
    {
        "apache-kafka-java" => Java,
        "confluent-kafka-dotnet" => Dotnet,
        "confluent-kafka-python" => ConfluentPython,
        "confluent-kafka-go" => ConfluentGo,
        "librdkafka" or "confluent-kafka-javascript" or "node-rdkafka" or "rust-rdkafka" => Librdkafka,
        "sarama" => Sarama,
        "kgo" => FranzGo,
        "kafka-python" or "aiokafka" => Python,
        "" when clientId.StartsWith("kafkajs", StringComparison.Ordinal) => KafkaJs,
        "" when clientId.StartsWith("sarama", StringComparison.Ordinal) => Sarama,
        "" when clientId.StartsWith("kafka-python", StringComparison.Ordinal) || clientId.StartsWith("aiokafka", StringComparison.Ordinal) => Python,
        "" => Unnamed,
        _ => Other,
    };
}
