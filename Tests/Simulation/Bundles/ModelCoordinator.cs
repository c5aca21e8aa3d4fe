using Broker.Core.Append;
using Broker.Core.Bundles;
using Broker.Core.Groups;
using Broker.Core.Transactions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Bundles;

/// <summary>
/// A region's transaction coordinator: the production ledger, and the steps of <c>CommitRecorder</c> and <c>MarkerSender</c> with a delay between any two. After an election,
/// the former coordinator continues until a partition fences it.
/// </summary>
internal sealed class ModelCoordinator(BundleSimulation world, ModelRegion region)
{
    public const string OffsetsTopic = "__consumer_offsets";

    private readonly TransactionLedger _ledger = new(new TransactionSettings());

    // What the producer states of __consumer_offsets would have: the coordinator epoch of each producer's last marker.
    private readonly Dictionary<long, int> _offsetMarkers = [];
    private int _epoch;

    /// <summary>The fencing epoch with which the cluster last took the bundle over.</summary>
    public long HomeSince => Commits.LastFailover;

    private ModelCluster Cluster => region.Cluster;

    private ModelTopic Commits => Cluster[BundleSimulation.CommitLogName];

    public TransactionReply Execute(TransactionCommand command) => Decide(command with { HomeSince = HomeSince, NewProducerId = world.NextId() });

    /// <summary>Another broker becomes the coordinator.</summary>
    public void Elect()
    {
        _epoch++;
        foreach (var (id, metadata) in _ledger.Transactions.Where(static known => known.Value.IsPrepared))
        {
            world.Spawn(Finish(id, metadata, _epoch));
        }
    }

    private TransactionReply Decide(TransactionCommand command)
    {
        var decision = _ledger.Decide(command, world.Now);
        foreach (var record in decision.Records)
        {
            _ledger.Apply(record);
            if (record.Metadata is { IsPrepared: true } prepared)
            {
                world.Spawn(Finish(record.TransactionalId, prepared, _epoch));
            }
            else if (record.Metadata is { State: TransactionState.Ongoing } ongoing)
            {
                world.After(1500, () => _ = ReferenceEquals(_ledger.Transactions[record.TransactionalId], ongoing) ? Decide(new TransactionCommand.TimeOut(record.TransactionalId)) : null);
            }
        }

        return decision.Reply;
    }

    private IEnumerable<int> Finish(string id, TransactionMetadata prepared, int epoch)
    {
        var (producer, isCommit) = (prepared.Producer.Id, prepared.State == TransactionState.PrepareCommit);
        for (var isLogged = !isCommit; !isLogged;)
        {
            yield return Commits.Source is null ? world.Delay() : 500;
            if (Commits.Source is not null)
            {
                if (epoch != _epoch)
                {
                    yield break;
                }

                continue;
            }

            if (HomeSince != prepared.HomeSince && world.HostBug != BundleHostBug.ReturnNotNoticed)
            {
                world.Count("abandoned commits");
                _ = epoch == _epoch ? Decide(new TransactionCommand.Abandon(id)) : null;
                yield break;
            }

            var answer = new DescribeRangesResponse();
            foreach (var (name, index) in prepared.Partitions)
            {
                yield return world.Delay();
                if (Describe(name, index, producer, epoch, answer) != ErrorCode.None && world.HostBug != BundleHostBug.OldCoordinatorAnswered)
                {
                    yield break;
                }
            }

            foreach (var offset in answer.Offsets)
            {
                var end = new CommitRanges(offset.Topic, offset.TopicId, offset.Index, answer).AddRead(offset.Offset, Cluster[offset.Topic].Logs[offset.Index].End);
                while (world.HostBug != BundleHostBug.InputNotAwaited && world.AwaitsMirror(region, offset.Topic, offset.Index, end))
                {
                    yield return 50;
                }
            }

            if (world.HostBug == BundleHostBug.MarkersBeforeRecord)
            {
                world.Spawn(WriteMarkers(id, prepared, epoch));
            }

            yield return world.Delay();
            var value = new CommitLogValue { HomeSince = prepared.HomeSince, ProducerId = producer, Ranges = answer.Ranges, Offsets = answer.Offsets };
            if (Cluster.AppendCommit(value) is not { } at)
            {
                continue;
            }

            if (world.Random.Chance(0.05))
            {
                // A request that has timed out takes effect after its repetition.
                world.After(world.Random.Next(2000), () => Cluster.AppendCommit(value));
            }

            while (world.AwaitsMirror(region, Commits.Name, 0, at + 1))
            {
                yield return 50;
            }

            isLogged = Commits.Source is null || !world.HasRpo;
        }

        world.Spawn(WriteMarkers(id, prepared, epoch));
    }

    private ErrorCode Describe(string name, int index, long producerId, int epoch, DescribeRangesResponse answer)
    {
        if (name == OffsetsTopic)
        {
            answer.Offsets.AddRange(Cluster.Groups.DescribePending(producerId));
            return CommitRanges.CheckCoordinator(new ActiveProducer { CoordinatorEpoch = _offsetMarkers.GetValueOrDefault(producerId) }, epoch);
        }

        var log = Cluster[name].Logs[index];
        new CommitRanges(name, Cluster[name].Id, index, answer).AddWritten(log.Find(producerId), log.End);
        return CommitRanges.CheckCoordinator(log.Find(producerId), epoch);
    }

    private IEnumerable<int> WriteMarkers(string id, TransactionMetadata prepared, int epoch)
    {
        var write = new MarkerWrite(prepared.Producer.Id, prepared.Producer.Epoch, prepared.State == TransactionState.PrepareCommit, epoch, prepared.TransactionVersion);
        foreach (var (name, index) in prepared.Partitions)
        {
            yield return world.Delay();
            if (name == OffsetsTopic)
            {
                if (_offsetMarkers.GetValueOrDefault(write.ProducerId) <= epoch)
                {
                    _offsetMarkers[write.ProducerId] = epoch;
                    Cluster.Groups.Apply(new GroupRecord.TransactionEnded(write.ProducerId, write.IsCommit));
                }

                continue;
            }

            var (topic, log) = (Cluster[name], Cluster[name].Logs[index]);
            if ((topic.Source is null || (topic.IsHandingOver && log.Find(write.ProducerId)?.OpenTransactionOffset >= 0)) && log.Producers.CheckMarker(write).Error == ErrorCode.None)
            {
                log.Write(write.Marker.ToBatch(write.ProducerId, write.ProducerEpoch, world.Now.WallMs));
            }
        }

        if (epoch == _epoch && ReferenceEquals(_ledger.Transactions[id], prepared))
        {
            Decide(new TransactionCommand.Complete(id));
        }
    }
}
