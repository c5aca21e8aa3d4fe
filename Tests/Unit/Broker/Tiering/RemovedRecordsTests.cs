using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Core.Tiering;
using Hosting;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Unit.Tiering;

/// <summary>Only the records that a truncation has removed leave the store at once.</summary>
public sealed class RemovedRecordsTests
{
    private static readonly ImmutableArray<EpochStart> Epochs = [new(1, 10), new(2, 20)];

    /// <summary>The log had the offsets 10 to 29.</summary>
    [Theory]
    [InlineData(15, 30, 2, true)]
    [InlineData(15, 20, 1, true)]
    [InlineData(15, 15, 1, false)]
    [InlineData(15, 31, 2, false)]
    [InlineData(15, 30, 3, false)]
    [InlineData(5, 10, 0, true)]
    public void A_manifest_must_end_with_a_removed_record(long truncatedAt, long manifestEnd, int manifestEpoch, bool expected)
    {
        var removed = RemovedRecords.Read(RemovedRecords.None.With(Epochs, truncatedAt, logEnd: 30).ToFile());
        Assert.Equal(expected, removed.IncludeEndOf(Manifest(manifestEnd, manifestEpoch)));
    }

    [Fact]
    public void A_file_has_the_newest_truncations_and_counts_only_if_it_is_intact()
    {
        var (random, removed) = (new Prng(54), RemovedRecords.None);
        for (var end = 21; end <= 21 + RemovedRecords.MaxRanges; end++)
        {
            removed = removed.With(Epochs, end - 1, end);
        }

        var file = removed.ToFile();
        Assert.False(RemovedRecords.Read(file).IncludeEndOf(Manifest(21, 2)));
        Assert.True(RemovedRecords.Read(file).IncludeEndOf(Manifest(22, 2)));
        for (var at = 0; at < file.Length; at++)
        {
            Assert.Same(RemovedRecords.None, RemovedRecords.Read(file[..at]));
            var damaged = (byte)(file[at] ^ (1 + random.Next(255)));
            Assert.Same(RemovedRecords.None, RemovedRecords.Read([.. file[..at], damaged, .. file[(at + 1)..]]));
        }
    }

    [Fact]
    public async Task The_store_loses_truncated_records_although_the_broker_stops_before_it_writes_the_manifest()
    {
        await using var node = await TieredNode.StartAsync(configs: ("local.retention.bytes", "-2"));
        await node.ProduceAsync(5);
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-5) == 3);
        await TruncateWithoutStoreAsync(node, 2);
        await node.Broker.RestartAsync(() => node.IsDown = false);

        await Wait.UntilAsync(() => ManifestOf(node)?.EndOffset == 2, "the manifest keeps the records");
        Assert.Empty(ManifestOf(node)!.Abandoned);
    }

    [Fact]
    public async Task The_store_keeps_records_that_a_truncated_log_had_lost_with_its_disk()
    {
        await using var node = await TieredNode.StartAsync(configs: ("local.retention.bytes", "-2"));
        await node.ProduceAsync(1);
        var (folder, oldDisk) = (node.Partition.Log.Current!.Folder, new Dictionary<string, byte[]>());
        await node.Broker.RestartAsync(() => oldDisk = Directory.GetFiles(folder).ToDictionary(static file => file, File.ReadAllBytes));
        await node.ProduceAsync(4);
        await Wait.UntilAsync(async () => await node.ListOffsetAsync(-5) == 3);
        node.IsDown = true;
        await node.Broker.RestartAsync(() =>
        {
            Array.ForEach(Directory.GetFiles(folder), File.Delete);
            oldDisk.ToList().ForEach(static file => File.WriteAllBytes(file.Key, file.Value));
        });
        await TruncateWithoutStoreAsync(node, 0);
        var other = Partitions.PartitionWorld.Batch(baseOffset: 0, leaderEpoch: 2 << 16);
        Assert.Equal(ErrorCode.None, node.Partition.AppendMirrored(other, 2, sourceLogStartOffset: 0).Error);
        node.IsDown = false;

        await Wait.UntilAsync(() => ManifestOf(node)?.Owner.IsHome == false, "the manifest is not written");
        Assert.Equal([0L, 2L], ManifestOf(node)!.Abandoned.Select(static segment => segment.Name.BaseOffset));
    }

    private static async Task TruncateWithoutStoreAsync(TieredNode node, long offset)
    {
        node.IsDown = true;
        await node.Broker.ExecuteAsync(new ClusterCommand.AlterHome(node.TopicId, "us", 2, []));
        await Wait.UntilAsync(() => node.Partition.CutMirror(offset, 2) is null, "the log is not truncated");
    }

    private static RemoteManifest? ManifestOf(TieredNode node) => node.Partition.History.Tier!.Status.Manifest;

    private static RemoteManifest Manifest(long end, int epoch) =>
        RemoteManifest.Empty(default).Add(new(new(0, default, 0), end, 1_000, 0, 0, long.MaxValue, null), [new(epoch, 0)]);
}
