using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Region eu has three machines that run all roles, and us has one. Applications in each region write to a topic whose home is the other one. The active machine of eu is
/// killed. With EACH_MACHINE=1, each machine is killed in turn and started again, and then the active one is frozen. The test prints how soon everything works again, for
/// docs/internals/tests.md.
/// </summary>
public sealed class StandbyTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Partitions = 3;
    private const string AllRoles = $"broker gateway {RegionPlan.Services}";
    private static readonly bool IsEachMachine = TestSettings.Number("EACH_MACHINE", 0) == 1;
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };

    // A request that was passed on to a frozen machine gets no answer, so the test asks again, as a client does.
    private static readonly TimeSpan AttemptLimit = TimeSpan.FromSeconds(4);
    private readonly TestFederation _federation = new(new RegionPlan("eu", AllRoles, AllRoles, AllRoles), RegionPlan.Single("us"));
    private int _names;

    private Machine Us => _federation["us"][1];

    private IReadOnlyList<Machine> Eu => _federation["eu"].Machines;

    [Fact]
    public async Task A_region_continues_without_any_one_of_its_machines()
    {
        await StartAsync();
        await using var toEu = new CheckedLoad(_federation.Gateway("us"), "of-eu", Partitions, perSecond: 100);
        await using var toUs = new CheckedLoad(_federation.Gateway("eu"), "of-us", Partitions, perSecond: 100);
        await Task.WhenAll(toEu.GroupCommitsAsync(Output), toUs.GroupCommitsAsync(Output));
        if (IsEachMachine)
        {
            await LoseEachMachineAsync(toEu, toUs);
        }
        else
        {
            await KillAsync(await ActiveAsync(), toEu, toUs);
        }

        var moves = await Http.GetFromJsonAsync($"{Us.Url}/v1/moves", MoveJson.Default.MoveList);
        Assert.DoesNotContain(moves!.Moves, static move => move.From != move.To);
        await toEu.CheckAsync([_federation.Gateway("eu"), _federation.Gateway("us")]);
        await toUs.CheckAsync([_federation.Gateway("us"), _federation.Gateway("eu")]);
    }

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    /// <summary>The answer's body; null if the request has failed.</summary>
    private static async Task<string?> TryAsync(string url, object? body = null)
    {
        try
        {
            using var late = new CancellationTokenSource(AttemptLimit);
            using var answer = await (body is null ? Http.GetAsync(url, late.Token) : Http.PostAsJsonAsync(url, body, late.Token));
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    private string Output() => _federation.Output;

    /// <summary>Two machines of eu vote, with us. The third one is a standby without a vote.</summary>
    private async Task StartAsync()
    {
        Machine[] voters = [Eu[0], Eu[1], Us];
        foreach (var machine in _federation.Machines)
        {
            machine.Settings["control-nodes"] = new JsonObject(voters.Select(static voter => KeyValuePair.Create(voter.Name, (JsonNode?)voter.Address(ListenerKind.Peers))));
        }

        Eu[2].Settings["control.standby"] = true;
        await _federation.StartAsync();
        await Wait.UntilAsync(
            async () => (await Http.GetFromJsonAsync($"{Us.Url}/v1/control", QuorumJson.Default.QuorumResource))!.Nodes.Count(static node => node.Role != "observer") == voters.Length,
            Output);
        foreach (var (home, mirror) in new[] { ("eu", "us"), ("us", "eu") })
        {
            await _federation.FedAsync(home, "topic", "create", $"of-{home}", "--partitions", $"{Partitions}", "--home", home, "--mirror", mirror, "--failover", "auto");
        }
    }

    private async Task LoseEachMachineAsync(CheckedLoad toEu, CheckedLoad toUs)
    {
        for (var left = Eu.ToList(); left.Count > 0;)
        {
            var active = await ActiveAsync();
            var lost = left.Contains(active) ? active : left[0];
            left.Remove(lost);
            await KillAsync(lost, toEu, toUs);
            var since = Stopwatch.GetTimestamp();
            await lost.StartAsync();
            output.WriteLine($"{lost.Name} is ready {Stopwatch.GetElapsedTime(since).TotalSeconds:F1} s after its start");
        }

        var frozen = await ActiveAsync();
        frozen.Freeze();
        await UntilEverythingWorksAsync($"{frozen.Name} (active) frozen", frozen, toEu, toUs);
        frozen.Thaw();
        await UntilEverythingWorksAsync($"{frozen.Name} continues", Eu.First(machine => machine != frozen), toEu, toUs);
    }

    private async Task KillAsync(Machine lost, CheckedLoad toEu, CheckedLoad toUs)
    {
        var role = lost == await ActiveAsync() ? "active" : "standby";
        await lost.KillAsync();
        await UntilEverythingWorksAsync($"{lost.Name} ({role}) killed", lost, toEu, toUs);
    }

    private async Task<Machine> ActiveAsync()
    {
        var nodes = await Http.GetFromJsonAsync($"{Us.Url}/v1/nodes", ControlJson.Default.NodeList);
        var active = Assert.Single(nodes!.Nodes, static node => node.Region == "eu" && node.Active!.Contains("control"));
        return Eu.Single(machine => machine.Name == active.Name);
    }

    /// <param name="lost">The machine of eu that the test's HTTP requests avoid.</param>
    private async Task UntilEverythingWorksAsync(string fault, Machine lost, CheckedLoad toEu, CheckedLoad toUs)
    {
        var since = Stopwatch.GetTimestamp();
        var eu = Eu.First(machine => machine != lost);
        var partitions = Enumerable.Range(0, Partitions).ToList();
        async Task<string> TimeAsync(string what, Task work)
        {
            await work;
            return $"{what} {Stopwatch.GetElapsedTime(since).TotalSeconds:F1} s";
        }

        var writes = Task.WhenAll(toEu.LongestGapAsync(partitions, since, Output), toUs.LongestGapAsync(partitions, since, Output));
        var times = await Task.WhenAll(
            TimeAsync("forwarded writes", writes),
            TimeAsync("mirrors", Task.WhenAll(MirrorsAsync("us", eu, toEu), MirrorsAsync("eu", eu, toUs))),
            TimeAsync("schemas", Task.WhenAll(RegisterAsync(eu, Us), RegisterAsync(Us, eu))),
            TimeAsync("control API", CreateTopicAsync(eu)));
        output.WriteLine($"{fault}: {string.Join(", ", times)}; longest time without an acknowledgement {(await writes).Max().TotalSeconds:F1} s");
    }

    /// <summary>Waits until a region's mirror has more records than were acknowledged at the fault, and so some that were written after it.</summary>
    private Task MirrorsAsync(string region, Machine through, CheckedLoad load)
    {
        var (topic, needed) = (region == "eu" ? "of-us" : "of-eu", load.Acknowledged + 100);
        return Wait.UntilAsync(
            async () => await TryAsync($"{through.Url}/v1/mirrors?topic={topic}") is { } text
                && JsonSerializer.Deserialize(text, ControlJson.Default.MirrorList)!.Mirrors.Sum(static mirror => mirror.CopyLogEnd) > needed,
            () => $"the mirror of {topic} does not follow:\n{Output()}");
    }

    /// <summary>Registers a schema in one region, and waits until the other one has it.</summary>
    private async Task RegisterAsync(Machine at, Machine other)
    {
        var subject = $"registry/subjects/s{Interlocked.Increment(ref _names)}/versions";
        await Wait.UntilAsync(async () => await TryAsync($"{at.Url}/{subject}", new { schema = "\"string\"" }) is not null, () => $"{at.Name} registers no schema:\n{Output()}");
        await Wait.UntilAsync(async () => await TryAsync($"{other.Url}/{subject}") is not null, () => $"{other.Name} lacks a schema:\n{Output()}");
    }

    /// <summary>This needs the ledger, and the reconcilers of eu.</summary>
    private Task CreateTopicAsync(Machine at)
    {
        var name = $"t{Interlocked.Increment(ref _names)}";
        return Wait.UntilAsync(
            async () =>
            {
                await TryAsync($"{at.Url}/v1/topics", new { name, partitions = 1, home = "eu", mirrors = (string[])["us"] });
                return await TryAsync($"{at.Url}/v1/topics/{name}") is { } text && JsonNode.Parse(text)!["state"]!.GetValue<string>() == "ready";
            },
            () => $"{at.Name} creates no topic:\n{Output()}");
    }
}
