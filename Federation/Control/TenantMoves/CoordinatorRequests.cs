using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.TenantMoves;

/// <summary>Helps to ask a cluster's group and transaction coordinators. Failures throw <see cref="IOException"/>.</summary>
internal static class CoordinatorRequests
{
    private const int MaxAttempts = 100;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    public static void Require(short error, string what)
    {
        if (error != 0)
        {
            throw new IOException($"{what}: {(ErrorCode)error}");
        }
    }

    /// <summary>Fails if a partition of the topics has no leader: what it has would be missing in the brokers' answers.</summary>
    public static async Task<ClusterLayout> CompleteLayoutAsync(
        this ClusterClient client, IReadOnlyList<string> topics, CancellationToken cancel)
    {
        var layout = await client.WithAnyBrokerAsync(() => client.LayoutAsync(topics, cancel)).ConfigureAwait(false);
        return layout.Partitions.FirstOrDefault(one => !layout.Leaders.ContainsKey((one.Topic, one.Partition))) is { Topic: not null } lost
            ? throw new IOException($"{lost.Topic}-{lost.Partition} has no leader") : layout;
    }

    /// <summary>Repeats a request while its coordinator is not ready.</summary>
    public static async Task RepeatAsync(this ClusterClient client, string what, Func<Task<ErrorCode>> attempt, CancellationToken cancel)
    {
        var error = await attempt().ConfigureAwait(false);
        for (var attempts = 1; IsTemporary(error) && attempts < MaxAttempts; attempts++)
        {
            await Task.Delay(RetryAfter, client.Time, cancel).ConfigureAwait(false);
            error = await attempt().ConfigureAwait(false);
        }

        Require((short)error, what);
    }

    /// <summary>A new cluster creates its coordinators at their first use.</summary>
    private static bool IsTemporary(ErrorCode error) => error is ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress
        or ErrorCode.NotCoordinator or ErrorCode.ConcurrentTransactions;
}
