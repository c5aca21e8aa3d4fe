using System.Runtime.InteropServices;
using Broker.Node.Apis;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;

namespace Broker.Node.Fetching;

/// <summary>
/// Writes the answer to a fetch, versions 4 to 18: the same bytes as the generated <see cref="Protocol.Wire.Messages.FetchResponse"/> (a test
/// compares the two), without its objects. The response frame then owns the slices of records.
/// </summary>
internal static class FetchAnswer
{
    // The tagged fields of KIP-951, which name the partition's leader.
    private const short MinLeaderVersion = 16;

    /// <param name="error">The error for the whole request. The response has it from version 7 on.</param>
    /// <param name="partitions">What is answered, in order; neighbours of the same topic are listed together.</param>
    /// <param name="leaders">The addresses of the leaders that the response names; null: it names none.</param>
    public static FrameWriter Write(
        short version, int correlationId, ErrorCode error, int sessionId, List<WatchedPartition> partitions, bool readCommitted, LeaderHints? leaders = null)
    {
        var writer = new FrameWriter();
        try
        {
            writer.BeginFrame();
            ResponseHeader.Write(writer, ApiKey.Fetch, version, correlationId);
            writer.WriteInt32(0);
            if (version >= 7)
            {
                writer.WriteInt16((short)error);
                writer.WriteInt32(sessionId);
            }

            WriteTopics(writer, version, partitions, readCommitted);
            if (version >= MinLeaderVersion && leaders is not null)
            {
                leaders.WriteTags(writer);
            }
            else if (version >= 12)
            {
                writer.WriteVarUInt(0);
            }

            writer.EndFrame();
            return writer;
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }

    private static void WriteTopics(FrameWriter writer, short version, List<WatchedPartition> partitions, bool readCommitted)
    {
        var flexible = version >= 12;
        var topics = 0;
        for (var i = 0; i < partitions.Count; i++)
        {
            topics += i == 0 || !partitions[i].Key.IsSameTopic(partitions[i - 1].Key) ? 1 : 0;
        }

        writer.WriteArrayLength(topics, flexible);
        for (var from = 0; from < partitions.Count;)
        {
            var to = from + 1;
            while (to < partitions.Count && partitions[to].Key.IsSameTopic(partitions[from].Key))
            {
                to++;
            }

            if (version >= 13)
            {
                writer.WriteUuid(partitions[from].Key.TopicId);
            }
            else
            {
                writer.WriteString(partitions[from].Key.Topic, flexible);
            }

            writer.WriteArrayLength(to - from, flexible);
            for (; from < to; from++)
            {
                WritePartition(writer, version, partitions[from], readCommitted);
            }

            if (flexible)
            {
                writer.WriteVarUInt(0);
            }
        }
    }

    private static void WritePartition(FrameWriter writer, short version, WatchedPartition partition, bool readCommitted)
    {
        var flexible = version >= 12;
        writer.WriteInt32(partition.Key.Index);
        writer.WriteInt16((short)partition.Error);
        writer.WriteInt64(partition.HighWatermark);
        writer.WriteInt64(partition.LastStableOffset);
        if (version >= 5)
        {
            writer.WriteInt64(partition.LogStartOffset);
        }

        writer.WriteArrayLength(partition.Aborted?.Count ?? (HasAbortedList(partition, readCommitted) ? 0 : -1), flexible);
        foreach (var aborted in CollectionsMarshal.AsSpan(partition.Aborted))
        {
            writer.WriteInt64(aborted.ProducerId);
            writer.WriteInt64(aborted.FirstOffset);
            if (flexible)
            {
                writer.WriteVarUInt(0);
            }
        }

        if (version >= 11)
        {
            writer.WriteInt32(partition.PreferredReplica);
        }

        writer.WriteRecords(partition.Records, flexible);
        if (flexible)
        {
            WriteTags(writer, version, partition);
        }
    }

    /// <summary>
    /// Whether the list of aborted transactions is empty instead of null. Both mean that there are none, but Kafka sends an empty list to
    /// consumers with isolation.level=read_committed, and with some errors.
    /// </summary>
    private static bool HasAbortedList(WatchedPartition partition, bool readCommitted) =>
        partition.Error == ErrorCode.None ? readCommitted : partition.Found is null || partition.Error == ErrorCode.UnsupportedCompressionType;

    private static void WriteTags(FrameWriter writer, short version, WatchedPartition partition)
    {
        var diverges = partition.Diverging.Epoch >= 0;
        var elsewhere = NamesLeader(version, partition);
        writer.WriteVarUInt((diverges ? 1u : 0) + (elsewhere ? 1u : 0));
        if (diverges)
        {
            writer.WriteVarUInt(0);
            writer.WriteVarUInt(sizeof(int) + sizeof(long) + 1);
            writer.WriteInt32(partition.Diverging.Epoch);
            writer.WriteInt64(partition.Diverging.EndOffset);
            writer.WriteVarUInt(0);
        }

        if (elsewhere)
        {
            writer.WriteVarUInt(1);
            writer.WriteVarUInt(sizeof(int) + sizeof(int) + 1);
            writer.WriteInt32(partition.Found!.Leader);
            writer.WriteInt32(partition.Found.LeaderEpoch);
            writer.WriteVarUInt(0);
        }
    }

    /// <summary>Whether the response names the partition's leader, because this broker is not the leader.</summary>
    public static bool NamesLeader(short version, WatchedPartition partition) =>
        version >= MinLeaderVersion && partition is { Error: ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch, Found: not null };
}
