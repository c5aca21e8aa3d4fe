using Broker.Core.Configs;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

/// <summary>
/// The cluster's metadata: topics, settings, mirrors, producer ids. Owned by the host of the metadata log, which writes what is decided,
/// applies it, and publishes <see cref="Image"/>.
/// </summary>
/// <param name="configs">This broker's static settings, such as its id and the defaults of new topics.</param>
public sealed partial class ClusterLedger(StaticBrokerConfigs? configs = null) : IImageLedger<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage>
{
    private readonly StaticBrokerConfigs _static = configs ?? StaticBrokerConfigs.Default;

    // The topic for each collision key, so that a new name need not be compared with all others.
    private readonly Dictionary<string, string> _byCollisionKey = new(StringComparer.Ordinal);
    private BrokerLoad _load = new();

    /// <summary>Everything applied so far.</summary>
    public ClusterImage Image { get; private set; } = ClusterImage.Empty;

    internal StampBug Bug { get; init; }

    private BrokerConfigView View => new(_static, Image);

    /// <summary>Decides a command. Never changes anything.</summary>
    public Decision<ClusterRecord, ClusterReply> Decide(ClusterCommand command, Now now) => WithElections(command switch
    {
        ClusterCommand.StartBroker start => Start(start),
        ClusterCommand.CreateTopics create => CreateTopics(create),
        ClusterCommand.DeleteTopics delete => DeleteTopics(delete),
        ClusterCommand.CreatePartitions create => CreatePartitions(create),
        ClusterCommand.AlterConfigs alter => AlterConfigs(alter, now),
        ClusterCommand.AllocateProducerIds allocate => AllocateProducerIds(allocate, now),
        ClusterCommand.OpenMirror open => OpenMirror(open),
        ClusterCommand.FenceMirror fence => FenceMirror(fence),
        ClusterCommand.AlterHome alter => AlterHome(alter),
        ClusterCommand.AlterHomes alter => AlterHomes(alter),
        ClusterCommand.RegisterBroker register => Register(register),
        ClusterCommand.ChangeBroker change => ChangeBroker(change),
        ClusterCommand.RemoveBroker remove => RemoveBroker(remove),
        ClusterCommand.AlterPartitions alter => AlterPartitions(alter),
        ClusterCommand.LeavePartitions leave => LeavePartitions(leave),
        ClusterCommand.StampBroker stamp => Stamp(stamp),
        ClusterCommand.ElectLongestLogs elect => new(LongestLogs.Elect(Image, elect.Reports, Bug), new ClusterReply.Done(ErrorCode.None)),
        ClusterCommand.ReassignPartitions reassign => ReassignPartitions(reassign),
        ClusterCommand.ElectLeaders elect => ElectLeaders(elect),
        ClusterCommand.RaiseLeaderEpochs raise => RaiseLeaderEpochs(raise),
        ClusterCommand.UpdateFeatures update => FeatureRules.Update(Image, update),
        ClusterCommand.FinalizeFeatures => new(FeatureRules.Missing(Image), new ClusterReply.Done(ErrorCode.None)),
        _ => throw new InvariantBrokenException($"unknown command {command.GetType().Name}"),
    });

    /// <summary>
    /// Starts the cluster's only broker. It is registered and leads every partition at once, because no other broker can have led meanwhile. A new epoch for
    /// all partitions tells clients that records may be lost that the broker had not written to disk.
    /// </summary>
    private Decision<ClusterRecord, ClusterReply> Start(ClusterCommand.StartBroker start)
    {
        var epoch = Image.BrokerEpoch + 1;
        var records = new List<ClusterRecord>();
        var clusterId = Image.ClusterId;
        if (clusterId.Length == 0)
        {
            clusterId = start.ClusterId;
            records.AddRange(FormCluster(clusterId));
        }

        records.Add(new ClusterRecord.BrokerStarted(epoch));
        var broker = start.Broker ?? new BrokerRegistration(clusterId, _static.NodeId, Guid.Empty, Guid.Empty, [], null);
        records.Add(new ClusterRecord.BrokerRegistered(
            new BrokerImage(broker.NodeId, broker.IncarnationId, broker.DirectoryId, Image.Version, broker.EndPoints, broker.Rack, IsFenced: false)));

        records.AddRange(FeatureRules.Missing(Image));
        return new(records, new ClusterReply.Started(clusterId, epoch));
    }

    /// <summary>Kafka 4 sets this default dynamically when it forms a cluster (KIP-966), so that it is the same on all brokers; DescribeConfigs shows it.</summary>
    private IEnumerable<ClusterRecord> FormCluster(string clusterId) =>
    [
        new ClusterRecord.ClusterFormed(clusterId),
        new ClusterRecord.ConfigChanged(
            new ConfigResource(ConfigResourceType.Broker, ""), "min.insync.replicas", _static.Values.GetValueOrDefault("min.insync.replicas", "1")),
    ];

    private Decision<ClusterRecord, ClusterReply> AllocateProducerIds(ClusterCommand.AllocateProducerIds allocate, Now now)
    {
        Ensure.That(allocate.Count > 0, "a block of producer ids holds at least one");
        var first = ProducerCounter.Next(Image.NextProducerId, now.WallMs);
        return new([new ClusterRecord.ProducerIdsAllocated(first + allocate.Count)], new ClusterReply.ProducerIds(first, allocate.Count));
    }
}
