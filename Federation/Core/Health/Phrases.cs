using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>Parts of the findings' sentences.</summary>
internal static class Phrases
{
    /// <summary>"1 topic" or "2 topics".</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    /// <summary>The arguments with which `fed` finds a topic, or one of its forks.</summary>
    public static string Arguments(FederatedTopic? topic, string? name = null) =>
        topic is null ? "TOPIC" : topic.Tenant == TenantId.Development ? name ?? topic.Name : $"{name ?? topic.Name} --tenant {topic.Tenant.Name}";

    /// <summary>A further sentence for advice about a failover, if only removed mirrors have the topic; else empty.</summary>
    public static string HowToUseRemovedMirror(FederatedTopic topic) => topic.Mirrors.IsEmpty && topic.Replicas() is [var region, ..]
        ? $" {region} still has a removed mirror of {topic.ClusterName}. Before a failover, add it again with `fed topic alter {Arguments(topic)} --mirror {region}`."
        : "";
}
