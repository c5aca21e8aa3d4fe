using Broker.Core.Metadata;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Broker.Core.Bundles;

/// <summary>The commit logs of bundles in one image of a cluster. Their names say which transactional ids use them, so brokers store nothing else about bundles. Immutable.</summary>
public sealed class CommitLogs
{
    private const string Infix = "." + CommitLog.NamePrefix;

    private readonly ILookup<string, (string Prefix, TopicImage Log)> _byTenant;

    public CommitLogs(ClusterImage image)
    {
        Topics = image.Topics;
        _byTenant = image.Topics.Values.Where(static topic => IsLog(topic.Name))
            .ToLookup(static log => TenantOf(log.Name), static log => (log.Name.Remove(TenantOf(log.Name).Length + 1, CommitLog.NamePrefix.Length), log), StringComparer.Ordinal);
    }

    /// <summary>The topics that were searched.</summary>
    public IReadOnlyDictionary<string, TopicImage> Topics { get; }

    /// <summary>Whether a topic with this name on the cluster is a commit log.</summary>
    public static bool IsLog(string topic) => topic.IndexOf('.') is > 0 and var dot && topic.AsSpan(dot).StartsWith(Infix, StringComparison.Ordinal);

    /// <summary>
    /// The fencing epoch with which this cluster last took a commit log's bundle over; 0 if the bundle has never moved. Each such change ends all transactions, as a failover does.
    /// </summary>
    public static long HomeSince(TopicImage log) => log.LastFailover;

    /// <summary>The commit log of the bundle whose prefix a transactional id or a topic has; null if there is none.</summary>
    public TopicImage? WithPrefixOf(string name) =>
        _byTenant.Count == 0 ? null : _byTenant[TenantOf(name)].FirstOrDefault(bundle => name.StartsWith(bundle.Prefix, StringComparison.Ordinal)).Log;

    /// <summary>The commit logs of the tenant that has a topic.</summary>
    public IEnumerable<TopicImage> OfTenantOf(string topic) => _byTenant[TenantOf(topic)].Select(static bundle => bundle.Log);

    /// <summary>
    /// Whether a coordinator can give up a prepared commit, because its bundle has another home. No topic may accept its abort markers: the
    /// other home could still copy them, although it commits the transaction.
    /// </summary>
    internal static bool HasLeft(TopicImage log, IEnumerable<TopicPartition> written, ClusterImage image) =>
        log.HasAnotherHome && written.All(one => one.Topic == TopicNames.ConsumerOffsets || image.Find(one.Topic)?.HasAnotherHome != false);

    private static string TenantOf(string name) => QualifiedName.Parse(name).Tenant;
}
