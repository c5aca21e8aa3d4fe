using Consensus;
using Hosting;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Partitions;

namespace Tests.Unit.Quorum;

/// <summary>A quorum of one on a real folder.</summary>
public sealed class LedgerHostTests : IDisposable
{
    private readonly string _folder = Path.Combine(Path.GetTempPath(), $"ledger-{Guid.NewGuid():N}");
    private volatile bool _isFull;
    private volatile bool _isBroken;
    private volatile bool _refusesFiles;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task What_was_answered_is_there_after_a_restart()
    {
        using (var host = Open())
        {
            Assert.Equal(RaftRole.Leader, host.Status.Role);
            Assert.Equal("a is number 0", (await host.ExecuteAsync("a")).Value);
            var many = await Task.WhenAll(Enumerable.Range(0, 200).Select(i => host.ExecuteAsync($"w{i}").AsTask()));
            Assert.All(many, m => Assert.Equal(LedgerError.None, m.Error));
            Assert.Equal("a is there", (await host.ExecuteAsync("a")).Value);
            Assert.Equal(201, host.Image.All.Count);
        }

        using var again = Open();
        Assert.Equal(201, again.Image.All.Count);
        Assert.Equal("b is number 201", (await again.ExecuteAsync("b")).Value);
    }

    [Fact]
    public async Task Changes_are_raised_in_order_before_the_answer()
    {
        using var host = Open();
        var seen = new List<string>();
        host.Applied += (before, after, records) =>
        {
            Assert.Equal(before.All.AddRange(records), after.All);
            seen.AddRange(records);
        };
        foreach (var word in new[] { "a", "b", "c" })
        {
            await host.ExecuteAsync(word);
            Assert.Equal(word, seen[^1]);
        }

        Assert.Equal(["a", "b", "c"], seen);
    }

    /// <summary>For example, a client that gets TOPIC_ALREADY_EXISTS must then find the topic in this node's metadata.</summary>
    [Fact]
    public async Task An_answer_without_changes_waits_until_earlier_changes_are_published()
    {
        using var host = Open();
        using var published = new ManualResetEventSlim();
        var applying = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        host.Applied += (_, _, _) =>
        {
            applying.SetResult();
            published.Wait();
        };
        var first = host.ExecuteAsync("a").AsTask();
        await applying.Task;
        var second = host.ExecuteAsync("a").AsTask();
        Assert.False(second.IsCompleted);

        published.Set();
        Assert.Equal("a is number 0", (await first).Value);
        Assert.Equal("a is there", (await second).Value);
    }

    [Fact]
    public async Task A_long_log_becomes_a_snapshot()
    {
        using (var host = Open(minGrowthBytes: 2000))
        {
            for (var i = 0; i < 500; i++)
            {
                await host.ExecuteAsync($"w{i}");
            }
        }

        Assert.NotEqual("00000000000000000001.log", Path.GetFileName(Assert.Single(Logs())));
        using var again = Open();
        Assert.Equal(Enumerable.Range(0, 500).Select(i => $"w{i}"), again.Image.All);
    }

    /// <summary>A backup reads the folder of a running node.</summary>
    [Fact]
    public void The_newest_log_can_be_read_if_it_replaces_another_one_meanwhile()
    {
        var snapshot = LogSnapshot.Encode(QuorumConfig.None, []);
        using var log = LogFile.Create(Directory.CreateDirectory(_folder).FullName, RandomAccess.Write, minGrowthBytes: 0, new LogPosition(1, 1), snapshot);
        var stored = LogFile.ReadNewest(_folder, () => log.Replace(new LogPosition(2, 1), snapshot, []));
        Assert.Equal(2, stored.Start.Offset);
    }

    [Fact]
    public async Task A_log_that_cannot_be_replaced_stays_in_use_and_is_replaced_later()
    {
        using (var host = Open(minGrowthBytes: 2000))
        {
            _refusesFiles = true;
            for (var i = 0; i < 200; i++)
            {
                await host.ExecuteAsync($"w{i}");
            }

            Assert.Null(host.Status.Trouble);
            Assert.Equal("00000000000000000001.log", Path.GetFileName(Assert.Single(Logs())));
            _refusesFiles = false;
            for (var i = 200; i < 600; i++)
            {
                await host.ExecuteAsync($"w{i}");
            }
        }

        Assert.NotEqual("00000000000000000001.log", Path.GetFileName(Assert.Single(Logs())));
        using var again = Open();
        Assert.Equal(Enumerable.Range(0, 600).Select(i => $"w{i}"), again.Image.All);
    }

