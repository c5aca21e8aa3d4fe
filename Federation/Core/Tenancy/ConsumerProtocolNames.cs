using Protocol.Wire;

namespace Federation.Core.Tenancy;

/// <summary>Rewrites the topic names inside the consumer protocol's bytes, see <see cref="ConsumerProtocolBytes"/>.</summary>
internal static class ConsumerProtocolNames
{
    /// <summary>A member's subscription with every topic name replaced.</summary>
    public static ReadOnlyMemory<byte> RewriteSubscription(ReadOnlyMemory<byte> bytes, Func<string, string> rename) =>
        ConsumerProtocolBytes.RewriteSubscription(bytes, rename);

    /// <summary>A member's assignment with every topic name replaced.</summary>
    public static ReadOnlyMemory<byte> RewriteAssignment(ReadOnlyMemory<byte> bytes, Func<string, string> rename) =>
        ConsumerProtocolBytes.RewriteAssignment(bytes, rename);
}
