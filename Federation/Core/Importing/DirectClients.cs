using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.Importing;

/// <summary>The procedure that finds the clients of an imported cluster that no gateway has seen. Use it once. Pure.</summary>
internal sealed class DirectClients(RegionMachine machine, RegionId region, TenantId tenant, PassedClients passed)
{
    /// <summary>Producers count for so long after their last write.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(10);

    private readonly HashSet<string> _passed = [.. passed.Keys];

    /// <summary>With the tenant's names.</summary>
    public HashSet<(string Kind, string Name, string Details)> Found { get; } = [];

    private long SinceMs => machine.WallMs - Math.Min(passed.KnownMs, (long)Window.TotalMilliseconds);

    public IEnumerable<RegionCall> Find()
    {
        var (listing, sinceMs) = (new ClusterListing(tenant), SinceMs);
        yield return All.One(listing.Read());
        var topics = listing.Topics.Where(IsWrittenByClients).Select(static name => new KafkaTopic(name)).ToList();
        var (groups, ids) = (new ReadGroups(tenant), new ReadTransactions(tenant));
        var producers = new ReadProducers(topics.ConvertAll(static topic => topic.Name));
        yield return All.Calls([groups, ids, producers, All.One(KafkaTopic.Find(topics))]);
        Found.UnionWith(listing.StreamsGroups().Select(static group => ("group", group, "a streams group")));
        foreach (var group in groups.Result)
        {
            foreach (var member in group.Members.Where(member => !_passed.Contains(GatewayClients.OfMember(member.Id))))
            {
                Add("group", group.Name, $"client {member.ClientId} at {member.Host?.TrimStart('/')}");
            }
        }

        foreach (var id in ids.Result.Where(id => id.StartedMs >= sinceMs && !_passed.Contains(GatewayClients.OfTransaction(id.Id))))
        {
            Add("transactional id", id.Id, $"last transaction {Ago(id.StartedMs)}");
        }

        var direct = producers.Result
            .Where(one => ActiveProducers.IsDirect(one.ProducerId) && one.LastMs >= machine.WallMs - Window.TotalMilliseconds)
            .ToLookup(static one => one.Topic, static one => one.LastMs);
        foreach (var topic in direct)
        {
            Add("topic", topic.Key, $"{Health.Phrases.Count(topic.Count(), "producer")}, last write {Ago(topic.Max())}");
        }

        var logs = topics.Where(topic => !direct.Contains(topic.Name) && !HasPassed(topic))
            .SelectMany(static topic => topic.Leaders.Select((leader, i) => (Leader: leader, topic.Name, Index: i)));
        yield return new All(logs.GroupBy(static log => log.Leader, static log => (log.Name, log.Index))
            .Select(led => FindRecords(led.Key, led, sinceMs)));
    }

    private bool HasPassed(KafkaTopic topic) =>
        _passed.Contains(GatewayClients.OfTopic(topic.Name, Guid.Empty)) || _passed.Contains(GatewayClients.OfTopic("", topic.Id));

    private bool IsWrittenByClients(string topic) => QualifiedName.Parse(topic).Name != FederatedTopic.SchemaLogName
        && machine.Image.Topics.GetValueOrDefault(topic)?.Mirrors.Contains(region) != true;

    /// <summary>Brokers do not remember producers without idempotence. They show only in topics to which no gateway writes.</summary>
    private IEnumerable<RegionCall> FindRecords(DnsEndPoint? leader, IEnumerable<(string Topic, int Index)> logs, long sinceMs)
    {
        var request = new ListOffsetsRequest { ReplicaId = -1 };
        foreach (var topic in logs.GroupBy(static log => log.Topic, static log => log.Index))
        {
            request.Topics.Add(new() { Name = topic.Key });
            topic.ToList().ForEach(i => request.Topics[^1].Partitions.Add(new() { PartitionIndex = i, Timestamp = sinceMs }));
        }

        var ask = new KafkaCall<ListOffsetsRequest, ListOffsetsResponse>(leader, request, 7);
        yield return ask;
        foreach (var topic in ask.Answer.Topics.Where(static one => one.Partitions.Exists(static at => at.Offset >= 0)))
        {
            Add("topic", topic.Name, $"new records that no gateway has reported, since {Ago(sinceMs)}");
        }
    }

    private string Ago(long timeMs) => $"{Math.Max(0, machine.WallMs - timeMs) / 1000} s ago";

    private void Add(string kind, string qualified, string details) => Found.Add((kind, QualifiedName.Parse(qualified).Name, details));
}
