using Federation.Core.Terms;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Terms;

/// <summary>The requests of a history's consumer. Each passes the production code of its region's gateway.</summary>
internal sealed class ConsumerSteps(History state)
{
    private const string Name = LedgerState.Name;

    private readonly Consumer _consumer = state.Consumer;
    private readonly Region _region = state[state.Consumer.Region];

    private EpochTranslation Gateway => _region.Gateway.GatewayIn(_region.Id);

    /// <summary>The leader epoch in the gateway's metadata.</summary>
    public int Leader()
    {
        var answer = new MetadataResponse { Topics = [new() { Name = Name, Partitions = [new() { LeaderEpoch = _region.LeaderEpoch }] }] };
        Gateway.ToTenant(answer);
        return answer.Topics[0].Partitions[0].LeaderEpoch;
    }

    /// <summary>The consumer after its next request. It asks for the leader only after an error.</summary>
    public Consumer Next()
    {
        var fetch = new FetchRequest { Topics = [new() { Topic = Name, Partitions = [new() { CurrentLeaderEpoch = _consumer.Leader }] }] };
        Gateway.ToCluster(fetch);
        if (_region.Check(fetch.Topics[0].Partitions[0].CurrentLeaderEpoch) != ErrorCode.None)
        {
            return Refresh();
        }

        return _consumer.Resets ? Reset() : _consumer.Validates ? Validate() : Fetch();
    }

    public Consumer Refresh() => Leader() is var leader && leader > _consumer.Leader
        ? _consumer with { Leader = leader, Validates = _consumer.LastEpoch >= 0 } : _consumer;

    /// <summary>What the cluster would store if the consumer committed its position.</summary>
    public (long Offset, int Epoch) Commit()
    {
        var commit = new OffsetCommitRequest { Topics = [new() { Name = Name }] };
        commit.Topics[0].Partitions.Add(new() { CommittedOffset = _consumer.Position, CommittedLeaderEpoch = _consumer.LastEpoch });
        Gateway.ToCluster(commit);
        return (commit.Topics[0].Partitions[0].CommittedOffset, commit.Topics[0].Partitions[0].CommittedLeaderEpoch);
    }

    private Consumer Validate()
    {
        var asked = Gateway.ToQuestion(Name, _consumer.LastEpoch);
        if (_region.Refuses(asked))
        {
            return _consumer;
        }

        var found = _region.EndOf(asked);
        var answer = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset
        {
            LeaderEpoch = found.Epoch, EndOffset = found.Offset,
        };
        Gateway.Complete(Name, answer, _consumer.LastEpoch, mayBeAhead: false);
        return answer.ErrorCode != 0 ? _consumer
            : answer.EndOffset < 0 ? _consumer with { Validates = false, Resets = true }
            : answer.EndOffset >= _consumer.Position ? _consumer with { Validates = false }
            : _consumer with { Validates = false, Position = answer.EndOffset, LastEpoch = answer.LeaderEpoch };
    }

    /// <summary>The Java client checks no position that it has got from a reset.</summary>
    private Consumer Reset() => _consumer with { Resets = false, Validates = false, Position = _region.End, LastEpoch = -1 };

    private Consumer Fetch()
    {
        var replica = _region.Gateway.EpochsIn(_region.Id).Find(Name, Guid.Empty)!;
        if (_consumer.Position >= _region.End)
        {
            var waits = replica.MayArrive(partition: 0, _consumer.Position)
                || (replica.Source == EpochSource.Ledger && _region.Refuses(replica.LedgerLabel));
            return _consumer with { Resets = _consumer.Position > _region.End && !waits };
        }

        var record = Log.Cut(_region.Log, _consumer.Position + 1)!;
        return _consumer with { Position = record.End, LastEpoch = replica.OfRecord(record.Epoch),
            Seen = _consumer.Seen | (1 << record.Id) };
    }
}
