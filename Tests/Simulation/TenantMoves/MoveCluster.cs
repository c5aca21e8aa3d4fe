using System.Collections.Immutable;
using Broker.Core.Metadata;
using Federation.Core.ApacheKafka;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Simulation.Kafka;
using ClusterKind = Federation.Core.Homes.ClusterKind;
using ReplicaState = Federation.Core.Homes.ReplicaState;

namespace Tests.Simulation.TenantMoves;

/// <summary>
/// A cluster of either kind, which keeps its data when it is down. Its logs are those of the model of Apache Kafka. On Federation's brokers, their production metadata ledger
/// decides which topics are mirrors, and in which fencing epoch.
/// </summary>
internal sealed class MoveCluster : SimulatedProcess, IKafkaSender<object>
{
    public const string Retention = "retention.ms";

    private readonly MoveSimulation _world;
    private readonly ClusterLedger? _metadata;
    private long _producerIds;

    public MoveCluster(MoveSimulation world, string name, int address)
    {
        (_world, Name, Address, IsUp) = (world, name, address, true);
        (Model, _metadata) = (new(world.Random, () => world.NowMs), world.Random.Chance(0.5) ? new() : null);
        (LeaderEpoch, DefaultRetention) = (world.Random.Next(20), $"{(1 + world.Random.Next(2)) * 86_400_000}");
        _ = _metadata is null ? null : Execute(new ClusterCommand.StartBroker(name));
    }

    public string Name { get; }

    public int Address { get; }

    public KafkaModel Model { get; }

    public ClusterKind Kind => _metadata is null ? ClusterKind.ApacheKafka : ClusterKind.Federation;

    public int LeaderEpoch { get; }

    public string DefaultRetention { get; }

    /// <summary>The committed offsets of the tenant's group.</summary>
    public Dictionary<TopicPartition, SampledOffset> Offsets { get; } = [];

    public bool HasMember { get; set; }

    /// <summary>The tenant's transactional id; null if the coordinator does not know it.</summary>
    public TransactionSample? Transaction { get; set; }

    public void SetUp(bool isUp) => (IsUp, Life) = (isUp, Life + 1);

    public void Create(string name, int partitions)
    {
        var topic = Model.Create(name, partitions);
        if (_metadata is not null)
        {
            var created = (ClusterReply.Topics)Execute(new ClusterCommand.CreateTopics([new(name, partitions, -1, [], [])], ValidateOnly: false, _world.Random.NextBits()));
            Model.Topics[name] = topic with { Id = created.Results[0].Id };
        }
    }

    public void Delete(Guid id)
    {
        Model.Delete(id);
        _ = _metadata is null ? null : Execute(new ClusterCommand.DeleteTopics([new(null, id)]));
    }

    public void Grow(string name, int partitions)
    {
        Model.Grow(name, partitions);
        _ = _metadata is null ? null : Execute(new ClusterCommand.CreatePartitions([new(name, partitions, null)], ValidateOnly: false));
    }

    /// <summary>A partition that accepts writes; null if there is none.</summary>
    public ModelLog? Writable(string topic, int partition) =>
        Model.Find(topic, partition) is { } log && _metadata?.Image.Find(Model.Topics[topic].Id)?.Mirror is null ? log : null;

    /// <summary>See <see cref="TenantCall.InitProducer"/>.</summary>
    public (long ProducerId, short Epoch) Init(string id)
    {
        Model.EndTransaction(id, commits: false);
        Transaction = new(id, "Empty", Transaction?.ProducerId ?? _producerIds++, (short)((Transaction?.Epoch ?? -1) + 1), 60_000, -1);
        return (Transaction.ProducerId, Transaction.Epoch);
    }

    public object Send<TRequest, TResponse>(KafkaCall<TRequest, TResponse> request)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new() => (object)request.Request switch
        {
            MetadataRequest ask => Describe(ask.Topics is null ? MetadataLookUp.Of(Model.Topics.Keys) : ask),
            DescribeConfigsRequest ask => new DescribeConfigsResponse { Results = ask.Resources.ConvertAll(DescribeSettings) },
            var other => Model.Answer(other),
        };

