using Federation.Core.Quotas;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Quotas;

/// <summary>
/// The topics and partitions that a tenant's quotas still allow, for one request. Counts the tenant's topics on the region's cluster and all its federated topics.
/// Concurrent requests do not see each other's topics.
/// </summary>
internal sealed class PartitionBudget
{
    // Every cluster that a gateway accepts serves this version.
    private const short MetadataVersion = 12;

    private readonly GatewayRequest _request;
    private readonly long? _limit;
    private readonly long? _topicLimit;
    private readonly Dictionary<string, int> _topics;
    private long _used;

    private PartitionBudget(GatewayRequest request, long? limit, long? topicLimit, Dictionary<string, int> topics)
    {
        _request = request;
        _limit = limit;
        _topicLimit = topicLimit;
        _topics = topics;
        _used = topics.Values.Sum(static partitions => (long)partitions);
    }

    /// <summary>Counts the tenant's topics and partitions. Null: they are not limited. Throws <see cref="IOException"/> when the broker cannot be reached.</summary>
    public static async ValueTask<PartitionBudget?> ReadAsync(GatewayRequest r, UpstreamBroker? broker)
    {
        var names = r.Tenant.Names;
        if (r.Connection.Image is not { } image)
        {
            return null;
        }

        var (limit, topicLimit) = (PartitionQuota.LimitOf(image, names.Tenant.Name), PartitionQuota.TopicLimitOf(image, names.Tenant.Name));
        if (limit is null && topicLimit is null)
        {
            return null;
        }

        var question = MetadataLookUp.OfAll();
        using var reply = broker is null ? null : await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false);
        if (reply is null)
        {
            throw new IOException($"no broker lists the topics of tenant {names.Tenant}, whose topics or partitions are limited");
        }

        var present = reply.Message.Topics.Where(topic => topic.Name is { } name && names.Owns(name)).Select(static topic => (topic.Name!, topic.Partitions.Count));
        return new(r, limit, topicLimit, PartitionQuota.TopicsOf(image, tenant => tenant == names.Tenant.Name, present));
    }

    /// <summary>Counts a new topic, by its name on the cluster. Returns the reason if the quota does not allow it. The cluster itself refuses a topic that exists.</summary>
    public string? Create(string topic, int partitions)
    {
        if (_topics.ContainsKey(topic))
        {
            return null;
        }

        if (_topicLimit is { } limit && PartitionQuota.WhyTopicsRefused(_request.Tenant.Names.Tenant.Name, limit, _topics.Count, 1) is { } why)
        {
            _request.Refusal = why;
            return why;
        }

        return Take(topic, partitions);
    }

    /// <summary>Counts a topic's new total of partitions. Returns the reason if the quota does not allow it. The cluster itself refuses a topic that does not exist.</summary>
    public string? Extend(string topic, int partitions) => _topics.TryGetValue(topic, out var present) && partitions > present ? Take(topic, partitions) : null;

    private string? Take(string topic, int partitions)
    {
        var more = partitions - _topics.GetValueOrDefault(topic);
        if (_limit is { } limit && PartitionQuota.WhyRefused(_request.Tenant.Names.Tenant.Name, limit, _used, more) is { } why)
        {
            _request.Refusal = why;
            return why;
        }

        _topics[topic] = partitions;
        _used += more;
        return null;
    }
}
