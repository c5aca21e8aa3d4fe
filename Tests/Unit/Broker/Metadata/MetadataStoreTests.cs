using System.Buffers;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Hosting;
using Kernel;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Metadata;

public sealed class MetadataStoreTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("metadata-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private MetadataStore Open() => MetadataStore.Open(_directory, StaticBrokerConfigs.Default, Clock.System, NullLogger.Instance);

    private string[] Logs() => Directory.GetFiles(_directory, "*.log");

    [Fact]
    public async Task What_was_answered_is_there_after_opening_again()
    {
        string before;
        using (var store = Open())
        {
            await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
            await Task.WhenAll(Enumerable.Range(0, 50).Select(i => store.ExecuteAsync(Create($"t{i}")).AsTask()));
            Assert.Equal(50, store.Image.Topics.Count);
            before = store.Image.Describe();
        }

        using var again = Open();
        Assert.Equal(before, again.Image.Describe());
    }

    [Fact]
    public async Task Followers_see_every_change_once_in_order_and_before_the_image_shows_it()
    {
        using var store = Open();
        var versions = new List<(long Before, long After, long Shown)>();
        var records = 0;
        store.Applied += (_, _, changes) => records += changes.Count;
        store.Applied += (before, after, _) => versions.Add((before.Version, after.Version, store.Image.Version));
        await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => Task.Run(async () => await store.ExecuteAsync(Create($"t{i}")))));
        Assert.Equal(21, versions.Count);
        Assert.Equal(store.Image.Version, versions[^1].After);
        Assert.Equal(store.Image.Version, records);
        Assert.All(versions, v => Assert.Equal(v.Before, v.Shown));
        Assert.All(versions.Zip(versions.Skip(1)), pair => Assert.Equal(pair.First.After, pair.Second.Before));
    }

    [Fact]
    public async Task A_follower_that_fails_does_not_hold_up_the_change()
    {
        using var store = Open();
        store.Applied += (_, _, _) => throw new InvalidOperationException("on purpose");
        await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
        Assert.Equal("c1", store.Image.ClusterId);
    }

    /// <summary>Earlier releases kept the metadata of a single broker in a log of another format.</summary>
    [Fact]
    public async Task The_log_of_an_earlier_release_is_taken_over_completely()
    {
        var (path, old) = WriteOldLog();
        Assert.Equal(old.Describe(), Read());
        string before;
        using (var store = Open())
        {
            Assert.Equal(old.Describe(), store.Image.Describe());
            Assert.Equal(old.Version, store.Image.Version);
            await store.ExecuteAsync(Create("new"));
            before = store.Image.Describe();
        }

        // A cluster of several brokers would begin with the same metadata.
        Assert.Equal(before, Read());
        using var again = Open();
        Assert.Equal(before, again.Image.Describe());
        Assert.NotEqual(path, Assert.Single(Logs()));

        string? Read() => SingleBrokerMetadata.Read(_directory, StaticBrokerConfigs.Default)?.Image.Describe();
    }

    /// <summary>The new log is complete when it gets its name. Until then, the old log is valid.</summary>
    [Fact]
    public void The_log_of_an_earlier_release_is_taken_over_again_if_the_first_time_was_interrupted()
    {
        var (path, old) = WriteOldLog();
        Open().Dispose();
        var created = Assert.Single(Logs(), log => log != path);
        File.Move(created, $"{created}.tmp");

        using var again = Open();
        Assert.Equal(old.Describe(), again.Image.Describe());
    }

    [Fact]
    public void A_damaged_log_of_an_earlier_release_is_refused_with_its_name_and_not_changed()
    {
        var (path, _) = WriteOldLog();
        var bytes = File.ReadAllBytes(path);
        bytes[MetadataLogFormat.HeaderBytes + 20] ^= 1;
        File.WriteAllBytes(path, bytes);

        Assert.Contains(path, Assert.Throws<IOException>(() => Open()).Message, StringComparison.Ordinal);
        Assert.Equal(bytes, File.ReadAllBytes(path));
        Assert.Equal(path, Assert.Single(Directory.GetFiles(_directory)));
    }

    /// <summary>A cluster of several brokers must not begin without changes that the single broker has acknowledged.</summary>
    [Fact]
    public async Task A_log_that_has_lost_its_last_change_is_not_taken_into_a_cluster()
    {
        using (var store = Open())
        {
            await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
            await store.ExecuteAsync(Create("last"));
        }

        var log = Assert.Single(Logs());
        await File.WriteAllBytesAsync(log, (await File.ReadAllBytesAsync(log))[..^3]);
        var refused = Assert.Throws<InvalidDataException>(() => SingleBrokerMetadata.Read(_directory, StaticBrokerConfigs.Default));
        Assert.Contains(_directory, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_closed_store_refuses()
    {
        var store = Open();
        await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
        store.Dispose();
        await Assert.ThrowsAsync<IOException>(async () => await store.ExecuteAsync(Create("late")));
    }

    [Fact]
    public async Task Producer_ids_are_never_given_twice_also_over_restarts_and_carry_the_region()
    {
        const int Region = 3;
        var given = new HashSet<long>();
        for (var round = 0; round < 2; round++)
        {
            using var store = Open();
            await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
            var ids = new ProducerIds(store, Region);
            var many = await Task.WhenAll(Enumerable.Range(0, 2500).Select(_ => Task.Run(async () => await ids.NextAsync())));
            Assert.All(many, id => Assert.True(given.Add(id)));
            Assert.All(many, id => Assert.Equal(Region, id >> 48));
        }
    }

    /// <summary>Apache Kafka counts from 0. Its region can have the home of a topic to which producers of the first region write.</summary>
    [Fact]
    public async Task Producer_ids_of_the_first_region_are_not_those_of_Apache_Kafka()
    {
        using var store = Open();
        await store.ExecuteAsync(new ClusterCommand.StartBroker("c1"));
        Assert.Equal(Limits.MaxRegionSlots - 1, await new ProducerIds(store, regionSlot: 0).NextAsync() >> 48);
    }

    /// <summary>Writes a log as earlier releases did, with an unfinished write at its end.</summary>
    private (string Path, ClusterImage Image) WriteOldLog()
    {
        var ledger = new ClusterLedger();
        var bytes = new ArrayBufferWriter<byte>();
        bytes.Write(MetadataLogFormat.NewFile(ledger.Image));
        foreach (var command in new ClusterCommand[] { new ClusterCommand.StartBroker("c1"), Create("a"), Create("b") })
        {
            var records = ledger.Decide(command, Ledgers.Now).Records;
            MetadataLogFormat.WriteEntry(bytes, ledger.Image.Version, records.ToList());
            foreach (var record in records)
            {
                ledger.Apply(record);
            }
        }

        bytes.Write((ReadOnlySpan<byte>)[40, 0, 0, 0, 1, 2, 3]);
        var path = Path.Combine(_directory, "00000000000000000000.log");
        File.WriteAllBytes(path, bytes.WrittenSpan);
        return (path, ledger.Image);
    }

    private static ClusterCommand.CreateTopics Create(string name) => new([Ledgers.Topic(name)], false, (ulong)name.GetHashCode(StringComparison.Ordinal));
}
