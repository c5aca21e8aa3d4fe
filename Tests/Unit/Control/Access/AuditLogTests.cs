using System.Net;
using CsCheck;
using Federation.Control.Audit;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Hosting;
using Kernel;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Access;

/// <summary>The files of the audit log, and reading them from other control nodes.</summary>
public sealed class AuditLogTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("audit-").FullName;
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Pages_have_each_entry_once_after_a_restart_although_the_clock_stood_still()
    {
        var log = Open();
        Enumerable.Range(0, 7).ToList().ForEach(n => log.Append([Entry(n)], isOfFederation: n % 3 == 0));
        var (paths, query) = (new List<string>(), new AuditQuery(3));
        while (Open().Read(query, CancellationToken.None) is [.., var last] page)
        {
            paths.AddRange(page.Select(static entry => entry.Path));
            query = query with { Before = last.Time };
        }

        Assert.Equal(["/6", "/5", "/4", "/3", "/2", "/1", "/0"], paths);
        Assert.Equal(["/4", "/2", "/0"], log.Read(new(9) { Tenants = ["acme"], Before = _time.GetUtcNow().AddTicks(5) }, CancellationToken.None).Select(static entry => entry.Path));
        Assert.Empty(log.Read(new(9) { Operator = "bob" }, CancellationToken.None));
        Assert.Empty(log.Read(new(9) { Since = _time.GetUtcNow().AddSeconds(1) }, CancellationToken.None));
    }

    [Fact]
    public void The_oldest_file_makes_room_and_long_texts_are_cut()
    {
        var files = new AuditFiles(_folder, maxFiles: 3, maxFileBytes: 1);
        Enumerable.Range(0, 5).ToList().ForEach(n => files.Append([Entry(n)]));
        Assert.Equal(["/4", "/3", "/2"], files.Read(new(9), CancellationToken.None).Select(static entry => entry.Path));

        Open().Append([Entry(0) with { Details = string.Concat(Enumerable.Repeat("😀", 1000)) }], isOfFederation: true);
        var details = Assert.Single(Open().Read(new(9), CancellationToken.None)).Details;
        Assert.True(details.Length <= Limits.MaxAuditTextChars && details.EndsWith("😀…", StringComparison.Ordinal), details);
    }

    [Fact]
    public void Damage_costs_only_its_own_line()
    {
        var (files, line) = (new AuditFiles(_folder, 3, Limits.MaxAuditFileBytes), AuditFiles.Write(Entry(9)));
        files.Append([Entry(0)]);
        File.AppendAllBytes(Assert.Single(Directory.GetFiles(_folder)), [.. "null\n{}\n"u8, .. line.AsSpan(0, 30)]);
        files.Append([Entry(1)]);
        Assert.Equal(["/1", "/0"], files.Read(new(9), CancellationToken.None).Select(static entry => entry.Path));

        Assert.Equal(Entry(9), AuditFiles.Parse([0xEF, 0xBB, 0xBF, .. line, (byte)'\r']));
        Gen.Select(Gen.Int[0, line.Length - 1], Gen.Byte.Array[0, 4]).Sample(
            (at, bytes) => AuditFiles.Parse([.. line.AsSpan(0, at), .. bytes, .. line.AsSpan(at + 1)]) is null or { Path: not null, Operator: not null });
    }

    [Fact]
    public void Entries_wait_in_memory_until_the_disk_takes_them()
    {
        var (log, blocker) = (Open(), Path.Combine(_folder, "audit_log"));
        File.WriteAllText(blocker, "not a folder");
        log.Append([Entry(0)], isOfFederation: true);
        log.Append([Entry(1)], isOfFederation: false);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(["/1", "/0"], log.Read(new(9), CancellationToken.None).Select(static entry => entry.Path));
        Assert.NotNull(log.Problem);

        File.Delete(blocker);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(["/1", "/0"], Open().Read(new(9), CancellationToken.None).Select(static entry => entry.Path));
        Assert.Null(log.Problem);
    }

    [Fact]
    public async Task Entries_that_memory_cannot_hold_leave_a_gap_that_every_query_reports()
    {
        var (log, blocker) = (Open(), Path.Combine(_folder, "audit_log"));
        File.WriteAllText(blocker, "not a folder");
        log.Append(Enumerable.Range(0, AuditLog.MaxWaiting + 3).Select(Entry), isOfFederation: true);
        File.Delete(blocker);
        log.Dispose();

        await using var api = await Cli.ControlApi.StartAsync(audit: Open());
        var run = await api.FedAsync($"audit --tenant acme --search /{AuditLog.MaxWaiting}");
        Assert.Equal(8, run.Code);
        Assert.Contains("entries of eu are lost, because a disk refused them: 3 from 2000-01-01 00:00:00Z to", run.Errors, StringComparison.Ordinal);
        Assert.Equal($"/{AuditLog.MaxWaiting - 1}", Open().Read(new(2), CancellationToken.None)[1].Path);
    }

    [Fact]
    public async Task An_entry_of_apply_says_what_has_changed_and_is_found_by_its_age()
    {
        await using var api = await Cli.ControlApi.StartAsync(audit: new(_folder, Clock.System, NullLogger.Instance));
        using Bridge.Caller root = new($"{api.Url}", $"{api.Url}");
        await root.ControlAsync("/v1/apply", new { tenants = new[] { new { name = "acme", quotas = new { produce = "1MB/s" } } } });
        Assert.StartsWith("changes=\"add quota produce", (await root.GetAsync("/v1/audit?tenant=acme&since=1h")).Each("entries", "details"), StringComparison.Ordinal);
        Assert.Equal("", (await root.GetAsync("/v1/audit?before=1h")).Each("entries", "details"));
        (await root.GetAsync("/v1/audit?before=x")).IsRefused(400, "`before` is a time");
        Assert.Equal(2, (await api.FedAsync("audit --since 5")).Code);
    }

    [Fact]
    public async Task Other_control_nodes_are_read_and_those_without_an_answer_are_named()
    {
        var (ledger, log) = (new MemoryLedger(Clock.System), Open());
        log.Append([Entry(0), Entry(1), Entry(2)], isOfFederation: true);
        var options = new PeerOptions { Ledger = ledger, Region = static () => null, Secret = default, Logger = NullLogger.Instance };
        await using var standby = await PeerServer.StartAsync(new(IPAddress.Loopback, 0), options with { Audit = log }, null, CancellationToken.None);
        await using var failing = await PeerServer.StartAsync(new(IPAddress.Loopback, 0), options, null, CancellationToken.None);
        ledger.Execute(new FederationCommand.JoinRegion(new("eu")));
        foreach (var (node, server) in ((string, PeerServer)[])[("failing", failing), ("own", standby), ("standby", standby)])
        {
            ledger.Execute(new FederationCommand.AnnounceNode("eu", node, new Dictionary<string, string> { ["peers"] = $"{server.Url}" }));
        }

        // The calls have a time limit, which a busy machine must not reach.
        using var peers = new AuditPeers(ledger, "eu/own", null, new(new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(1))));
        var answers = await peers.ReadAsync(new(9) { Tenants = ["acme"] }, CancellationToken.None);
        Assert.Equal(["/2", "/0"], answers.SelectMany(static answer => answer.Entries).Select(static entry => entry.Path));
        Assert.StartsWith("the entries of process failing in eu are missing: ", Assert.Single(answers.SelectMany(static answer => answer.Troubles)), StringComparison.Ordinal);
    }

    private static AuditEntry Entry(int n) => new(default, "eu", "alice", n % 2 == 0 ? "acme" : "globex", "POST", $"/{n}", "name=\"acme\"", 200);

    private AuditLog Open() => new(_folder, new Clock(_time), NullLogger.Instance);
}
