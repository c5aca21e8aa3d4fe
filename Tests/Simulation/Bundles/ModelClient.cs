using Broker.Core.Groups;
using Broker.Core.Transactions;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Simulation.Bundles;

/// <summary>What a client has done in a transaction. A record outside transactions counts as one, too.</summary>
internal sealed class ModelTransaction
{
    /// <summary>The ids of the records that it has written.</summary>
    public List<int> Written { get; } = [];

    /// <summary>The ids of the records that it has read.</summary>
    public List<int> Read { get; } = [];

    /// <summary>The offset that it commits; null for none.</summary>
    public (TopicPartition Input, long Offset)? Consumed { get; set; }

    /// <summary>The region in which it ran, and since when that had been the home.</summary>
    public (RegionId Region, long Since) Home { get; init; }

    /// <summary>The client has asked to commit it.</summary>
    public bool IsEnded { get; set; }

    public bool IsAcknowledged { get; set; }
}

/// <summary>
/// An application with one transactional id. It either transforms the records of one partition, or reads an account and writes to two. Each instance stays in its region until it
/// is fenced, so old ones continue in a lost home.
/// </summary>
/// <param name="input">The partition that it consumes; null for transfers.</param>
internal sealed class ModelClient(BundleSimulation world, string id, TopicPartition? input, string output)
{
    private readonly bool _bumpsEpoch = world.Random.Chance(0.5);
    private (ModelRegion Region, int Disk, long Since)? _started;

    /// <summary>Starts an instance in the home whenever there is none.</summary>
    public IEnumerable<int> Supervise()
    {
        while (true)
        {
            var home = world[world.Log.Home];
            if (world.IsSettled && _started != (home, home.Disk, world.Log.HomeSince) && world.Random.Chance(0.3))
            {
                _started = (home, home.Disk, world.Log.HomeSince);
                home.Spawn(Run(home, world.Log.HomeSince));
            }

            yield return 200;
        }
    }

    private IEnumerable<int> Run(ModelRegion region, long since)
    {
        var instance = new Instance(region, since);
        for (var step = Start(instance); !instance.HasFailed; step = Transact(instance))
        {
            foreach (var pause in step)
            {
                yield return pause;
            }

            yield return world.IsStopping ? int.MaxValue : world.Random.Next(world.ThinkMs);
        }

        _started = _started == (region, region.Disk, since) ? null : _started;
    }

    private IEnumerable<int> Start(Instance instance) => Ask(instance, () => new TransactionCommand.Init(id, 60_000, ProducerSession.None));

    private IEnumerable<int> Transact(Instance instance)
    {
        var (cluster, transaction) = (instance.Region.Cluster, new ModelTransaction { Home = (instance.Region.Id, instance.Since) });
        if (input is { } from)
        {
            var position = cluster.Groups.FindOffset(BundleSimulation.Group, from.Topic, from.Partition)?.Offset ?? 0;
            var records = cluster[from.Topic].Logs[from.Partition].ReadCommitted(position).Take(3).ToList();
            if (records.Count == 0 || cluster.Groups.Pending.Contains(BundleSimulation.Group, new(from.Topic, from.Partition)) || cluster[from.Topic].Source is not null)
            {
                yield return 100;
                yield break;
            }

            transaction.Read.AddRange(records.Select(static record => record.Id));
            transaction.Consumed = (from, records[^1].Offset + 1);
        }
        else if (cluster[output] is { Source: null } accounts && accounts.Logs[world.Random.Next(accounts.Logs.Length)] is var account)
        {
            transaction.Read.AddRange(account.ReadCommitted(Math.Max(0, account.End - 6)).Select(static record => record.Id));
        }

        world.Transactions.Add(transaction);
        foreach (var pause in Write(instance, transaction).Concat(SendOffset(instance, transaction)).TakeWhile(_ => !instance.HasFailed))
        {
            yield return pause;
        }

        if (instance.HasFailed)
        {
            yield break;
        }

        // Some transactions stay open from the reading of a checkpoint's ranges until it is appended.
        yield return world.Random.Chance(0.05) ? 2000 + world.Random.Next(1400) : 0;
        transaction.IsEnded = world.Random.Chance(0.9);
        foreach (var pause in Ask(instance, () => new TransactionCommand.EndTransaction(id, instance.Producer, transaction.IsEnded, _bumpsEpoch)))
        {
            yield return pause;
        }

        transaction.IsAcknowledged = transaction.IsEnded && !instance.HasFailed;
    }

