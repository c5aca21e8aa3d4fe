using Broker.Core.Tiering;
using Broker.Node.Storage;
using Tests.Unit.Storage;

namespace Tests.Unit.Tiering;

/// <summary>A replica's copy of the manifest, and the snapshots that its history needs.</summary>
public class RemoteHistoryTests
{
    private const string Folder = "/logs/t-0";

    private readonly FaultyStorage _disk = new();

    public RemoteHistoryTests()
    {
        _disk.CreateDirectory("/logs");
        _disk.CreateDirectory(Folder);
    }

    /// <summary>A copy that goes beyond the local start may be from before a truncation. After a crash, it would pass for the history.</summary>
    [Theory]
    [InlineData(10, true)]
    [InlineData(20, false)]
    public void A_full_disk_keeps_the_older_copy_only_if_that_has_nothing_but_history(long storedEnd, bool isKept)
    {
        var files = new OpenFiles(10);
        var log = new SegmentedLog(_disk, files, Folder, Guid.Empty, [new Segment(_disk, files, Folder, baseOffset: 10)]);
        log.History = RemoteHistory.Write(_disk, log, UpTo(storedEnd));
        _disk.OnWrite = static (_, _) => 0;

        var failure = Record.Exception(() => Assert.False(RemoteHistory.Write(_disk, log, UpTo(30)).IsStored));

        Assert.Equal(isKept ? null : typeof(IOException), failure?.GetType());
    }

    [Fact]
    public void The_copy_has_a_file_for_each_page_and_writes_it_once()
    {
        var files = new OpenFiles(10);
        var log = new SegmentedLog(_disk, files, Folder, Guid.Empty, [new Segment(_disk, files, Folder, baseOffset: 100)]);
        var settings = new Broker.Core.Metadata.LogSettings { Remote = new(0, Uploads: true, null, 0) };
        var manifest = ManifestPagesTests.Paged(ManifestPagesTests.WithSegments(10), size: 3);
        log.History = RemoteHistory.Write(_disk, log, manifest);
        Assert.Equal(manifest.ToBytes(), RemoteHistory.Load(_disk, Folder, settings)!.Manifest!.ToBytes());

        // A page that was written again would be intact.
        _disk.ReplaceAll(Path.Combine(Folder, manifest.Pages[1].Name + LogNames.RemotePageSuffix), [1], durable: true);
        RemoteHistory.Write(_disk, log, manifest.From(35));
        log.History = RemoteHistory.Load(_disk, Folder, settings);
        Assert.Null(log.History!.Manifest);

        RemoteHistory.Write(_disk, log, manifest.From(35));
        Assert.Equal(manifest.From(35).ToBytes(), RemoteHistory.Load(_disk, Folder, settings)!.Manifest!.ToBytes());
        Assert.Equal(2, _disk.ListFiles(Folder).Count(file => file.Name.EndsWith(LogNames.RemotePageSuffix, StringComparison.Ordinal)));
    }

    [Fact]
    public void The_snapshot_at_the_start_of_a_segment_outlives_later_checkpoints()
    {
        var snapshots = new ProducerSnapshots(_disk, Folder, newestOffset: -1, activeBaseOffset: 0);
        snapshots.Write(5, [], staysWithSegment: false);
        snapshots.Write(5, [], staysWithSegment: true);
        foreach (var reopened in (ProducerSnapshots[])[snapshots, new(_disk, Folder, newestOffset: 5, activeBaseOffset: 5)])
        {
            foreach (var offset in (long[])[6, 7, 8])
            {
                reopened.Write(offset, [], staysWithSegment: false);
            }

            Assert.Equal([5, 7, 8], _disk.ListFiles(Folder).Select(static file => LogNames.TryParse(file.Name, LogNames.SnapshotSuffix, out var offset) ? offset : -1).Order());
        }
    }

    private static RemoteManifest UpTo(long end) => RemoteManifest.Empty(default).Add(new(default, end, 1, 0, 0, long.MaxValue, null), [new(0, 0)]);
}
