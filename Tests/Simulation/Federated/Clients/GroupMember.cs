using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Clients;

/// <summary>
/// The only member of a group, which reads a topic's first partition. It follows the home without leaving its group, as after a crash.
/// </summary>
internal sealed class GroupMember(World world, TopicPlan topic) : Application(world)
{
    public const string Group = "readers";

    private readonly List<(string Region, string Id)> _joined = [];
    private readonly List<(long Offset, string Region, long SentMs)> _commits = [];
    private (string Id, int Epoch)? _member;
    private long _position;

    public TopicPlan Topic => topic;

    /// <summary>Its last acknowledged commit, and the later ones without an answer.</summary>
    public List<long> LastCommits { get; } = [];

    /// <summary>The region that has acknowledged its last commit.</summary>
    public string? Region { get; private set; }

    /// <summary>Whether a region may have this offset. For commits that pass through Apache Kafka, the regions' clocks decide.</summary>
    public bool IsLast(long offset)
    {
        // A tenant's move stores commits again, with the clock of its region.
        var moved = World.Ledger.MovedTenants.Values.Select(static tenant => tenant.Region.Name);

        // A failover lowers a commit to the end of the new home's log.
        var cuts = World.History.Cuts.Where(cut => cut.Offset == offset).ToList();
        var times = _commits.Where(one => one.Offset == offset || (one.Offset > offset && cuts.Exists(cut => cut.Region == one.Region)))
            .SelectMany(commit => moved.Append(commit.Region).Select(region => commit.SentMs + World.ControlOf(region).SkewMs));
        var last = _commits[^LastCommits.Count];
        return LastCommits.Contains(offset)
            || (World.Plan.Has(Feature.ApacheKafka) && times.Any(time => time > last.SentMs + World.ControlOf(last.Region).SkewMs));
    }

    /// <summary>Crashes, or removes its members in the region of its last commit. Returns false if that fails.</summary>
    public async Task<bool> StopAsync(bool leaves)
    {
        using var client = new KafkaClient(World, Region!);
        Restart();
        foreach (var member in _joined.FindAll(member => leaves && member.Region == Region))
        {
            var leave = new ConsumerGroupHeartbeatRequest { GroupId = Group, MemberId = member.Id, MemberEpoch = -1 };
            try
            {
                await client.CallAsync(leave, 1, static (ConsumerGroupHeartbeatResponse answer) =>
                    answer.ErrorCode == (short)ErrorCode.UnknownMemberId ? default : answer.ErrorCode);
                _joined.Remove(member);
            }
            catch (RequestFailedException)
            {
                return false;
            }
        }

        return true;
    }

    protected override string ChooseRegion(string? present) => World.HomeOf(topic);

    protected override async Task StepAsync(KafkaClient client)
    {
        var isNew = _member is null;
        var (id, epoch) = _member ?? ($"{Random.NextGuid():N}", 0);
        _joined.AddRange(isNew ? [(client.Region, id)] : []);
        var heartbeat = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group, MemberId = id, MemberEpoch = epoch, RebalanceTimeoutMs = 10_000,
        };
        (heartbeat.SubscribedTopicNames, heartbeat.TopicPartitions) = ([topic.Name], []);
        epoch = (await client.CallAsync(heartbeat, 1, static (ConsumerGroupHeartbeatResponse answer) => answer.ErrorCode)).MemberEpoch;
        _member = (id, epoch);
        if (isNew)
        {
            _position = await client.CommittedAsync(Group, topic);
            var isKept = !World.IsCalm || Region != client.Region || IsLast(_position);
            Rules.Require("N9", isKept, $"without a fault, {Region} has lost the group's last commit, and has {_position}");
        }

        _position = await ReadAsync(client, Math.Max(0, _position));
        var commit = new OffsetCommitRequest { GroupId = Group, MemberId = id, GenerationIdOrMemberEpoch = epoch };
        commit.Topics.Add(new() { Name = topic.Name, Partitions = [new() { CommittedOffset = _position }] });
        LastCommits.Add(_position);
        _commits.Add((_position, client.Region, World.NowMs));
        await client.CallAsync(commit, 9, static (OffsetCommitResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
        LastCommits.RemoveRange(0, LastCommits.Count - 1);
        Region = client.Region;
        Story.Detail($"the group has committed {_position} in {Region}");
    }

    protected override void Restart() => _member = null;

    private async Task<long> ReadAsync(KafkaClient client, long offset)
    {
        try
        {
            return (await client.FetchAsync(topic.Name, partition: 0, offset, isCommitted: true)).Next;
        }
        catch (RequestFailedException e) when (e.Error == ErrorCode.OffsetOutOfRange)
        {
            return await client.OffsetOfAsync(topic.Name, partition: 0, Reads.Earliest);
        }
    }
}
