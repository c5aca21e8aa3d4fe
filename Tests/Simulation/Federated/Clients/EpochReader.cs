using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Simulation.Federated.Clients;

/// <summary>
/// Reads a topic's first partition in one region. Like the Java client, it checks its position when the leader epoch changes.
/// </summary>
internal sealed class EpochReader(World world, TopicPlan topic, string region) : Application(world)
{
    private long _position;
    private int _lastEpoch = -1;
    private int? _leaderEpoch;
    private int _highestEpoch = -1;

    public TopicPlan Topic => topic;

    public string Region { get; private set; } = region;

    /// <summary>What it has read, without the records that it knows to be removed.</summary>
    public List<Stored> Records { get; } = [];

    public void Rewind()
    {
        Records.Clear();
        (_position, _lastEpoch, _highestEpoch) = (0, -1, -1);
    }

    protected override string ChooseRegion(string? present)
    {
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
            var isExplained = World.Plan.Has(Feature.ApacheKafka) || World.History.HasCopiedLogs;
            Invariant.Require("N5", isExplained, $"in {Region}, the reader's position {_position} is out of range");
            Rewind();
        }
    }

    protected override void Restart() => _leaderEpoch = null;

    /// <summary>Goes back to where the epoch of its last record ends. Returns the leader's epoch.</summary>
    private async Task<int> ValidateAsync(KafkaClient client)
    {
        var describe = new MetadataRequest { Topics = [new() { Name = topic.Name }], AllowAutoTopicCreation = false };
        var metadata = await client.CallAsync(describe, 12, static (MetadataResponse answer) => answer.Topics[0].ErrorCode);
        var epoch = metadata.Topics[0].Partitions.Single(static partition => partition.PartitionIndex == 0).LeaderEpoch;

        // The Java client would ignore such metadata for ever.
        Invariant.Require("N5", !World.IsCalm || epoch >= _highestEpoch, $"in {Region}, the leader epoch goes back to {epoch}");
        _highestEpoch = World.IsCalm ? epoch : -1;
        if (_lastEpoch < 0)
        {
            return epoch;
        }

        var request = new OffsetForLeaderEpochRequest { ReplicaId = -1, Topics = [new() { Topic = topic.Name }] };
        request.Topics[0].Partitions.Add(new() { CurrentLeaderEpoch = epoch, LeaderEpoch = _lastEpoch });
        var ends = await client.CallAsync(request, 4, static (OffsetForLeaderEpochResponse ends) => ends.Topics[0].Partitions[0].ErrorCode);
        var end = ends.Topics[0].Partitions[0];
        Story.Detail($"the reader in {Region} is at {_position}; in epoch {epoch}, its epoch {_lastEpoch} ends at {end.EndOffset}");
        if (end.EndOffset < _position)
        {
            World.Story.Count("truncations that readers noticed");
            Records.RemoveAll(record => record.Offset >= end.EndOffset);
            (_position, _lastEpoch) = (Math.Max(0, end.EndOffset), end.LeaderEpoch);
        }

        return epoch;
    }
}
