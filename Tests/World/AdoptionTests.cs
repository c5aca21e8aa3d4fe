using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;
using static Tests.World.Harness.CompanyData;

namespace Tests.World;

/// <summary>
/// A company's cluster is imported, mirrored, failed over, failed back, moved to Federation's brokers, moved back and left. A producer in
/// the other region writes all the time, and the applications of <see cref="MigrationLoad"/> run during the tenant's moves. A run takes
/// minutes, so it continues after a wrong result, and reports them all.
/// </summary>
public sealed class AdoptionTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const long FirstTimeMs = 1_700_000_000_000;
    private const string Mirrored = "orders,timed,tiered,transactional,compacted,connect-offsets";
    private static readonly HttpClient Http = new();

    // The first region has the control ledger.
    private readonly TestFederation _federation = TestFederation.OfSingleMachines("us", "eu");
    private readonly CompanyKafka _kafka = new();
    private readonly MigrationLoad _load = new();
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly List<string> _wrong = [];
    private readonly List<long> _timed = [];
    private readonly ConcurrentQueue<(long Offset, string Key)> _orders = new();
    private readonly PeriodicTimer _orderTimer = new(TimeSpan.FromMilliseconds(100));
    private Task _ordering = Task.CompletedTask;
    private int _ordersAtRisk;
    private List<string> _expected = [];

    private IAdminClient Direct => field ??= Admin(_kafka.Admin);

    private TestTenant Tenant => field ??= _load.TenantOf(_federation, "admin");

    [Fact(Explicit = true)]
    public async Task A_cluster_that_was_in_use_for_years_is_right_after_the_whole_journey()
    {
        try
        {
            await Task.WhenAll(_kafka.StartAsync(), _federation.StartAsync(), _load.CompileAsync());
            await Task.WhenAll(FillAsync(_kafka, Direct), _load.FillAsync(_kafka.Admin));
            await _load.ReadDuringAsync(_kafka.Admin, ImportAsync);
            await MirrorAsync();
            await FailOverAndBackAsync();
            await MoveAwayAsync();
            await MoveBackAsync();
            await LeaveAsync();
            Assert.True(_wrong.Count == 0, string.Join('\n', _wrong));
        }
        catch
        {
            output.WriteLine(_federation.Output);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _orderTimer.Dispose();
        await _load.DisposeAsync();
        await _federation.DisposeAsync();
        await _kafka.DisposeAsync();
        Direct.Dispose();
    }

    private async Task ImportAsync()
    {
        await FedAsync($"cluster add old --region eu --bootstrap {_kafka.Bootstrap} --command-config {_kafka.FederationProperties}");
        var import = $"tenant import legacy --region eu --cluster old --credentials {_load.Credentials} --super-user User:admin "
            + "--allow-everyone-if-no-acl-found --exclude tool-*";
        await RefusedAsync(
            $"{import} --dry-run", "on topic salaries", "__consumer_offsets", "before Kafka 0.11", "group counter",
            "too many offsets in a row", "  topic connect-offsets");
        await RefusedAsync(import, "on topic salaries");
        await Direct.CreateAclsAsync([Allow("federation", "salaries")]);
        await Wait.UntilAsync(
            async () => (_expected = await DescribeAsync(Direct)).Exists(static line => Has(line, "User:federation")), () => "no ACL");
        await FedAsync($"{import} --exclude ancient");
        await CheckClusterAsync("after the import");
    }

    private async Task MirrorAsync()
    {
        await CommitAsync(_kafka.Admin, "idle", "orders", 1);
        const string Adopt = $"topic create {Mirrored} --tenant legacy --adopt --mirror us";
        await UntilAsync("the topics are mirrored", async () => (await TryAsync(Adopt)).ExitCode == 0);
        _ordering = Task.Run(OrderAsync);
        await UntilAsync("the mirror has the commit", async () => await CommittedAsync(Tenant.Client("us"), "idle", "orders") == 1);

        using var stray = Producer(_kafka.Admin);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        await stray.ProduceAsync("tiered", new() { Key = "stray" });
        var move = RefusedAsync("topic move tiered --tenant legacy --to us", "directly");
        while (!move.IsCompleted && await timer.WaitForNextTickAsync())
        {
            await stray.ProduceAsync("tiered", new() { Key = "stray" });
        }

        await move;
        await CheckSchemasAsync();
    }

    private async Task FailOverAndBackAsync()
    {
        await UntilAsync("the mirror follows", () => Task.Run(() => Read(Tenant.Client("us"), "tiered").SequenceEqual(Stored("tiered"))));
        await _federation["eu"].KillAsync();
        _ordersAtRisk = _orders.Count + 1;
        await FedAsync("failover --no-clients --region eu --to us --accept-loss --accept-duplicates");
        await OrdersContinueAsync();
        await WriteTimedAsync("us");
        await CommitAsync(Tenant.Client("us"), "reports", "timed", _timed[1]);

        await _federation["eu"].StartAsync();
        MoveList moves = null!;
        await UntilAsync("eu has compared its logs", async () =>
        {
            moves = (await Http.GetFromJsonAsync($"{_federation.Url("us")}/v1/moves?evidence=true", MoveJson.Default.MoveList))!;
            return Array.TrueForAll(moves.Moves, static move => move is { State: "done", Loss: not "possible" });
        });
        foreach (var fork in moves.Forks ?? [])
        {
            // The kill has come between a write and its copy. Only a new topic on Kafka can follow the new home.
            Assert.Equal("orders", fork.Topic);
            await FedAsync($"moves reconcile {fork.Fork}");
            await FedAsync($"moves discard {fork.Fork} --yes");
        }

        await RefusedAsync("mirror remove connect-offsets --tenant legacy --region eu --yes", $"offset {AfterGap}", "--no-way-back");
        await UntilAsync("eu follows", async () => (await TryAsync("mirror verify --tenant legacy")).ExitCode == 0);
        await FedAsync("region drain --no-clients us --to eu --accept-wait");
        await OrdersContinueAsync();

        // A home whose brokers have another default keeps the former one as the topic's own setting.
        var present = await DescribeAsync(Direct);
        _expected.AddRange(present.Intersect(Mirrored.Split(',').Select(static topic => $"{topic} retention.ms=-1")));
        if (moves.Forks is [_, ..])
        {
            static bool IsId(string line) => line.StartsWith("orders id ", StringComparison.Ordinal);
            _expected[_expected.FindIndex(IsId)] = present.Find(IsId)!;
        }

        CheckTimes("after the failback");
        await CheckClusterAsync("after the failback");
    }

    private async Task MoveAwayAsync()
    {
        await RefusedAsync("tenant move legacy --to-cluster eu --dry-run", "streams groups");
        await UntilAsync("the streams group is deleted", () => Direct.DeleteGroupsAsync(["counter"])
            .ContinueWith(static deletion => deletion.Exception is null, TaskScheduler.Default));
        await _load.StartAsync(Tenant);
        await _load.MoveAsync(_federation, "eu");
        await OrdersContinueAsync();
        await RefusedAsync("tenant delete legacy --yes", "lacks its records");
        await RefusedAsync("tenant clean-up legacy --cluster old", $"offset {AfterGap}", "--no-way-back");
        await RefusedAsync("tenant move legacy --to-cluster old --replace", $"offset {AfterGap}", "without --replace");

        using var admin = Admin(Tenant.Client("eu"));
        Check("an unknown topic", [ErrorCode.UnknownTopicOrPart], [admin.GetMetadata("typo", Wait.Limit).Topics[0].Error.Code]);
        await admin.CreateTopicsAsync([new() { Name = "new" }]);
        await WriteAsync(Tenant.Client("eu"), "connect-offsets", ("third", "position"));
        CheckTimes("on Federation's brokers");
        await WriteTimedAsync("eu");
    }

    private async Task MoveBackAsync()
    {
        // The open transaction keeps the first attempt from switching.
        using (var open = Producer(Tenant.Client("eu"), "open"))
        {
            open.InitTransactions(Wait.Limit);
            open.BeginTransaction();
            await open.ProduceAsync("timed", new() { Key = "aborted", Timestamp = TimeOf(0) });
            await FedAsync("tenant move legacy --to-cluster old --max-pause 1ms --no-wait");
            await UntilAsync("the old topics are continued", () => Task.Run(() => Stored("timed").Count == _timed.Count));
            await FedAsync("tenant move legacy --cancel");
            open.AbortTransaction(Wait.Limit);
        }

        await CheckClusterAsync("after the cancelled move back");
        using var admin = Admin(Tenant.Client("eu"));
        await admin.DeleteTopicsAsync(["dropped"]);
        await RefusedAsync("tenant move legacy --to-cluster old", "dropped (the tenant no longer has it)");
        await _load.MoveAsync(_federation, "old", "--replace-outdated");
        await OrdersContinueAsync();
        _expected.RemoveAll(static line => line.StartsWith("dropped ", StringComparison.Ordinal));
        Check("the new topic", [4], [Direct.GetMetadata("new", Wait.Limit).Topics[0].Partitions.Count]);
        await admin.DeleteTopicsAsync(["new"]);
        CheckTimes("after the move back");
        await CheckSchemasAsync();
    }

    private async Task LeaveAsync()
    {
        _orderTimer.Dispose();
        await Task.WhenAll(_ordering, _load.StopAsync());
        await _load.AssertStoredAsync(_kafka.Admin);
        await FedAsync("mirror verify --tenant legacy");
        Task<long[]> CommitsAsync(Func<ClientConfig> client) => Task.WhenAll(
            from name in MigrationLoad.Groups from topic in MigrationLoad.Topics[..2] select CommittedAsync(client(), name, topic));

        var commits = await CommitsAsync(() => Tenant.Client("eu"));
        Assert.All(commits, static offset => Assert.True(offset > 0));
        Check("the warning of searches by time", [true], [Has(await FedAsync("tenant delete legacy --yes"), "too early an offset")]);
        Check("the advice to stop the brokers", [false], [Has(await FedAsync("cluster remove old"), "can be stopped")]);

        await CheckClusterAsync("after leaving");
        Check("the groups' offsets", commits, await CommitsAsync(() => _kafka.Admin));
        Check("idle groups", [(1, ""), (_timed[1], "")], [await StoredCommitAsync("idle"), await StoredCommitAsync("reports")]);
        Check("connect-offsets", [(0, "first"), (AfterGap, "second"), (AfterGap + 1, "third")], Stored("connect-offsets"));
        Check("timed", _timed, Stored("timed").Select(static record => record.Offset));
        Check("tiered", Enumerable.Range(0, 5).Select(static i => ((long)i, $"{i}")), Stored("tiered").Take(5));
        Check("untouched topics", [1, 1, 1, 2], ((string[])["ancient", "salaries", "tool-state", "_schemas"]).Select(t => Stored(t).Count));

        // The records of a fork have got new offsets.
        var orders = Stored("orders");
        Check("lost orders", [], _orders.ExceptBy(orders.Select(static order => order.Key), static order => order.Key));
        Check("orders at other offsets", [], _orders.Skip(_ordersAtRisk).Except(orders));
        Check("errors from probes", [], _kafka.Output.Split('\n').Where(static line => Has(line, "InvalidRequestException")));
    }

    private async Task OrderAsync()
    {
        using var producer = Producer(Tenant.Client("us"));
        while (await _orderTimer.WaitForNextTickAsync())
        {
            var written = await producer.ProduceAsync("orders", new() { Key = $"{_orders.Count}" });
            _orders.Enqueue((written.Offset.Value, written.Key));
        }
    }

    private async Task OrdersContinueAsync()
    {
        var goal = _orders.Count + 5;
        await UntilAsync("the orders continue", () => Task.FromResult(_orders.Count >= goal || _ordering.IsCompleted));
        Assert.Null(_ordering.Exception);
    }

    private static Timestamp TimeOf(int record) => new(FirstTimeMs + (1_000 * record), TimestampType.CreateTime);

    /// <summary>Each transaction leaves a gap in a copy on Kafka.</summary>
    private async Task WriteTimedAsync(string region)
    {
        using var producer = Producer(Tenant.Client(region), $"timed-{region}");
        producer.InitTransactions(Wait.Limit);
        for (var i = 0; i < 4; i++)
        {
            producer.BeginTransaction();
            _timed.Add((await producer.ProduceAsync("timed", new() { Timestamp = TimeOf(_timed.Count) })).Offset.Value);
            producer.CommitTransaction(Wait.Limit);
        }
    }

    private void CheckTimes(string when)
    {
        using var consumer = Consumer(Tenant.Client("eu"));
        var found = _timed.Select((_, i) => consumer.OffsetsForTimes([new("timed", 0, TimeOf(i))], Wait.Limit)[0].Offset.Value);
        Check($"searches by time {when}", _timed, found);
    }

    private async Task CheckSchemasAsync()
    {
        async Task<JsonNode> AskAsync(string path, object? body = null)
        {
            var (user, text) = (Encoding.UTF8.GetBytes($"{Tenant.Credential.Username}:{Tenant.Credential.Password}"), "");
            await UntilAsync("the registry answers", async () =>
            {
                var method = body is null ? HttpMethod.Get : HttpMethod.Post;
                using var request = new HttpRequestMessage(method, $"{_federation.Url("eu")}/registry/{path}");
                request.Content = body is null ? null : JsonContent.Create(body);
                request.Headers.Authorization = new("Basic", Convert.ToBase64String(user));
                using var answer = await Http.SendAsync(request);
                text = await answer.Content.ReadAsStringAsync();
                return (int)answer.StatusCode < 500;
            });
            return JsonNode.Parse(text)!;
        }

        var registered = await AskAsync("subjects/customer/versions", new { schema = RecordWith("customer") });
        Check($"the new schema {registered}", [true], [(int?)registered["id"] > 41]);
        Check("schema 1", [RecordWith("item")], [$"{(await AskAsync("schemas/ids/1"))["schema"]}"]);
    }

    /// <summary>Only the log of the tenant's registry may be new.</summary>
    private async Task CheckClusterAsync(string when)
    {
        var present = await DescribeAsync(Direct);
        Check($"missing {when}", [], _expected.Except(present));
        Check($"new {when}", [], present.Except(_expected).Where(static line => !Has(line, "legacy._schemas ")));
    }

    private List<(long Offset, string Key)> Stored(string topic) => Read(_kafka.Admin, topic);

    private static async Task CommitAsync(ClientConfig client, string group, string topic, long offset)
    {
        using var admin = Admin(client);
        await admin.AlterConsumerGroupOffsetsAsync([new(group, [new(topic, 0, offset)])]);
    }

    private static async Task<long> CommittedAsync(ClientConfig client, string group, string topic)
    {
        using var admin = Admin(client);
        return (await admin.ListConsumerGroupOffsetsAsync([new(group, [new(topic, 0)])]))[0].Partitions[0].Offset.Value;
    }

    /// <summary>librdkafka's .NET client does not show the metadata.</summary>
    private async Task<(long, string?)> StoredCommitAsync(string group)
    {
        await using var kafka = new ClusterClient(new([new("127.0.0.1", System.Net.IPEndPoint.Parse(_kafka.Internal).Port)]), "tests");
        var coordinator = (await kafka.FindCoordinatorAsync(group, CancellationToken.None))!;
        var answer = await Ask.OnceAsync<OffsetFetchRequest, OffsetFetchResponse>(
            coordinator.Host, coordinator.Port, new() { GroupId = group, Topics = null }, 7);
        return answer?.Topics is [{ Partitions: [var only] }] ? (only.CommittedOffset, only.Metadata) : (-1, null);
    }

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.Ordinal);

    private void Check<T>(string what, IEnumerable<T> expected, IEnumerable<T> actual)
    {
        if (actual.ToList() is var found && !found.SequenceEqual(expected))
        {
            _wrong.Add($"WRONG: {what}: [{string.Join(", ", found)}] instead of [{string.Join(", ", expected)}]");
            output.WriteLine(_wrong[^1]);
        }
    }

    private static Task UntilAsync(string what, Func<Task<bool>> holds) => Wait.UntilAsync(holds, () => $"not so: {what}");

    private async Task<Run.Ended> TryAsync(string command)
    {
        string[] arguments = [Run.Fed, .. command.Split(' '), "--url", _federation.Url("us")];
        var ended = await Run.AsyncToEnd("dotnet", arguments, Wait.Limit, null, null);
        output.WriteLine($"{_watch.Elapsed.TotalSeconds:0} s: fed {command}: {ended.ExitCode}\n{ended.Output}{ended.Errors}");
        return ended;
    }

    private async Task<string> FedAsync(string command)
    {
        var ended = await TryAsync(command);
        Assert.True(ended.ExitCode == 0, $"fed {command}: {ended}");
        return ended.Output + ended.Errors;
    }

    private async Task RefusedAsync(string command, params string[] reasons)
    {
        var ended = await TryAsync(command);
        Assert.True(ended.ExitCode != 0, $"fed {command} is not refused");
        Check($"the reasons of fed {command}", reasons, reasons.Where(reason => Has(ended.Output + ended.Errors, reason)));
    }
}
