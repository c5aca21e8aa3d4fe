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

    private TransactionLedger _ledger = new(new TransactionSettings());

    // What the producer states of __consumer_offsets would have: the coordinator epoch of each producer's last marker.
    private Dictionary<long, int> _offsetMarkers = [];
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
            region.Spawn(Finish(id, metadata, _epoch));
        }
    }

    /// <summary>Returns what brings the present state back.</summary>
    public Action BackUp()
    {
        var (transactions, offsetMarkers, epoch) = (_ledger.Transactions.ToList(), _offsetMarkers.ToList(), _epoch);
        return () =>
        {
            (_ledger, _offsetMarkers, _epoch) = (new(new TransactionSettings()), new(offsetMarkers), epoch + 1);
            transactions.ForEach(known => Apply(new(known.Key, known.Value)));
        };
    }

    private TransactionReply Decide(TransactionCommand command)
    {
        var decision = _ledger.Decide(command, world.Now);
        foreach (var record in decision.Records)
        {
            Apply(record);
        }

        return decision.Reply;
    }

    private void Apply(TransactionRecord record)
    {
        var id = record.TransactionalId;
        _ledger.Apply(record);
        if (record.Metadata is { IsPrepared: true } prepared)
        {
            region.Spawn(Finish(id, prepared, _epoch));
        }
        else if (record.Metadata is { State: TransactionState.Ongoing } ongoing)
        {
            world.After(3500, () => _ = ReferenceEquals(_ledger.Transactions.GetValueOrDefault(id), ongoing) ? Decide(new TransactionCommand.TimeOut(id)) : null);
        }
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
                var input = Cluster[offset.Topic].Logs[offset.Index];
                var end = new CommitRanges(offset.Topic, offset.TopicId, offset.Index, input.Epochs, answer).AddRead(offset.Offset, input.End);
                while (world.HostBug != BundleHostBug.InputNotAwaited && world.AwaitsMirror(region, offset.Topic, offset.Index, end))
                {
                    yield return 50;
                }
            }

            if (world.HostBug == BundleHostBug.MarkersBeforeRecord)
            {
                region.Spawn(WriteMarkers(id, prepared, epoch));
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
                region.Spawn(Repeat(value));
            }

            while (world.AwaitsMirror(region, Commits.Name, 0, at + 1))
            {
                yield return 50;
            }

            isLogged = Commits.Source is null || !world.HasRpo;
        }

        region.Spawn(WriteMarkers(id, prepared, epoch));
    }

    private IEnumerable<int> Repeat(CommitLogValue value)
    {
        yield return world.Random.Next(2000);
        Cluster.AppendCommit(value);
    }

    private ErrorCode Describe(string name, int index, long producerId, int epoch, DescribeRangesResponse answer)
    {
        if (name == OffsetsTopic)
        {
            answer.Offsets.AddRange(Cluster.Groups.DescribePending(producerId));
            return CommitRanges.CheckCoordinator(new ActiveProducer { CoordinatorEpoch = _offsetMarkers.GetValueOrDefault(producerId) }, epoch);
        }

        var log = Cluster[name].Logs[index];
        new CommitRanges(name, Cluster[name].Id, index, log.Epochs, answer).AddWritten(log.Find(producerId), log.End);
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
                    Cluster.Apply(new GroupRecord.TransactionEnded(write.ProducerId, write.IsCommit));
                }

                continue;
            }

            var (topic, log) = (Cluster[name], Cluster[name].Logs[index]);
            while ((topic.Source is null || topic.IsHandingOver) && region.Holds(topic))
            {
                yield return 50;
            }

            if (HomeSince <= prepared.HomeSince || world.HostBug == BundleHostBug.ReturnNotNoticed)
            {
                WriteMarker(topic, log, write);
            }
        }

        if (epoch == _epoch && ReferenceEquals(_ledger.Transactions[id], prepared))
        {
            Decide(new TransactionCommand.Complete(id));
        }
    }

    private void WriteMarker(ModelTopic topic, ModelLog log, MarkerWrite write)
    {
        if ((topic.Source is null || (topic.IsHandingOver && log.Find(write.ProducerId)?.OpenTransactionOffset >= 0)) && log.Producers.CheckMarker(write).Error == ErrorCode.None)
        {
            log.Write(write.Marker.ToBatch(write.ProducerId, write.ProducerEpoch, world.Now.WallMs));
        }
    }
}