    [Fact]
    public async Task An_unfinished_write_is_cut_and_damage_before_whole_entries_is_refused()
    {
        using (var host = Open())
        {
            await host.ExecuteAsync("first");
            await host.ExecuteAsync("second");
            await host.ExecuteAsync("third");
        }

        var log = Assert.Single(Logs());
        var whole = await File.ReadAllBytesAsync(log);
        await File.WriteAllBytesAsync(log, [.. whole, .. whole[^20..]]);
        using (var host = Open())
        {
            Assert.Equal(["first", "second", "third"], host.Image.All);
        }

        var damaged = whole.ToArray();
        damaged[whole.AsSpan().IndexOf("second"u8)] ^= 1;
        await File.WriteAllBytesAsync(log, damaged);
        var refused = Assert.Throws<InvalidDataException>(() => Open());
        Assert.Contains("whole entries behind it", refused.Message, StringComparison.Ordinal);
        Assert.Equal(damaged, await File.ReadAllBytesAsync(log));
    }

    /// <summary>Either of the marks shows that the last change was acknowledged. A folder of an older version has only `applied`.</summary>
    [Theory]
    [InlineData("applied", true)]
    [InlineData("applied", false)]
    [InlineData("acknowledged", true)]
    public async Task A_log_that_has_lost_an_acknowledged_change_is_refused(string mark, bool isCutOff)
    {
        using (var host = Open())
        {
            await host.ExecuteAsync("first");
            await host.ExecuteAsync("second");
        }

        var other = mark == "applied" ? "acknowledged" : "applied";
        File.Delete(Path.Combine(_folder, other));
        var log = Assert.Single(Logs());
        var damaged = await File.ReadAllBytesAsync(log);
        damaged[^1] ^= 1;
        damaged = isCutOff ? damaged[..^3] : damaged;
        await File.WriteAllBytesAsync(log, damaged);
        Assert.Contains(log, Assert.Throws<InvalidDataException>(() => Open()).Message, StringComparison.Ordinal);
        Assert.Equal(damaged, await File.ReadAllBytesAsync(log));

        // The operator follows the message and goes on without the change.
        File.Delete(Path.Combine(_folder, "applied"));
        File.Delete(Path.Combine(_folder, "acknowledged"));
        using var again = Open();
        Assert.Equal(["first"], again.Image.All);
    }

    [Fact]
    public async Task A_full_disk_refuses_changes_and_takes_them_when_there_is_room()
    {
        using (var host = Open())
        {
            await host.ExecuteAsync("a");
            _isFull = true;
            var refused = await Task.WhenAll(host.ExecuteAsync("b").AsTask(), host.ExecuteAsync("c").AsTask());
            Assert.All(refused, r => Assert.Equal(LedgerError.Refused, r.Error));
            Assert.Contains("No space", refused[0].Message, StringComparison.Ordinal);
            Assert.NotNull(host.Status.Trouble);
            Assert.Equal(["a"], host.Image.All);

            _isFull = false;
            Assert.Equal("c is number 1", (await host.ExecuteAsync("c")).Value);
            Assert.Null(host.Status.Trouble);
        }

        using var again = Open();
        Assert.Equal(["a", "c"], again.Image.All);
    }

    [Fact]
    public async Task A_leader_whose_disk_fails_reports_it_and_does_not_lead()
    {
        using var host = Open(minGrowthBytes: 1000);
        _isBroken = true;

        // This makes the log long enough for a snapshot. An error while the snapshot is written stops the replica, as a failed sync does.
        await host.ExecuteAsync(new string('a', 2000));
        Assert.Equal("EIO", (await host.Failed.WaitAsync(TimeSpan.FromSeconds(60))).Message);
        Assert.Equal(RaftRole.Unattached, host.Status.Role);
        Assert.Null(host.Status.Leader);
    }

    [Fact]
    public async Task A_start_on_a_full_disk_shows_the_ledger_and_takes_changes_when_there_is_room()
    {
        using (var host = Open())
        {
            await host.ExecuteAsync("a");
        }

        _isFull = true;
        using (var host = Open())
        {
            Assert.Equal("a is there", (await host.ExecuteAsync("a")).Value);
            Assert.Equal(LedgerError.Refused, (await host.ExecuteAsync("b")).Error);
            Assert.Equal(["a"], host.Image.All);

            _isFull = false;
            Assert.Equal("c is number 1", (await host.ExecuteAsync("c")).Value);
            Assert.Null(host.Status.Trouble);
        }

        using var again = Open();
        Assert.Equal(["a", "c"], again.Image.All);
    }

