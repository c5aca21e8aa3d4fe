using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Broker.Core.Bundles;
using Broker.Core.Groups;
using Broker.Node;
using Broker.Node.Cluster;
using Broker.Stores;
using Federation.Core.Bundles;
using Hosting;
using Microsoft.Extensions.Logging;
using Tests.Simulation.Federated.Network;
using Tests.Simulation.Federated.Runtime;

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

    /// <summary>Kafka's commits have no fencing epoch.</summary>
    [Hook(typeof(CommittedOffset), "get_FencingEpoch")]
    public static long EpochOf(CommittedOffset commit) => Scheduler.Current.Process.IsKafka ? 0 : StoredEpochOf(commit);

    /// <summary>For Kafka, the commit log of a bundle is a topic like any other.</summary>
    [Hook(typeof(CommitLogs), nameof(CommitLogs.IsLog))]
    public static bool IsCommitLog(string topic) =>
        !Scheduler.Current.Process.IsKafka && FederatedBundle.IsLog(topic.AsSpan(topic.IndexOf('.') + 1));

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
