using System.Buffers;
using Broker.Core.Configs;
using Kernel.Machines;

namespace Broker.Core.Metadata;

/// <summary>Serializes the cluster's records and images for the replicated metadata log. An image is written as a metadata log with one snapshot.</summary>
/// <param name="configs">This broker's static settings: partitions in logs from before replication are on this broker.</param>
public sealed class ClusterLedgerCodec(StaticBrokerConfigs configs) : ILedgerCodec<ClusterRecord, ClusterImage>
{
    public int Level => FeatureRules.MetadataLevel;

    public int OldestLevel => FeatureRules.FeaturesLevel;

    public int LevelOf(ClusterRecord record) => record is ClusterRecord.BrokerStamped ? 5 : 1;

    public void WriteRecord(IBufferWriter<byte> to, ClusterRecord record) => ClusterRecordCodec.Write(to, record);

    public ClusterRecord ReadRecord(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return ClusterRecordCodec.Read(ref bytes);
        }
        catch (MetadataLogException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    public void WriteImage(IBufferWriter<byte> to, ClusterImage image) => to.Write(MetadataLogFormat.NewFile(image));

    public ClusterImage ReadImage(ReadOnlySpan<byte> bytes)
    {
        var ledger = new ClusterLedger(configs);
        try
        {
            return MetadataLogFormat.Replay(bytes, ledger) == bytes.Length ? ledger.Image : throw new InvalidDataException("the snapshot is incomplete");
        }
        catch (MetadataLogException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }
}
