using System.Buffers;
using System.Collections.Immutable;
using Kernel;

namespace Broker.Core.Metadata;

/// <summary>The records of clusters with several brokers: registrations, and partitions with their replicas.</summary>
internal static partial class ClusterRecordCodec
{
    private const byte IsFenced = 1;
    private const byte IsShuttingDown = 2;
    private const byte IsRecovering = 1;

    private const byte IsUnconfirmed = 2;

    private static void WriteReplicated(IBufferWriter<byte> to, ClusterRecord record)
    {
        switch (record)
        {
            case ClusterRecord.BrokerRegistered { Broker: var broker }:
                WriteByte(to, BrokerRegistered);
                WriteBroker(to, broker);
                break;
            case ClusterRecord.BrokerChanged changed:
                WriteByte(to, BrokerChanged);
                WriteNumber(to, (ulong)changed.NodeId);
                WriteInt64(to, changed.BrokerEpoch);
                WriteByte(to, FlagsOf(changed.IsFenced, changed.IsShuttingDown));
                break;
            case ClusterRecord.BrokerStamped stamped:
                WriteByte(to, BrokerStamped);
                WriteNumber(to, (ulong)stamped.NodeId);
                WriteId(to, stamped.Stamp.Run);
                WriteInt64(to, stamped.Stamp.Counter);
                break;
            case ClusterRecord.BrokerRemoved removed:
                WriteByte(to, BrokerRemoved);
                WriteNumber(to, (ulong)removed.NodeId);
                WriteInt64(to, removed.BrokerEpoch);
                break;
            case ClusterRecord.TopicPlaced placed:
                WriteByte(to, TopicPlaced);
                WriteId(to, placed.Id);
                WriteText(to, placed.Name);
                WriteNumber(to, (ulong)placed.FirstLeaderEpoch);
                WriteMirror(to, placed.Mirror);
                WriteConfigs(to, placed.Configs);
                WritePartitions(to, placed.Partitions);
                break;
            case ClusterRecord.PartitionsPlaced placed:
                WriteByte(to, PartitionsPlaced);
                WriteId(to, placed.TopicId);
                WriteNumber(to, (ulong)placed.First);
                WritePartitions(to, placed.Partitions);
                break;
            case ClusterRecord.PartitionChanged changed:
                WriteByte(to, PartitionChanged);
                WriteId(to, changed.TopicId);
                WriteNumber(to, (ulong)changed.Index);
                WritePartition(to, changed.State);
                break;
            default:
                throw new InvariantBrokenException($"record {record.GetType().Name} has no form on disk");
        }
    }

    private static ClusterRecord ReadReplicated(byte type, ref ReadOnlySpan<byte> from)
    {
        switch (type)
        {
            case BrokerRegistered:
                return new ClusterRecord.BrokerRegistered(ReadBroker(ref from));
            case BrokerChanged:
                var (nodeId, epoch, flags) = (ReadInt32(ref from), ReadInt64(ref from), ReadByte(ref from));
                return new ClusterRecord.BrokerChanged(nodeId, epoch, (flags & IsFenced) != 0, (flags & IsShuttingDown) != 0);
            case BrokerStamped:
                return new ClusterRecord.BrokerStamped(ReadInt32(ref from), new(ReadId(ref from), ReadInt64(ref from)));
            case BrokerRemoved:
                return new ClusterRecord.BrokerRemoved(ReadInt32(ref from), ReadInt64(ref from));
            case TopicPlaced:
                var (id, name, firstEpoch, mirror, configs) = (ReadId(ref from), ReadText(ref from), ReadInt32(ref from), ReadMirror(ref from), ReadConfigs(ref from));
                return new ClusterRecord.TopicPlaced(id, name, ReadPartitions(ref from), configs, mirror, firstEpoch);
            case PartitionsPlaced:
                return new ClusterRecord.PartitionsPlaced(ReadId(ref from), ReadPartitionCount(ref from), ReadPartitions(ref from));
            case PartitionChanged:
                return new ClusterRecord.PartitionChanged(ReadId(ref from), ReadPartitionCount(ref from), ReadPartition(ref from));
            default:
                throw new MetadataLogException($"record type {type} is unknown: a newer version of the broker wrote it");
        }
    }

    private static void WriteBroker(IBufferWriter<byte> to, BrokerImage broker)
    {
        WriteNumber(to, (ulong)broker.NodeId);
        WriteId(to, broker.IncarnationId);
        WriteId(to, broker.DirectoryId);
        WriteInt64(to, broker.BrokerEpoch);
        WriteByte(to, FlagsOf(broker.IsFenced, broker.IsShuttingDown));
        WriteByte(to, broker.Rack is null ? (byte)0 : (byte)1);
        if (broker.Rack is { } rack)
        {
            WriteText(to, rack);
        }

        WriteNumber(to, (ulong)broker.EndPoints.Length);
        foreach (var endPoint in broker.EndPoints)
        {
            WriteText(to, endPoint.Listener);
            WriteText(to, endPoint.Host);
            WriteNumber(to, (ulong)endPoint.Port);
        }
    }

