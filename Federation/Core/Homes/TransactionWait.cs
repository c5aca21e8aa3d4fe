using Federation.Core.Bundles;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>
/// How a planned move treats open transactions. The old home is fenced only when they have ended. Until then they continue, and gateways
/// hold the requests that would begin new ones. Immutable.
/// </summary>
/// <param name="MaxPauseMs">How long the move waits for them.</param>
/// <param name="Aborts">Whether it then aborts them. Otherwise the move is cancelled.</param>
public sealed record TransactionWait(long MaxPauseMs, bool Aborts)
{
    /// <summary>Kafka's default for transaction.max.timeout.ms.</summary>
    internal const long LongestPauseMs = 15 * 60 * 1000;

    /// <summary>Ends before the operator's request does, so that its answer names the transaction.</summary>
    internal static TransactionWait Default { get; } = new(15_000, Aborts: false);

    /// <summary>Gives short transactions the time to commit.</summary>
    internal static TransactionWait Aborting { get; } = new(750, Aborts: true);

    /// <summary>
    /// The topics whose planned moves concern a transaction; a commit log stands for its bundle. If the transaction is open, these moves
    /// wait for it. Otherwise it waits for them. Names are the clusters'.
    /// </summary>
    public static IEnumerable<FederatedTopic> MovesOf(FederationImage image, string transactionalId, IEnumerable<string> topics)
    {
        var (tenant, id) = QualifiedName.Parse(transactionalId);
        var names = image.BundleOfId(tenant, id) is { } bundle ? topics.Prepend(bundle.LogClusterName) : topics;
        return names.Select(name => image.Topics.GetValueOrDefault(name)).OfType<FederatedTopic>()
            .Where(static topic => topic.Move is { IsFailover: false, IsCancelled: false });
    }
}

/// <summary>A planned move that the old home has cancelled.</summary>
/// <param name="MaxPauseMs">How long it had waited for transactions.</param>
public sealed record RefusedMove(RegionId To, string Reason, long MaxPauseMs);
