using Protocol.Wire;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>
/// Reads a topic's first partition in one region, or as a follower. Like the Java client, it checks its position when the leader epoch
/// changes.
/// </summary>
internal sealed class EpochReader(World world, TopicPlan topic, string region) : Application(world)
{
    private readonly string _firstRegion = region;
    private long _position;
    private int _lastEpoch = -1;
    private int? _leaderEpoch;
    private int _highestEpoch = -1;
    private bool _isRewindDue;

    public TopicPlan Topic => topic;

    public string Region { get; private set; } = region;

    /// <summary>What it has read, without the records that it knows to be removed.</summary>
    public List<Stored> Records { get; } = [];

    public void Rewind()
    {
        Records.Clear();
        (_position, _lastEpoch, _highestEpoch) = (0, -1, -1);
    }

    /// <summary>Rewinds after the present step, whose fetch may still be retried.</summary>
    public void RewindLater() => (_isRewindDue, _highestEpoch) = (true, -1);

    /// <summary>Reads as long as it gets further. A fetch ends with its segment, and a tiered topic has dozens.</summary>
    public async Task CatchUpAsync()
    {
        for (var before = -1L; _position > before;)
        {
            before = _position;
            await TryStepAsync();
        }
    }

    protected override string Subject => $"{topic} {_firstRegion}";

    protected override string ChooseRegion(string? present)
    {
        if (_isRewindDue)
        {
            (_isRewindDue, _leaderEpoch) = (false, null);
            Rewind();
        }

        if (!World.RegionsOf(topic).Contains(Region))
        {
            Region = World.HomeOf(topic);
            Rewind();
        }

        return Region;
    }

    protected override async Task StepAsync(KafkaClient client)
    {
        _leaderEpoch ??= await ValidateAsync(client);
        try
        {
            var fetched = await client.FetchAsync(topic.Name, partition: 0, _position, isCommitted: false, _leaderEpoch.Value);
            Records.AddRange(fetched.Records);
            (_position, _lastEpoch) = (fetched.Next, fetched.Epoch ?? _lastEpoch);
        }
        catch (RequestFailedException e) when (e.Error == ErrorCode.OffsetOutOfRange)
        {
            // Only a log that is copied again may end below a position without a new leader epoch. Then: auto.offset.reset=earliest.
            var isExplained = World.History.HasCopiedLogs || World.History.CopiedAgain.Count > 0;
            Rules.Require("F2", Followers?.KeepPositions != true, $"without a fault, a follower is out of range at {_position}");
            Rules.Require("N5", isExplained, $"in {Region}, the reader's position {_position} is out of range");
            Excuse.ReaderOutOfRange.Use();
            Rewind();
        }
    }

    protected override void Restart() => _leaderEpoch = null;

    /// <summary>Goes back to where the epoch of its last record ends. Returns the leader's epoch.</summary>
    private async Task<int> ValidateAsync(KafkaClient client)
    {
        var epoch = await client.LeaderEpochAsync(topic.Name, partition: 0);

        // The Java client would ignore such metadata for ever.
        Rules.Require("N5", !World.IsCalm || epoch >= _highestEpoch, $"in {Region}, the leader epoch goes back to {epoch}");
        _highestEpoch = World.IsCalm ? epoch : -1;
        if (_lastEpoch < 0)
        {
            return epoch;
        }

        var end = await client.EndOfEpochAsync(topic.Name, partition: 0, _lastEpoch, epoch);
        Story.Detail($"the reader in {Region} is at {_position}; in epoch {epoch}, its epoch {_lastEpoch} ends at {end.Offset}");
        if (end.Offset < _position)
        {
            Rules.Require("F2", Followers?.KeepPositions != true, $"without a fault, a follower goes back to {end.Offset}");
            World.Story.Count("truncations that readers noticed");
            Records.RemoveAll(record => record.Offset >= end.Offset);
            (_position, _lastEpoch) = (Math.Max(0, end.Offset), end.Epoch);
        }

        return epoch;
    }
}
