namespace Federation.Core.Quotas;

/// <summary>The names that Kafka has for quotas and for the entities that they apply to.</summary>
public static class KafkaQuotaNames
{
    public const string User = "user";
    public const string ClientId = "client-id";
    public const string Ip = "ip";

    /// <summary>Kafka's quotas that a tenant can have, with the dimension of each and what that counts.</summary>
    public static IReadOnlyList<(string Key, string Dimension, string Unit)> Keys { get; } =
    [
        ("producer_byte_rate", "produce", "bytes"), ("consumer_byte_rate", "fetch", "bytes"),

        // In Apache Kafka, it counts partitions.
        ("controller_mutation_rate", "topic-changes", "requests"),
    ];
}