    /// <summary>Does what TenantCalls has a real cluster do.</summary>
    public object? CarryOut(RegionCall call)
    {
        switch (call)
        {
            case KafkaCall kafka:
                return kafka.SendWith(this);
            case RegionCall.DeleteTopic delete:
                Delete(delete.TopicId);
                return null;
            case RegionCall.ReadReplicas read:
                return Model.Topics.Values.Where(topic => read.Topics.Contains(topic.Id)).Select(static topic => new ReplicaState(topic.Id, null, 1, topic.Logs.ConvertAll(static log => log.End))).ToList();
            case RegionCall.AlterHome(var id, var task, _):
                int[] epochs = [.. Model.Topics.Values.Where(topic => topic.Id == id).SelectMany(static topic => topic.Logs).Select(static _ => 0)];
                var altered = (ClusterReply.HomeAltered)Execute(new ClusterCommand.AlterHome(id, task.HomeRegion?.Name, task.FencingEpoch, epochs));
                return new AlterAnswer(altered.Error, altered.Message, [], []);
            case RegionCall.OpenReplica(var topic, var partitions):
                return Open(new(topic.ClusterName, 0, topic.HomeId!.Value, partitions, topic.Home, topic.FencingEpoch, topic.Configs)) is { Error: not ErrorCode.None } refused ? $"{refused.Error}" : null;
            case TenantCall.ReadGroups:
                GroupMember[] members = HasMember ? [new("member", null, "client", GroupType.Classic, [new(MoveSimulation.Orders, 0)])] : [];
                return Offsets.Count + members.Length == 0 ? [] : new GroupSample[] { new($"{MoveSimulation.Tenant}.billing", GroupType.Classic, "Stable", members, Offsets.ToDictionary()) };
            case TenantCall.SetOffsets set:
                set.Offsets.ToList().ForEach(offset => Offsets[offset.Key] = offset.Value);
                return null;
            case TenantCall.DeleteGroup:
                Offsets.Clear();
                HasMember = false;
                return null;
            default:
                return Read(call);
        }
    }

    /// <summary>See <see cref="Broker.Node.Apis.MirrorOpenApi"/>.</summary>
    public MirrorInput.CopyOpened Open(MirrorEffect.OpenCopy open)
    {
        var reply = (ClusterReply.MirrorOpened)Execute(new ClusterCommand.OpenMirror(open.TopicId, open.Topic, open.PartitionCount, open.Source.Name, open.FencingEpoch, []));
        if (reply.Topic is null)
        {
            return new(open.Topic, open.Attempt, reply.Error, reply.Message, []);
        }

        Model.Topics.TryAdd(open.Topic, new(open.Topic, open.TopicId));
        Model.Grow(open.Topic, open.PartitionCount);
        Model.Topics[open.Topic].Configs = open.Configs;
        return new(open.Topic, open.Attempt, ErrorCode.None, null, [.. Model.Topics[open.Topic].Logs.Select(static (log, i) => new CopyEnd(i, log.Start, log.End))]);
    }

    /// <summary>See <see cref="Broker.Node.Apis.MirrorAppendApi"/>.</summary>
    public MirrorInput.AppendDone Append(MirrorEffect.Append append)
    {
        var log = _metadata!.Image.Find(append.TopicId)?.Mirror is null ? null : Model.Find(append.Topic, append.Partition);
        RebuiltBatches.Split(append.Payloads.Select(static payload => payload.Bytes)).ForEach(batch => log?.AddMirrored(batch.Span));
        return new(append.Topic, append.Partition, append.Attempt, log is null ? ErrorCode.UnknownTopicId : ErrorCode.None, null, log?.Start ?? -1, log?.End ?? -1);
    }

    public MetadataResponse Describe(MetadataRequest request)
    {
        var answer = (MetadataResponse)Model.Answer(request);
        answer.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.LeaderEpoch = LeaderEpoch));
        return answer;
    }

    private object Read(RegionCall call) => call switch
    {
        RegionCall.ReadKind => Kind,
        TenantCall.ReadGroupSettings => new Dictionary<string, ImmutableSortedDictionary<string, string>>(),
        TenantCall.ReadTransactions => Transaction is null ? [] : new[] { Transaction },
        TenantCall.InitProducer init => Init(init.TransactionalId),
        TenantCall.ReadProducers => Array.Empty<ProducerSample>(),
        TenantCall.TryTopics tried => tried.Topics.Select(topic => new TopicTrial(
            topic.Name, ErrorCode.None, null, 1, ClusterTopics.KeptDefaults.ToDictionary(static name => name, name => name == Retention ? DefaultRetention : "default"))).ToList(),
        _ => throw new NotSupportedException($"{call}"),
    };

    private DescribeConfigsResponse.DescribeConfigsResult DescribeSettings(DescribeConfigsRequest.DescribeConfigsResource resource)
    {
        var result = ((DescribeConfigsResponse)Model.Answer(new DescribeConfigsRequest { Resources = [resource] })).Results[0];
        result.ResourceName = resource.ResourceName;
        result.Configs.FindAll(static setting => setting is { Name: Retention, Value: "default" }).ForEach(setting => setting.Value = DefaultRetention);
        return result;
    }

    private ClusterReply Execute(ClusterCommand command)
    {
        var (records, reply) = _metadata!.Decide(command, _world.Now);
        records.ToList().ForEach(_metadata.Apply);
        return reply;
    }
}
