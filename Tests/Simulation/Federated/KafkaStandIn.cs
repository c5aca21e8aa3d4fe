using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Broker.Core.Bundles;
using Broker.Core.Groups;
using Broker.Node;
using Broker.Node.Apis;
using Broker.Node.Cluster;
using Broker.Node.Partitions;
using Broker.Stores;
using Federation.Core.Bundles;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Network;
using Tests.Simulation.Federated.Runtime;
using Tests.Simulation.Federated.Scenarios;
using static Protocol.Wire.SpecialTimestamps;
using AnsweredPartition = Protocol.Wire.Messages.ListOffsetsResponse.ListOffsetsTopicResponse.ListOffsetsPartitionResponse;
using AskedPartition = Protocol.Wire.Messages.ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition;

namespace Tests.Simulation.Federated;

/// <summary>
/// Replaces a broker of Apache Kafka: our broker outside any federation, behind a port that closes the connection at each private
/// request. So the product takes it for Kafka. DifferTests in Tests/World compares the answers of the two.
/// </summary>
internal static class KafkaStandIn
{
    private const int InnerPort = 19093;
    private const int FirstPrivateKey = 20_000;
    private const int UnusedSlots = 32;
    private const int DebuggingReplica = -2;

    // A broker answers a request for the latest offsets at once, so no other request comes in between.
    private static bool _asksForLogEnd;

    /// <summary>Kafka's commits have no fencing epoch.</summary>
    [Hook(typeof(CommittedOffset), "get_FencingEpoch")]
    public static long EpochOf(CommittedOffset commit) => Scheduler.Current.Process.IsKafka ? 0 : StoredEpochOf(commit);

    /// <summary>For Kafka, the commit log of a bundle is a topic like any other.</summary>
    [Hook(typeof(CommitLogs), nameof(CommitLogs.IsLog))]
    public static bool IsCommitLog(string topic) =>
        !Scheduler.Current.Process.IsKafka && FederatedBundle.IsLog(topic.AsSpan(topic.IndexOf('.') + 1));

    [Hook(typeof(ListOffsetsApi), "HandleAsync", OnlyObserves = true)]
    public static void NoteAsker(object api, object context, ListOffsetsRequest request) =>
        _asksForLogEnd = Scheduler.Current.Process.IsKafka && request.ReplicaId == DebuggingReplica;

    /// <summary>Kafka tells a debugger where the log ends, with the records that are not committed yet.</summary>
    [Hook(typeof(ListOffsetsApi), "At")]
    public static AnsweredPartition OffsetFor(AskedPartition asked, Partition partition, long offset)
    {
        offset = _asksForLogEnd && asked.Timestamp == Latest ? partition.LogEndOffset : offset;
        return new() { PartitionIndex = asked.PartitionIndex, Offset = offset, LeaderEpoch = partition.EpochAt(offset) };
    }

    internal static async Task<BrokerNode> StartAsync(Machine machine, World world, ILogger logger, CancellationToken cancel)
    {
        var (cluster, brokers) = (machine.Cluster!, world.BrokersOf(machine.Cluster!.Name));
        var voters = brokers.Select(static broker => new NodeAddress(broker.BrokerId, $"{broker.Address}", MachineConfig.BrokerPort));
        world.Network.Listen(new(machine.Address, MachineConfig.BrokerPort), client =>
        {
            var isPeer = brokers.Exists(broker => broker.Address.Equals(client.Remote.Address));
            Relay(client, world.Network.Connect(new(machine.Address, InnerPort)), isPeer);
        });
        var options = new BrokerOptions
        {
            DataDirectory = machine.BrokerFolder,
            NodeId = machine.BrokerId,
            ClusterId = cluster.Name,
            Rack = machine.Zone,

            // Kafka counts producer ids from zero, so they never equal those of our brokers.
            RegionSlot = UnusedSlots + world.Plan.Clusters.IndexOf(cluster),
            Controllers = brokers.Count == 1 ? [] : [.. voters],
            Listeners = [new("internal", new(machine.Address, InnerPort), $"{machine.Address}", MachineConfig.BrokerPort)],
            Properties = MachineConfig.PropertiesOf(cluster),
            Tiering = world.Plan.Has(Feature.Tiering) ? new(new FolderLocation(world.BucketOf(cluster.Name)).Open(Clock.System)) : null,
            Logger = logger,
        };
        return await BrokerNode.StartAsync(options, cancel);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<FencingEpoch>k__BackingField")]
    private static extern ref long StoredEpochOf(CommittedOffset commit);

    /// <param name="isPeer">The cluster's own brokers need the private requests.</param>
    private static void Relay(TcpEnd client, TcpEnd broker, bool isPeer)
    {
        var (outer, inner) = (new TcpStream(client), new TcpStream(broker));
        World.Watch(PassFramesAsync(outer, inner, frame => isPeer || BinaryPrimitives.ReadInt16BigEndian(frame) < FirstPrivateKey));
        World.Watch(PassFramesAsync(inner, outer, static _ => true));
    }

    private static async Task PassFramesAsync(Stream from, Stream to, Func<byte[], bool> isKnown)
    {
        var length = new byte[sizeof(int)];
        while (await FillAsync(length) && new byte[BinaryPrimitives.ReadInt32BigEndian(length)] is var frame
            && await FillAsync(frame) && isKnown(frame))
        {
            to.Write([.. length, .. frame]);
        }

        to.Close();

        async Task<bool> FillAsync(byte[] bytes) =>
            await from.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length;
    }
}
