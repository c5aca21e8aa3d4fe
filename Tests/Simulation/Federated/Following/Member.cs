using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Following;

/// <summary>A member has a partition from one assignment until it gives the partition up.</summary>
/// <param name="coordinator">The gateway through which it has got the assignment.</param>
internal sealed class Ownership(int partition, GatewayView coordinator)
{
    public int Partition => partition;

    public GatewayView Coordinator => coordinator;

    /// <summary>The next offset, and the leader epoch of the record before it; null until the member has read the group's commit.</summary>
    public (long Offset, int Epoch)? Position { get; set; }

    /// <summary>The leader epoch in which it has checked that position.</summary>
    public int? ValidatedIn { get; set; }

    /// <summary>Its last acknowledged commit.</summary>
    public long Committed { get; set; }

    /// <summary>When its first fetch was answered; null until then.</summary>
    public long? FirstReadMs { get; set; }

    public override string ToString() => $"the member that has got partition {partition} from {coordinator.Region} at {coordinator.SentMs}";
}

/// <summary>
/// A member of the group that follows. It commits now and then, and before it gives partitions up. It continues to read while heartbeats
/// fail, but not for so long that its coordinator could have removed it.
/// </summary>
internal abstract class Member(Followers followers)
{
    public const string Group = "followers";

    protected const int RebalanceTimeoutMs = 9_000;

    private const int HeartbeatMs = 1_500;
    private const int MaxSilenceMs = 8_000;

    private long _heartbeatMs;

    public List<Ownership> Owned { get; } = [];

    /// <summary>The last request that its coordinator has accepted as a heartbeat; null for none.</summary>
    public GatewayView? Confirmed { get; private set; }

    /// <summary>Why a request has last failed.</summary>
    public string? Failure { get; private set; }

    protected FollowingClient Client { get; } = followers.Connect(deliveryTimeoutMs: -1);

    protected string Id { get; set; } = "";

    /// <summary>Its generation or member epoch.</summary>
    protected int Epoch { get; set; }

    public async Task StepAsync(bool commits)
    {
        if (World.NowMs >= _heartbeatMs)
        {
            await TryAsync(HeartbeatAsync);
        }

        foreach (var owned in Owned.ToList())
        {
            await TryAsync(() => ReadAsync(owned));
        }

        await (commits ? TryAsync(CommitAsync) : Task.CompletedTask);
    }

    /// <summary>Joins if it has to, and takes or gives up partitions.</summary>
    protected abstract Task HeartbeatAsync();

    /// <summary>Drops its partitions without a commit, and joins again.</summary>
    protected virtual void Lose(bool isUnknown) => Owned.Clear();

    protected void Confirm() => (Confirmed, _heartbeatMs) = (Client.Last, World.NowMs + HeartbeatMs);

    protected async Task AssignAsync(List<int> partitions)
    {
        var (revoked, added) = (Owned.FindAll(one => !partitions.Contains(one.Partition)), partitions.Except(Partitions()).ToList());
        Story.Detail($"member {Id} gets [{string.Join(", ", partitions)}] from {Client.Last.Machine.Name}");
        Owned.AddRange(added.Select(partition => new Ownership(partition, Confirmed!)));
        var endMs = World.NowMs + MaxSilenceMs;
        while (revoked.Count > 0 && await TryAsync(CommitAsync) is { } error && KafkaClient.IsRetriable(error) && World.NowMs < endMs)
        {
            await Task.Delay(100);
        }

        Owned.RemoveAll(revoked.Contains);
        _heartbeatMs = revoked.Count + added.Count > 0 ? 0 : _heartbeatMs;
    }

    protected List<int> Partitions() => Owned.ConvertAll(static one => one.Partition);

    private async Task<ErrorCode?> TryAsync(Func<Task> requests)
    {
        try
        {
            await requests();
            return null;
        }
        catch (RequestFailedException e)
        {
            Failure = $"{e.Message} at {World.NowMs}";
            var isUnknown = e.Error is ErrorCode.UnknownMemberId or ErrorCode.GroupIdNotFound;
            if (isUnknown || e.Error is ErrorCode.FencedMemberEpoch or ErrorCode.IllegalGeneration)
            {
                Lose(isUnknown);
            }

            return e.Error;
        }
    }

    private async Task ReadAsync(Ownership owned)
    {
        owned.Position ??= await CommittedAsync(owned);
        var (offset, lastEpoch) = owned.Position.Value;
        var epoch = await Client.LeaderEpochAsync(Plan.FollowedTopic, owned.Partition);
        if (epoch != owned.ValidatedIn && lastEpoch >= 0 && epoch >= 0
            && await Client.EndOfEpochAsync(Plan.FollowedTopic, owned.Partition, lastEpoch, epoch) is var end && end.Offset < offset)
        {
            Story.Detail($"{owned} goes back from {offset} to {end.Offset}");
            owned.Position = (offset, lastEpoch) = (Math.Max(0, end.Offset), end.Epoch);
        }

        owned.ValidatedIn = epoch;
        try
        {
            var fetched = await Client.FetchAsync(Plan.FollowedTopic, owned.Partition, offset, isCommitted: false, epoch);
            if (World.NowMs - Confirmed!.SentMs > MaxSilenceMs)
            {
                Lose(isUnknown: false);
                return;
            }

            followers.Readings.Add(owned, Client.Last, fetched.Records);
            owned.Position = (fetched.Next, fetched.Epoch ?? lastEpoch);
        }
        catch (RequestFailedException e) when (e.Error == ErrorCode.OffsetOutOfRange)
        {
            owned.Position = (0, -1);
        }
    }

    private async Task<(long, int)> CommittedAsync(Ownership owned)
    {
        var (offset, epoch) = await Client.CommittedAsync(Group, Plan.FollowedTopic, owned.Partition);
        Story.Detail($"{owned} begins at {offset} in epoch {epoch}");
        return (owned.Committed = Math.Max(0, offset), epoch);
    }

    private async Task CommitAsync()
    {
        foreach (var owned in Owned.FindAll(static one => one.Position is { } position && position.Offset != one.Committed))
        {
            var (offset, epoch) = owned.Position!.Value;
            var commit = new OffsetCommitRequest { GroupId = Group, MemberId = Id, GenerationIdOrMemberEpoch = Epoch };
            commit.Topics.Add(new() { Name = Plan.FollowedTopic });
            commit.Topics[0].Partitions.Add(
                new() { PartitionIndex = owned.Partition, CommittedOffset = offset, CommittedLeaderEpoch = epoch });
            await Client.CallAsync(commit, 9, static (OffsetCommitResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
            owned.Committed = offset;
            Story.Detail($"{owned} has committed {offset} in {Client.Last.Region}");
        }
    }
}
