using System.Collections.Concurrent;
using Federation.Core.Tenancy;
using Kernel;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway;

/// <summary>
/// Caches the encrypted form of topic ids, so that the cipher runs once per topic and not for each fetch. Ids that only a tenant sent are
/// computed each time and not cached. Thread-safe.
/// </summary>
internal sealed class TopicIdTable(TopicIdCipher cipher) : IDisposable
{
    private readonly ConcurrentDictionary<Guid, Guid> _toTenant = new();
    private readonly ConcurrentDictionary<Guid, Guid> _toCluster = new();
    private readonly ConcurrentDictionary<Guid, string> _names = new();
    private readonly Lock _gate = new();
    private int _count;

    /// <summary>The tenant's name of the topic with this tenant's id; null when no recent answer had it.</summary>
    public string? NameOf(Guid tenantId) => _names.GetValueOrDefault(tenantId);

    /// <summary>Remembers topic names from an answer, which has the tenant's names, for requests that have only ids.</summary>
    public void Learn(IWireMessage answer)
    {
        if (answer is MetadataResponse metadata)
        {
            metadata.Topics.ForEach(topic => Learn(topic.TopicId, topic.Name));
        }
        else if (answer is DescribeTopicPartitionsResponse described)
        {
            described.Topics.ForEach(topic => Learn(topic.TopicId, topic.Name));
        }
    }

    public void Dispose() => cipher.Dispose();

    /// <summary>Remembers the tenant's name for one of its ids.</summary>
    public void Learn(Guid id, string? name)
    {
        // An active-active topic has two names. Keep the regional one, which is longer: the plain name means another topic once this region writes, too.
        if (name is null || id == Guid.Empty || (_names.TryGetValue(id, out var known) && known.Length >= name.Length))
        {
            return;
        }

        if (_names.Count >= Limits.MaxRememberedTopicIds)
        {
            _names.Clear();
        }

        _names[id] = name;
    }

    public Guid Encrypt(Guid id)
    {
        if (id == Guid.Empty)
        {
            return id;
        }

        if (_toTenant.TryGetValue(id, out var known))
        {
            return known;
        }

        lock (_gate)
        {
            known = cipher.ToTenant(id);
            if (_count >= Limits.MaxRememberedTopicIds)
            {
                _toTenant.Clear();
                _toCluster.Clear();
                _count = 0;
            }

            if (_toTenant.TryAdd(id, known))
            {
                _toCluster[known] = id;
                _count++;
            }
        }

        return known;
    }

    /// <summary>The cluster may have another id for the topic: use <see cref="Grants.Translation.IdToCluster"/>.</summary>
    public Guid Decrypt(Guid id)
    {
        if (id == Guid.Empty)
        {
            return id;
        }

        if (_toCluster.TryGetValue(id, out var known))
        {
            return known;
        }

        lock (_gate)
        {
            return cipher.ToCluster(id);
        }
    }
}