    /// <summary>Every write would cost a sync.</summary>
    [Fact]
    public async Task A_start_writes_nothing_before_the_first_change()
    {
        using (var host = Open())
        {
            await host.ExecuteAsync("a");
        }

        string[] files = [Assert.Single(Logs()), Path.Combine(_folder, VoteFile.Name)];
        var before = files.Select(File.ReadAllBytes).ToList();
        Open().Dispose();
        Assert.Equal(before, files.Select(File.ReadAllBytes));
    }

    [Fact]
    public async Task After_an_upgrade_new_records_are_taken_at_once()
    {
        using (var host = Open(level: 1))
        {
            await host.ExecuteAsync("old");
        }

        using (var host = Open(level: 2))
        {
            Assert.Equal("NEW is number 1", (await host.ExecuteAsync("NEW")).Value);
        }

        using var again = Open(level: 2);
        Assert.Equal(["old", "NEW"], again.Image.All);
    }

    [Fact]
    public async Task While_the_level_is_held_new_records_are_refused_and_the_previous_version_can_return()
    {
        Open(level: 1).Dispose();
        using (var held = Open(level: 2, holds: true))
        {
            await held.ExecuteAsync("old");
            Assert.Contains("the level is held", (await held.ExecuteAsync("NEW")).Message, StringComparison.Ordinal);
        }

        using var previous = Open(level: 1);
        Assert.Equal(["old"], previous.Image.All);
    }

    [Fact]
    public async Task A_level_below_that_of_the_last_release_rises_to_it_although_it_is_held()
    {
        Open(level: 1).Dispose();
        using (var held = Open(level: 3, holds: true, oldestLevel: 2))
        {
            Assert.Equal("NEW is number 0", (await held.ExecuteAsync("NEW")).Value);
        }

        using var last = Open(level: 2);
        Assert.Equal(["NEW"], last.Image.All);
    }

    [Fact]
    public async Task After_an_upgrade_on_a_full_disk_new_records_are_taken_when_there_is_room()
    {
        using (var host = Open(level: 1))
        {
            await host.ExecuteAsync("old");
        }

        _isFull = true;
        using var upgraded = Open(level: 2);
        Assert.Equal(["old"], upgraded.Image.All);
        Assert.Contains("No space", (await upgraded.ExecuteAsync("NEW")).Message, StringComparison.Ordinal);

        _isFull = false;
        await Wait.UntilAsync(() => upgraded.Status is { Level: 2, Trouble: null });
        Assert.Equal("NEW is number 1", (await upgraded.ExecuteAsync("NEW")).Value);
    }

    [Fact]
    public async Task A_folder_of_another_node_or_a_newer_version_is_refused()
    {
        using (var host = Open(level: 2))
        {
            await host.ExecuteAsync("NEW");
        }

        Assert.Contains("start the newer version", Assert.Throws<InvalidDataException>(() => Open(level: 1)).Message, StringComparison.Ordinal);
        Assert.Contains("this is node 7", Assert.Throws<InvalidDataException>(() => Open(node: 7, level: 2)).Message, StringComparison.Ordinal);
        using var again = Open(level: 2);
        Assert.Equal(["NEW"], again.Image.All);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_change_of_the_system_clock_does_not_change_how_long_a_voter_is_silent(int days)
    {
        var time = new ManualTime();
        using var host = Open(time: time);
        time.Error = TimeSpan.FromDays(days);

        // This replica has not fetched, so it is silent since the election.
        Assert.InRange(host.Status.SilenceOf(new ReplicaKey(1, Guid.NewGuid())), TimeSpan.Zero, TimeSpan.FromHours(1));
    }

    private void FailIfBroken()
    {
        if (_isBroken)
        {
            throw new IOException("EIO");
        }
    }

    private string[] Logs() => Directory.GetFiles(_folder, "*.log");

    private LedgerHost<string, string, string, Words.State> Open(
        int node = 0, int level = 1, long minGrowthBytes = 1 << 20, TimeProvider? time = null, bool holds = false, int oldestLevel = 1) =>
        LedgerHost<string, string, string, Words.State>.Open(
            new LedgerOptions { Folder = _folder, NodeId = node, MinGrowthBytes = minGrowthBytes, Raft = new() { RaisesLevel = !holds } },
            new Words(),
            new Words.Codec(level, oldestLevel) { OnWriteImage = FailIfBroken },
            NoPeers.Instance,
            new Clock(time ?? TimeProvider.System),
            NullLogger.Instance,
            (file, bytes, position) =>
            {
                if (_isFull || (_refusesFiles && position == 0))
                {
                    throw new IOException("No space left on device", 28);
                }

                RandomAccess.Write(file, bytes, position);
            });
}
