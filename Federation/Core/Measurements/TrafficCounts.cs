using System.Runtime.InteropServices;
using Federation.Core.Connections;
using Federation.Core.Consumers;

namespace Federation.Core.Measurements;

/// <summary>Adds up a gateway's traffic until the next report. It gets only what brokers have accepted or sent, so clients cannot fill it with invented names. Not thread-safe.</summary>
public sealed class TrafficCounts
{
    private readonly Dictionary<(RequestedTopic Topic, int Partition), Traffic> _partitions = [];
    private readonly Dictionary<(RequestedTopic Topic, string Principal, ClientLibrary Library, short Acks), (ClientSoftware Software, string ClientId, long Records)> _producers = [];
    private readonly HashSet<PassedClient> _passed = [];
    private readonly Dictionary<string, long> _betweenZones = [];

    internal void AddBetweenZones(string tenant, long bytes) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_betweenZones, tenant, out _) += bytes;

    internal void Add(PassedClient client) => _passed.Add(client);

    public void Add(RequestedTopic topic, int partition, Traffic traffic) => CollectionsMarshal.GetValueRefOrAddDefault(_partitions, (topic, partition), out _) += traffic;

    /// <summary>Notes records that were written without idempotence.</summary>
    public void AddProducer(RequestedTopic topic, string principal, ClientSoftware software, string clientId, short acks, long records)
    {
        ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(_producers, (topic, principal, ClientLibrary.Of(software, clientId), acks), out _);
        known = (software, clientId, known.Records + records);
    }

    /// <summary>Returns what was added since the last call.</summary>
    public TrafficReport Take()
    {
        var report = new TrafficReport(
            [.. _partitions.Select(static counted => new CountedPartition(counted.Key.Topic, counted.Key.Partition, counted.Value))],
            [
                .. _producers.Select(static counted => new CountedProducer(
                    counted.Key.Topic, counted.Key.Principal, counted.Value.Software, MeasuredGroups.LabelOf(counted.Value.ClientId), counted.Key.Acks, counted.Value.Records)),
            ]);
        _partitions.Clear();
        _producers.Clear();
        report = report with { Passed = [.. _passed], BetweenZones = [.. _betweenZones] };
        _passed.Clear();
        _betweenZones.Clear();
        return report;
    }
}
