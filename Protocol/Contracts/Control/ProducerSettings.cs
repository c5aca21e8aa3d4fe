namespace Protocol.Contracts.Control;

/// <summary>
/// The settings with which a producer stores each record once. Gateways close connections in every restart, and a producer then sends
/// the unanswered records again. Pure.
/// </summary>
internal static class ProducerSettings
{
    /// <summary>The lines that end a configuration of <see cref="ClientConfigs"/>. Consumers can use the same configuration.</summary>
    public static string[] Of(string kind) => kind switch
    {
        "java" or "librdkafka" => ["enable.idempotence=true"],
        "dotnet" => ["config.Set(\"enable.idempotence\", \"true\");"],
        "python" => ["config[\"enable.idempotence\"] = \"true\""],

        // Its consumers refuse the settings of producers.
        "kafka-python" =>
        [
            "import kafka",
            "producer_config = dict(config, acks=\"all\")  # for KafkaProducer",
            "if \"enable_idempotence\" in kafka.KafkaProducer.DEFAULT_CONFIG:  # before 2.2, a failed send is not repeated: check each one",
            "    producer_config[\"enable_idempotence\"] = True",
        ],

        // After it has given up on a batch, it uses the batch's sequence numbers for other records.
        "kafkajs" =>
            ["const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry: { retries: Number.MAX_SAFE_INTEGER } });"],
        "sarama" => ["config.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true, sarama.WaitForAll, 1"],

        // franz-go is idempotent by default.
        _ => [],
    };
}
