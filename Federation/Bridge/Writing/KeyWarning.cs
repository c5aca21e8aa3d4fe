namespace Federation.Bridge.Writing;

/// <summary>Tells a client that its idempotency key does not hold in all regions. Send it only if the client may see the topic.</summary>
internal static class KeyWarning
{
    public const string Header = "Federation-Warning";

    public const string Text = "regional_key: the topic is active-active, so an attempt in another region can store the records again. "
        + "Repeat in the same region, or write to TOPIC.REGION";

    public static bool Applies(BridgeOptions options, string tenant, string topic, string? idempotencyKey) =>
        idempotencyKey is not null && options.IsActiveActive(tenant, topic);
}