    private IEnumerable<int> Write(Instance instance, ModelTransaction transaction)
    {
        var topic = instance.Region.Cluster[output];
        for (var left = 2 + world.Random.Next(2); left > 0; left--)
        {
            var index = world.Random.Next(topic.Logs.Length);
            foreach (var pause in Add(instance, new(output, index)))
            {
                yield return pause;
            }

            if (instance.HasFailed |= !instance.Region.AcceptsWrites(topic))
            {
                yield break;
            }

            var log = topic.Logs[index];
            Invariant.Require("B7", !(log.Find(instance.Producer.Id)?.Epoch > instance.Producer.Epoch + 2), $"{output} would refuse the epoch that {id} has just been given");
            var sequence = log.Find(instance.Producer.Id) is { } known && known.Epoch == instance.Producer.Epoch ? known.LastSequence + 1 : 0;
            var batch = new RecordBatchBuilder { ProducerId = instance.Producer.Id, ProducerEpoch = instance.Producer.Epoch, BaseSequence = sequence, IsTransactional = true };
            transaction.Written.Add(world.NextId());
            batch.Append(transaction.Written[^1], NullableBytes.Null, NullableBytes.Null);
            log.Write(batch.Build());
            for (var end = log.End; world.AwaitsMirror(instance.Region, output, index, end);)
            {
                yield return 50;
            }

            instance.HasFailed = world.HasRpo && topic.Source is not null;
            yield return world.Delay();
        }
    }

    private IEnumerable<int> SendOffset(Instance instance, ModelTransaction transaction)
    {
        if (transaction.Consumed is not var (from, offset) || instance.HasFailed)
        {
            yield break;
        }

        foreach (var pause in Add(instance, new(ModelCoordinator.OffsetsTopic, 0)))
        {
            yield return pause;
        }

        // Gateways send a group's requests only to its home.
        var topic = instance.Region.Cluster[from.Topic];
        if (!(instance.HasFailed |= topic.Source is not null))
        {
            instance.Region.Cluster.Execute(new GroupCommand.CommitOffsets(
                BundleSimulation.Group, [new(from.Topic, topic.Id, from.Partition, offset, -1, "")], -1, new(instance.Producer.Id, instance.Producer.Epoch)));
            yield return world.Delay();
        }
    }

    private IEnumerable<int> Add(Instance instance, TopicPartition partition)
    {
        foreach (var pause in Ask(instance, () => new TransactionCommand.Add(id, instance.Producer, [partition])))
        {
            yield return pause;
        }

        Invariant.Require("B5", instance.HasFailed || instance.Since == instance.Region.Coordinator.HomeSince, $"{id} continues after its bundle has had another home");
    }

    /// <summary>Repeats a request until the coordinator decides it.</summary>
    private IEnumerable<int> Ask(Instance instance, Func<TransactionCommand> command)
    {
        while (true)
        {
            var asked = command();
            var reply = instance.Region.Coordinator.Execute(asked);
            if (reply.Error != ErrorCode.ConcurrentTransactions)
            {
                instance.Producer = (reply as TransactionReply.Granted)?.Producer ?? instance.Producer;
                instance.Since = asked is TransactionCommand.Init ? instance.Region.Coordinator.HomeSince : instance.Since;
                instance.HasFailed |= reply.Error != ErrorCode.None;
                yield break;
            }

            yield return 30;
        }
    }

    private sealed class Instance(ModelRegion region, long since)
    {
        public ModelRegion Region => region;

        public long Since { get; set; } = since;

        public ProducerSession Producer { get; set; }

        public bool HasFailed { get; set; }
    }
}