    private static BrokerImage ReadBroker(ref ReadOnlySpan<byte> from)
    {
        var (nodeId, incarnation, directory, epoch, flags) = (ReadInt32(ref from), ReadId(ref from), ReadId(ref from), ReadInt64(ref from), ReadByte(ref from));
        var rack = ReadByte(ref from) == 0 ? null : ReadText(ref from);
        var endPoints = new BrokerEndPoint[ReadListLength(ref from)];
        for (var i = 0; i < endPoints.Length; i++)
        {
            endPoints[i] = new BrokerEndPoint(ReadText(ref from), ReadText(ref from), ReadInt32(ref from));
        }

        return new BrokerImage(nodeId, incarnation, directory, epoch, [.. endPoints], rack, (flags & IsFenced) != 0, (flags & IsShuttingDown) != 0);
    }

    /// <summary>Writes a run of equal partitions once, with its length: a new topic on one broker takes a few bytes, however many partitions it has.</summary>
    private static void WritePartitions(IBufferWriter<byte> to, ImmutableArray<PartitionImage> partitions)
    {
        WriteNumber(to, (ulong)partitions.Length);
        for (var i = 0; i < partitions.Length;)
        {
            var run = 1;
            while (i + run < partitions.Length && partitions[i + run] == partitions[i])
            {
                run++;
            }

            WriteNumber(to, (ulong)run);
            WritePartition(to, partitions[i]);
            i += run;
        }
    }

    private static ImmutableArray<PartitionImage> ReadPartitions(ref ReadOnlySpan<byte> from)
    {
        var partitions = new PartitionImage[ReadPartitionCount(ref from)];
        for (var i = 0; i < partitions.Length;)
        {
            var run = ReadInt32(ref from);
            if (run < 1 || run > partitions.Length - i)
            {
                throw new MetadataLogException($"{run} equal partitions, {partitions.Length - i} are left");
            }

            Array.Fill(partitions, ReadPartition(ref from), i, run);
            i += run;
        }

        return System.Runtime.InteropServices.ImmutableCollectionsMarshal.AsImmutableArray(partitions);
    }

    private static void WritePartition(IBufferWriter<byte> to, PartitionImage partition)
    {
        WriteNumber(to, (ulong)partition.LeaderChanges);
        WriteNumber(to, (ulong)partition.PartitionEpoch);
        WriteNumber(to, (ulong)(partition.Leader + 1L));
        WriteByte(to, (byte)((partition.IsRecovering ? IsRecovering : 0) | (partition.IsUnconfirmed ? IsUnconfirmed : 0)));
        WriteNodes(to, partition.Replicas);
        WriteNodes(to, partition.InSync);
        WriteNodes(to, partition.Eligible);
        WriteNodes(to, partition.LastKnownEligible);
        WriteNodes(to, partition.Adding);
        WriteNodes(to, partition.Removing);
    }

    private static PartitionImage ReadPartition(ref ReadOnlySpan<byte> from) => new()
    {
        LeaderChanges = ReadInt32(ref from),
        PartitionEpoch = ReadInt32(ref from),
        Leader = ReadInt32(ref from) - 1,
        IsRecovering = ReadByte(ref from) is var flags && (flags & IsRecovering) != 0,
        IsUnconfirmed = (flags & IsUnconfirmed) != 0,
        Replicas = ReadNodes(ref from),
        InSync = ReadNodes(ref from),
        Eligible = ReadNodes(ref from),
        LastKnownEligible = ReadNodes(ref from),
        Adding = ReadNodes(ref from),
        Removing = ReadNodes(ref from),
    };

    private static void WriteNodes(IBufferWriter<byte> to, NodeList nodes)
    {
        WriteNumber(to, (ulong)nodes.Count);
        foreach (var id in nodes.Span)
        {
            WriteNumber(to, (ulong)id);
        }
    }

    private static NodeList ReadNodes(ref ReadOnlySpan<byte> from)
    {
        var ids = new int[ReadListLength(ref from)];
        for (var i = 0; i < ids.Length; i++)
        {
            ids[i] = ReadInt32(ref from);
        }

        return NodeList.Of(ids.AsSpan());
    }

    private static int ReadListLength(ref ReadOnlySpan<byte> from)
    {
        var length = ReadInt32(ref from);
        return length <= Limits.MaxReplicasPerPartition ? length : throw new MetadataLogException($"a list of {length} is too long");
    }

    private static int ReadPartitionCount(ref ReadOnlySpan<byte> from)
    {
        var count = ReadInt32(ref from);
        return count <= Limits.MaxPartitionsPerTopic ? count : throw new MetadataLogException($"{count} partitions are more than a topic can have");
    }

    private static byte FlagsOf(bool isFenced, bool isShuttingDown) => (byte)((isFenced ? IsFenced : 0) | (isShuttingDown ? IsShuttingDown : 0));
}
