using Broker.Node.Storage;

namespace Broker.Node.Partitions;

/// <summary>The content of a checkpoint that is not written yet.</summary>
internal sealed record TakenCheckpoint(
    SegmentedLog Log, Segment Active, long EndOffset, long SizeBytes, ProducerSnapshots Snapshots, byte[]? Snapshot, byte[]? Epochs);
