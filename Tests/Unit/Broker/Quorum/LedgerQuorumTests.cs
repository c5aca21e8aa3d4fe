using System.Buffers;
using System.Collections.Concurrent;
using Consensus;
using Hosting;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Tests.Unit.Quorum;

using Host = LedgerHost<string, string, string, Words.State>;

/// <summary>Several replicas of a ledger in one process.</summary>
public sealed class LedgerQuorumTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    // So long that no node gives up its leader because the machine is busy. A leader that stops hands over at once.
    private static readonly TimeSpan Patient = TimeSpan.FromSeconds(10);
    private readonly string _folder = Path.Combine(Path.GetTempPath(), $"ledger-{Guid.NewGuid():N}");
    private readonly LocalPeers _peers = new();
    private TimeSpan _fetchTimeout = Patient;
    private volatile int _fullNode = -1;

    public void Dispose()
    {
        foreach (var host in _peers.Hosts.Values)
        {
            host.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Three_nodes_go_on_when_the_leader_stops()
    {
        var first = await FormAsync(3);
        Assert.Equal("a is number 0", (await first.ExecuteAsync("a")).Value);
        var follower = _peers.Hosts[1];
        var refused = await follower.ExecuteAsync("b");
        Assert.Equal((LedgerError.NotLeader, 0), (refused.Error, refused.Leader!.Key.Id));

        await Wait.UntilAsync(() => _peers.Hosts.Values.All(h => h.Image.All.SequenceEqual(["a"])));
        _peers.Hosts.TryRemove(0, out _);
        first.Dispose();
        Assert.Equal("b is number 1", await ExecuteAnywhereAsync("b"));
        await Wait.UntilAsync(() => _peers.Hosts.Values.All(h => h.Image.All.SequenceEqual(["a", "b"])));

        // After its restart, the old leader gets what it missed, and is still a voter.
        var again = Open(0, forms: false);
        await Wait.UntilAsync(() => again.Image.All.SequenceEqual(["a", "b"]));
        Assert.Equal(3, again.Status.Voters.Count);
    }

    [Fact]
    public async Task A_node_that_has_lost_an_acknowledged_change_fetches_it_and_votes_again()
    {
        var first = await FormAsync(3);
        await first.ExecuteAsync("a");
        await Wait.UntilAsync(() => _peers.Hosts.Values.All(h => h.Image.All.SequenceEqual(["a"])));
        _peers.Hosts.TryRemove(2, out var damaged);
        damaged!.Dispose();
        var log = Assert.Single(Directory.GetFiles(Path.Combine(_folder, "2"), "*.log"));
        var bytes = await File.ReadAllBytesAsync(log);
        bytes[^1] ^= 1;
        await File.WriteAllBytesAsync(log, bytes);

        var again = Open(2, forms: false);
        await Wait.UntilAsync(() => again.Image.All.SequenceEqual(["a"]) && again.Status.Trouble is null);

        // Without the first node, the other two need each other's votes.
        _peers.Hosts.TryRemove(0, out _);
        first.Dispose();
        Assert.Equal("b is number 1", await ExecuteAnywhereAsync("b"));
    }

    [Fact]
    public async Task The_others_replace_a_leader_that_refuses_connections_before_their_fetch_timeout()
    {
        _fetchTimeout = TimeSpan.FromHours(1);
        using var first = await FormAsync(3);
        _peers.Hosts.TryRemove(0, out _);
        Assert.Equal("a is number 0", await ExecuteAnywhereAsync("a"));
    }

    /// <summary>The new log may stay shorter for long. Until the commands have an answer, their callers do not send them to the new leader.</summary>
    [Fact]
    public async Task Commands_that_a_new_leader_has_dropped_end_although_its_log_is_shorter_than_theirs()
    {
        using var first = await FormAsync(3);
        _peers.Hosts.TryRemove(0, out _);
        await Wait.UntilAsync(() => _peers.Hosts.Values.Any(static host => host.Status.Role == RaftRole.Leader));
        var commands = Enumerable.Range(0, 3).Select(i => first.ExecuteAsync($"w{i}").AsTask()).ToList();

        // The first node follows the new leader as soon as that announces itself.
        var status = _peers.Hosts.Values.Select(static host => host.Status).First(static s => s.Role == RaftRole.Leader);
        await first.AnswerAsync(new RaftMessage.BeginQuorumEpochRequest(status.Leader!, first.Key, status.Epoch), CancellationToken.None);
        Assert.All(await Task.WhenAll(commands), static outcome => Assert.Equal(LedgerError.NotLeader, outcome.Error));
    }

    [Fact]
    public async Task A_node_with_a_full_disk_sends_commands_to_the_leader()
    {
        var first = await FormAsync(3);
        _fullNode = 1;
        Assert.Equal("a is number 0", (await first.ExecuteAsync("a")).Value);
        await Wait.UntilAsync(() => _peers.Hosts[1].Status.Trouble is not null);
        var refused = await _peers.Hosts[1].ExecuteAsync("b");
        Assert.Equal((LedgerError.NotLeader, 0), (refused.Error, refused.Leader?.Key.Id));
    }

    [Fact]
    public async Task A_new_node_gets_a_snapshot()
    {
        var first = Open(0, forms: true, minGrowthBytes: 2000);
        for (var i = 0; i < 1500; i++)
        {
            await first.ExecuteAsync($"w{i}");
        }

        var second = Open(1, forms: false);
        await Wait.UntilAsync(() => second.Image.All.Count == 1500);
        Assert.Equal(first.Image.All, second.Image.All);
    }

    /// <summary>A longer message would take more than a request may take.</summary>
    [Fact]
    public async Task A_node_with_a_slow_connection_gets_a_long_ledger()
    {
        var first = Open(0, forms: true, minGrowthBytes: 2000);
        foreach (var letter in "abc")
        {
            await first.ExecuteAsync(new string(letter, 100_000));
        }

        _peers.MaxBytes = 200_000;
        var second = Open(1, forms: false);
        await Wait.UntilAsync(() => second.Image.All.Count == 3);
        Assert.Equal(first.Image.All, second.Image.All);
    }

    [Fact]
    public async Task New_records_wait_until_all_nodes_can_read_them()
    {
        var first = await FormAsync(3);
        Assert.Equal(LedgerError.None, (await first.ExecuteAsync("old")).Error);

        // Two of three nodes run the new version. A leader raises the level two fetch timeouts after its election, so the new nodes have a short one.
        var brief = TimeSpan.FromSeconds(1);
        foreach (var node in new[] { 0, 1 })
        {
            _peers.Hosts[node].Dispose();
            await Open(node, forms: false, level: 2, fetchTimeout: brief).Ready.WaitAsync(Limit);
        }

        var refused = await OutcomeAsync("NEW");
        Assert.Equal(LedgerError.Refused, refused.Error);
        Assert.Contains("upgrade all nodes first", refused.Message, StringComparison.Ordinal);

        _peers.Hosts[2].Dispose();
        await Open(2, forms: false, level: 2, fetchTimeout: brief).Ready.WaitAsync(Limit);
        await Wait.UntilAsync(() => _peers.Hosts.Values.All(h => h.Status.Level == 2));
        Assert.Equal("NEW is number 1", await ExecuteAnywhereAsync("NEW"));
    }

    [Fact]
    public async Task After_all_nodes_have_stopped_a_majority_raises_an_old_level_and_refuses_the_old_node()
    {
        await (await FormAsync(3)).ExecuteAsync("old");
        _peers.Hosts.Values.ToList().ForEach(static host => host.Dispose());
        _peers.Hosts.Clear();
        var brief = TimeSpan.FromSeconds(1);
        Host[] upgraded = [.. Enumerable.Range(0, 2).Select(node => Open(node, forms: false, level: 3, fetchTimeout: brief, oldest: 2))];
        await Wait.UntilAsync(() => upgraded.All(static host => host.Status is { Level: 2, Trouble: null }));
        Assert.Equal("NEW is number 1", await ExecuteAnywhereAsync("NEW"));

        var old = Open(2, forms: false);
        await Wait.UntilAsync(() => old.Status.Trouble?.Contains("start a newer version", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task A_new_node_refuses_a_leader_that_writes_at_an_old_level_and_names_the_upgrade_step()
    {
        await (await FormAsync(1)).ExecuteAsync("old");
        var joining = Open(1, forms: false, level: 2, oldest: 2);
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => joining.Ready.WaitAsync(Limit));
        Assert.Contains("stop all processes", refusal.Message, StringComparison.Ordinal);
    }

    private async Task<Host> FormAsync(int nodes)
    {
        using var limit = new CancellationTokenSource(Limit);
        var first = Open(0, forms: true);
        for (var node = 1; node < nodes; node++)
        {
            var joining = Open(node, forms: false);
            await joining.Ready.WaitAsync(Limit);
            string? refusal;
            do
            {
                limit.Token.ThrowIfCancellationRequested();
                refusal = await first.AddVoterAsync(new Voter(joining.Key));
            }
            while (refusal?.EndsWith("try again", StringComparison.Ordinal) == true);
            Assert.Null(refusal);
        }

        return first;
    }

    private async Task<string> ExecuteAnywhereAsync(string command) => (await OutcomeAsync(command)).Value;

    /// <summary>Sends the command to each node in turn until one of them is the leader.</summary>
    private async Task<LedgerOutcome<string>> OutcomeAsync(string command)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (true)
        {
            foreach (var host in _peers.Hosts.Values)
            {
                var outcome = await host.ExecuteAsync(command, limit.Token);
                if (outcome.Error != LedgerError.NotLeader)
                {
                    return outcome;
                }
            }

            await Task.Delay(10, limit.Token);
        }
    }

    private Host Open(int node, bool forms, int level = 1, long minGrowthBytes = 1 << 20, TimeSpan? fetchTimeout = null, int oldest = 1)
    {
        var options = new LedgerOptions
        {
            Folder = Path.Combine(_folder, $"{node}"),
            NodeId = node,
            Forms = forms,
            MinGrowthBytes = minGrowthBytes,
            Raft = new RaftSettings { FetchTimeout = fetchTimeout ?? _fetchTimeout, MaxFetchWait = TimeSpan.FromMilliseconds(100), Contacts = [(0, ""), (1, ""), (2, "")] },
        };
        var host = Host.Open(options, new Words(), new Words.Codec(level, oldest), _peers, Clock.System, NullLogger.Instance, (file, bytes, position) =>
        {
            if (node == _fullNode)
            {
                throw new IOException("No space left on device");
            }

            RandomAccess.Write(file, bytes, position);
        });
        _peers.Hosts[node] = host;
        return host;
    }

    private sealed class LocalPeers : ILedgerPeers
    {
        public ConcurrentDictionary<int, Host> Hosts { get; } = new();

        /// <summary>Longer responses do not arrive in time.</summary>
        public int MaxBytes { get; set; } = int.MaxValue;

        public async Task<RaftMessage?> AskAsync(int node, string endpoint, RaftMessage request, CancellationToken cancel)
        {
            if (!Hosts.TryGetValue(node, out var host))
            {
                return null;
            }

            var response = await host.AnswerAsync(request, cancel);
            var bytes = new ArrayBufferWriter<byte>();
            RaftMessageCodec.Write(bytes, response);
            return bytes.WrittenCount <= MaxBytes ? response : throw new TimeoutException();
        }
    }
}
