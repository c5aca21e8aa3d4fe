using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Control;

public sealed class ControlStoreTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-control-").FullName;

    private string LogPath => Path.Combine(_folder, ControlLog.Name);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void What_was_answered_is_there_at_the_next_start()
    {
        using (var store = Fill())
        {
            Assert.Equal(2, store.Image.Topics.Count);
        }

        using var again = ControlStore.Open(_folder, Clock.System);
        Assert.Equal(["demo.b", "demo.c"], again.Image.Topics.Keys);
        Assert.Equal(["demo.a"], again.Image.Leaving.Keys);
        Assert.Equal("-1", again.Image.Topics["demo.b"].Configs["retention.ms"]);
        Assert.Equal(1, again.Execute(new FederationCommand.JoinRegion(new RegionId("us"))).Slot);
    }

    [Fact]
    public void The_log_of_an_older_version_is_taken_over_once()
    {
        var old = File.ReadAllBytes(WriteOldLog());
        using (var store = ControlStore.Open(_folder, Clock.System))
        {
            Assert.Equal(["demo.b"], store.Image.Topics.Keys);
            Assert.Equal(4, store.Image.Version);
            store.Execute(new FederationCommand.JoinRegion(new RegionId("later")));
        }

        // The older version refuses the folder instead of starting with an old ledger.
        Assert.Throws<InvalidDataException>(() => ControlLog.Read(LogPath, static entry => ControlEntry.Decode(entry.Span)));

        // The process was killed before it replaced the old log.
        File.WriteAllBytes(LogPath, old);
        using var again = ControlStore.Open(_folder, Clock.System);
        Assert.Contains("later", again.Image.Regions.Keys);
        Assert.NotEqual(old, File.ReadAllBytes(LogPath));
    }

    [Fact]
    public void If_the_process_was_killed_while_it_took_over_a_log_the_next_start_does_it_again()
    {
        var old = File.ReadAllBytes(WriteOldLog());
        ControlStore.Open(_folder, Clock.System).Dispose();

        // The host creates its log last.
        DeleteLogs(_folder);

        File.WriteAllBytes(LogPath, old);
        using var again = ControlStore.Open(_folder, Clock.System);
        Assert.Equal(["demo.b"], again.Image.Topics.Keys);
    }

    [Fact]
    public void A_log_of_an_older_version_that_is_damaged_before_whole_entries_is_refused_and_kept()
    {
        var bytes = File.ReadAllBytes(WriteOldLog());
        bytes[10] ^= 1;
        File.WriteAllBytes(LogPath, bytes);
        var refused = Assert.Throws<InvalidDataException>(() => ControlStore.Open(_folder, Clock.System));
        Assert.Contains("damaged at byte 0", refused.Message, StringComparison.Ordinal);
        Assert.Equal(bytes, File.ReadAllBytes(LogPath));
    }

    [Fact]
    public void A_ledger_whose_files_are_lost_does_not_begin_again_as_an_empty_one()
    {
        Fill().Dispose();
        DeleteLogs(_folder);

        Assert.Contains("has lost the files", Assert.Throws<InvalidDataException>(() => ControlStore.Open(_folder, Clock.System)).Message, StringComparison.Ordinal);
    }

    /// <summary>`fed up` calls the node by its first region, and the regions may be given in another order.</summary>
    [Fact]
    public void A_node_with_another_name_opens_the_ledger()
    {
        ControlStore.Open(_folder, "eu", Clock.System, NullLogger.Instance).Dispose();
        using var store = ControlStore.Open(_folder, "us", Clock.System, NullLogger.Instance);
        Assert.Null(store.Trouble);
    }

    [Fact]
    public void The_log_of_an_older_version_that_is_cut_at_any_byte_has_an_earlier_state()
    {
        var whole = File.ReadAllBytes(WriteOldLog());
        var versions = new HashSet<long>();
        for (var cut = 0; cut < whole.Length; cut++)
        {
            File.WriteAllBytes(LogPath, whole[..cut]);
            versions.Add(StoredCopy.Read(_folder)!.Version);
        }

        Assert.Equal([0, 1, 2, 3], versions.Order());
    }

    [Fact]
    public void A_home_that_was_made_is_known_at_the_next_start_and_noted_once()
    {
        var id = Guid.NewGuid();
        using (var store = Fill())
        {
            Assert.Null(store.Image.Topics["demo.b"].HomeId);
            store.Execute(new FederationCommand.NoteHome("demo", "b", id));
            var version = store.Image.Version;
            Assert.Equal(FederationError.None, store.Execute(new FederationCommand.NoteHome("demo", "b", id)).Error);
            Assert.Equal(FederationError.Conflict, store.Execute(new FederationCommand.NoteHome("demo", "b", Guid.NewGuid())).Error);
            Assert.Equal(FederationError.NotFound, store.Execute(new FederationCommand.NoteHome("demo", "none", id)).Error);
            Assert.Equal(version, store.Image.Version);
        }

        using var again = ControlStore.Open(_folder, Clock.System);
        Assert.Equal((id, null), (again.Image.Topics["demo.b"].HomeId, again.Image.Topics["demo.c"].HomeId));
    }

    [Fact]
    public void Readers_are_told_of_every_change()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var seen = new List<long>();
        store.Changed += () => seen.Add(store.Image.Version);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(DemoLedger.Create("a", "eu"));
        Assert.Equal([1, 2], seen);
    }

    /// <summary>Deletes the logs of a ledger, and keeps its other files.</summary>
    internal static void DeleteLogs(string folder)
    {
        foreach (var log in Directory.GetFiles(folder, "0*.log"))
        {
            File.Delete(log);
        }
    }

    /// <summary>Four records.</summary>
    private string WriteOldLog() => OldLogs.Write(
        _folder,
        new FederationCommand.JoinRegion(new("eu")),
        new FederationCommand.JoinRegion(new("us")),
        DemoLedger.Create("b", "eu", "us"),
        new FederationCommand.JoinRegion(new("ap")));

    private ControlStore Fill()
    {
        var store = ControlStore.Open(_folder, Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        store.Execute(DemoLedger.Create("a", "eu", "us"));
        store.Execute(DemoLedger.Create("b", "eu", "us"));
        store.Execute(DemoLedger.Create("c", "us"));
        store.Execute(new FederationCommand.DeleteTopic("demo", "a"));
        return store;
    }
}
