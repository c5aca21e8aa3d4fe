using System.Buffers.Binary;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Core.Tiering;
using Broker.Node.Tiering;
using Kernel;
using Kernel.Machines;

namespace Tests.Unit.Tiering;

public class ManifestPagesTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void An_upload_to_the_longest_log_writes_less_than_100_KB_of_its_manifest()
    {
        const int Size = ManifestPage.DefaultSegments;
        var manifest = WithSegments((Limits.MaxRemoteSegments / Size * Size) - 2);
        for (var count = -1; manifest.Pages.Length > count; manifest = Paged(manifest, Size))
        {
            count = manifest.Pages.Length;
        }

        // The first upload has the longest root, and the second one fills a page. Retention removes a segment each time.
        foreach (var newPages in (int[])[0, 1, 0])
        {
            var next = Paged(Append(manifest, epoch: 1_000).From(manifest.StartOffset + 10), Size);
            var added = next.Pages.Except(manifest.Pages).Select(RemoteFormat.Write).ToList();
            Assert.Equal(newPages, added.Count);
            Assert.InRange(RootOf(next).Length + added.Sum(static page => page.Length), 1, 100_000);
            manifest = next;
        }
    }

    [Fact]
    public void A_manifest_is_read_as_it_was_written_after_any_changes()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            var (chance, manifest, epoch) = (new Prng(seed), WithSegments(0), 0);
            for (var step = 0; step < 100; step++)
            {
                var offset = manifest.StartOffset + chance.Next((int)(manifest.EndOffset - manifest.StartOffset) + 1);
                var changed = chance.Next(12) switch
                {
                    0 => manifest.From(offset),
                    1 => manifest.Before(offset),
                    _ => Append(manifest, epoch += chance.Next(2)),
                };
                var written = Paged(changed, 1 + chance.Next(4));
                var pages = written.Pages.ToDictionary(static page => page.Name, RemoteFormat.Write);
                manifest = RemoteFormat.TryReadRoot(RootOf(written))!.TryJoin(name => RemoteFormat.TryReadPage(pages[name], name))!;
                Assert.Equal(changed.ToBytes(), manifest.ToBytes());
            }
        }
    }

    [Fact]
    public void Wrong_bytes_under_a_right_checksum_give_a_usable_manifest_or_none()
    {
        var (manifest, chance, refused) = (Paged(WithSegments(7), size: 3), new Prng(1), 0);
        for (var run = 0; run < 3_000; run++)
        {
            var (root, pages) = (RootOf(manifest), manifest.Pages.ToDictionary(static page => page.Name, RemoteFormat.Write));
            var bytes = chance.Chance(0.5) ? root : pages[manifest.Pages[chance.Next(2)].Name];
            bytes[6 + chance.Next(bytes.Length - 10)] = (byte)chance.Next(256);
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^4), Crc32C.Compute(bytes.AsSpan(..^4)));
            var read = RemoteFormat.TryReadRoot(root)?.TryJoin(name => RemoteFormat.TryReadPage(pages.GetValueOrDefault(name), name));
            refused += read is null ? 1 : 0;
            Assert.NotNull(RemoteFormat.TryReadRoot(RootOf(Paged((read ?? manifest).From(15), size: 2))));
        }

        Assert.InRange(refused, 100, 2_900);
    }

    /// <summary>Earlier releases refuse an unknown version, and would replace a manifest that looks damaged.</summary>
    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 2)]
    public void Only_a_root_with_pages_has_the_new_version(int segments, int version) =>
        Assert.Equal(version, RootOf(Paged(WithSegments(segments), size: 3))[4]);

    [Fact]
    public async Task A_restore_reads_pages_and_a_lost_one_is_repaired_or_reported()
    {
        await using var node = await TieredNode.StartWithPagesAsync(pageSegments: 2, partitions: 1);
        await node.ProduceAsync(10);
        await node.UntilAllIsRemoteAsync();
        Assert.Equal((false, 10L), await DescribeAsync());

        var id = new RemoteLogId(node.TopicId, 0, 0);
        var reader = new ManifestObjects(id, node);
        var pages = (await reader.LoadAsync(Cancel)).Manifest!.Pages;
        var key = RemoteKeys.Page(id, pages[0].Name);
        await node.DeleteAsync([key], Cancel);
        Assert.Equal((true, 0L), await DescribeAsync());
        Assert.NotNull((await reader.LoadAsync(Cancel)).Manifest);
        Assert.Equal([key], await reader.RepairAsync(pages, Cancel));
        Assert.Equal((false, 10L), await DescribeAsync());

        // After a restart, only the broker's disk has the page. The operator follows docs/runbooks/remote-log-damaged.md.
        foreach (var lost in (string[])[key, RemoteKeys.Manifest(id)])
        {
            await node.DeleteAsync([lost], Cancel);
            await node.Broker.RestartAsync();
            await Wait.UntilAsync(() => node.Broker.Node.Troubles().Any(static text => text.Contains(ManifestRules.Lost)));
            Assert.Null(await node.GetAsync(lost, Cancel));
            Assert.Equal(10, (await node.ConsumeAsync()).Count);

            foreach (var file in Directory.GetFiles(node.Partition.Log.Current!.Folder, "*.remote*").OrderDescending())
            {
                var name = Path.GetExtension(file) == ".remote" ? "manifest" : $"{Path.GetFileNameWithoutExtension(file)}.page";
                await node.PutAsync(RemoteKeys.Folder(id) + name, await File.ReadAllBytesAsync(file, Cancel), Cancel);
            }

            await Wait.UntilAsync(async () => await DescribeAsync() == (false, 10L) && node.Broker.Node.Troubles().Count == 0);
        }

        async Task<(bool IsDamaged, long End)> DescribeAsync()
        {
            var partition = (await new BucketContents(node, new ClusterLedger().Image, Cancel).ReadAsync(null))[0].Partitions[0];
            return (partition.IsDamaged, partition.EndOffset);
        }
    }

    /// <summary>Each segment has ten records.</summary>
    internal static RemoteManifest WithSegments(int count) => RemoteManifest.Empty(default) with
    {
        Segments = [.. Enumerable.Range(0, count).Select(static i => SegmentAt(10L * i))],
        Epochs = count == 0 ? [] : [new EpochStart(0, 0), new EpochStart(1, 5L * count)],
    };

    internal static RemoteManifest Paged(RemoteManifest manifest, int size) =>
        manifest with { Pages = ManifestPage.For(manifest, manifest.Pages, size, static offset => new(offset, default, 0)) };

    private static RemoteSegment SegmentAt(long offset) => new(new(offset, default, 0), offset + 10, 1, 0, 0, long.MaxValue, 7);

    private static RemoteManifest Append(RemoteManifest manifest, int epoch) =>
        manifest.Add(SegmentAt(manifest.EndOffset), [new(epoch, 0)]);

    private static byte[] RootOf(RemoteManifest manifest) => RemoteFormat.Write(ManifestRoot.Of(manifest, manifest.Pages));
}
