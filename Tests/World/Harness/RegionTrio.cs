using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using Protocol.Contracts.Control;
using Xunit;
using Xunit.Sdk;

namespace Tests.World.Harness;

/// <summary>
/// Three regions with a control quorum. Each can be killed, cut off from the others, and started again with its data. Dispose ends them and removes their data.
/// </summary>
internal abstract class RegionTrio : IAsyncDisposable
{
    /// <summary>The operator's token.</summary>
    protected const string Token = "of-the-test";
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60), DefaultRequestHeaders = { Authorization = new("Bearer", Token) } };

    public static IReadOnlyList<string> Names { get; } = ["eu-west", "us-east", "ap-south"];

    /// <summary>How many control nodes vote when all run.</summary>
    protected virtual int Voters => Names.Count;

    /// <summary>Where a region's Kafka clients connect.</summary>
    public abstract string Gateway(string region);

    /// <summary>A region's HTTP address.</summary>
    public abstract string Url(string region);

    /// <summary>kill -9 of all of a region's processes.</summary>
    public abstract Task KillAsync(string region);

    /// <summary>Starts a region that was killed or stopped. Returns when it is ready.</summary>
    public abstract Task StartAsync(string region);

    /// <summary>Cuts a region off from the other regions, so that no records pass in either direction. Its clients still reach it.</summary>
    public abstract Task CutOffAsync(string region);

    /// <summary>Ends <see cref="CutOffAsync"/>, also while the region does not run.</summary>
    public abstract Task JoinAsync(string region);

    /// <summary>What the regions have logged.</summary>
    public abstract string Logs();

    public abstract ValueTask DisposeAsync();

    /// <summary>Runs the command line tool against a region; returns its output, fails with the servers' logs on a non-zero exit.</summary>
    public async Task<string> FedAsync(string region, params string[] arguments)
    {
        try
        {
            return await Run.FedAsync(Url(region), Token, arguments);
        }
        catch (XunitException failure)
        {
            throw new XunitException($"{region}: {failure.Message}\n{Logs()}");
        }
    }

    /// <summary>Waits until a region has no problem, and sees every topic complete in all regions.</summary>
    public async Task RecoveredAsync(string region)
    {
        await UntilAsync(region, "/health", static text => JsonSerializer.Deserialize(text, ControlJson.Default.HealthResource)!.Status == "ready", "was without problems");
        await WithAllTopicsAsync(region);
    }

    /// <summary>Waits until a region sees every topic complete in all regions.</summary>
    public Task WithAllTopicsAsync(string seenFrom) => UntilAsync(
        seenFrom,
        "/v1/topics",
        static text => JsonSerializer.Deserialize(text, ControlJson.Default.TopicList)!.Topics.All(static topic => topic.State == "ready"),
        "had all topics");

    /// <summary>Creates a topic through one region's API, with mirrors in all regions except the home. Returns how long that took.</summary>
    /// <param name="failover">Who decides that the home is lost: an operator (manual) or the control nodes (auto).</param>
    public async Task<TimeSpan> CreateTopicAsync(string through, string name, string home, string failover = "manual")
    {
        var since = Stopwatch.GetTimestamp();
        var body = new { name, partitions = 3, home, mirrors = Names.Where(r => r != home), failover };
        using var answer = await Http.PostAsJsonAsync($"{Url(through)}/v1/topics", body);
        var took = Stopwatch.GetElapsedTime(since);
        await CheckAcceptedAsync(answer, $"topic {name}");
        return took;
    }

    /// <summary>The home of each topic, as a region knows it.</summary>
    public async Task<List<string>> HomesAsync(string seenFrom)
    {
        var list = JsonSerializer.Deserialize(await Http.GetStringAsync($"{Url(seenFrom)}/v1/topics"), ControlJson.Default.TopicList)!;
        return [.. list.Topics.Select(static topic => $"{topic.Name}: {topic.Home}").Order(StringComparer.Ordinal)];
    }

    /// <summary>Gives a topic another home, through one region's API, although the present home cannot be reached. Returns when the new home accepts writes.</summary>
    public async Task FailOverAsync(string through, string topic, string lost)
    {
        using var answer = await RequestFailoverAsync(through, topic, lost);
        await CheckAcceptedAsync(answer, $"failover of {topic}");
        await WaitForMoveAsync(through, topic, static move => move.State == "done");
    }

    /// <summary>Requests another home for a topic, and returns the answer, which may be a refusal.</summary>
    public Task<HttpResponseMessage> RequestFailoverAsync(string through, string topic, string lost) => Http.PostAsJsonAsync(
        $"{Url(through)}/v1/moves", new MoveBody { Topics = [topic], From = lost, Failover = true, AcceptLoss = true }, MoveJson.Default.MoveBody);

    /// <summary>Waits until a region's API shows a topic's last failover in the expected state, and returns what it shows.</summary>
    public async Task<MoveResource> WaitForMoveAsync(string seenFrom, string topic, Func<MoveResource, bool> isExpected)
    {
        MoveResource? shown = null;
        await UntilAsync(
            seenFrom,
            "/v1/moves",
            text =>
            {
                shown = JsonSerializer.Deserialize(text, MoveJson.Default.MoveList)!.Moves.SingleOrDefault(move => move.Topic == topic);
                return shown is not null && isExpected(shown);
            },
            $"showed the expected failover of {topic}");
        return shown!;
    }

    /// <summary>Creates a tenant through one region's API. Returns its credential when it works in all regions.</summary>
    public async Task<IssuedCredential> CreateTenantAsync(string through, string name)
    {
        using var answer = await Http.PostAsJsonAsync($"{Url(through)}/v1/onboardings", new { name });
        await CheckAcceptedAsync(answer, $"tenant {name}");
        Assert.Equal(HttpStatusCode.Created, answer.StatusCode);
        return JsonSerializer.Deserialize(await answer.Content.ReadAsStringAsync(), OnboardingJson.Default.OnboardingResource)!.Credential!;
    }

    /// <summary>Waits until a region knows which node leads the control quorum, and returns that node's region.</summary>
    /// <param name="lost">A region that was killed. Others may still take it for the leader at first.</param>
    public async Task<string> ControlLeaderAsync(string seenFrom, string? lost = null)
    {
        string? leader = null;
        await UntilAsync(seenFrom, "/v1/control", text => (leader = LeaderIn(text)) is not null && leader != lost, "knew the control leader");
        return leader!;
    }

    /// <summary>Waits until all regions vote in the control quorum. Before that, no topic can have automatic failover.</summary>
    public Task WithAllVotersAsync(string seenFrom) => UntilAsync(
        seenFrom,
        "/v1/control",
        text => JsonSerializer.Deserialize(text, QuorumJson.Default.QuorumResource)!.Nodes.Count(static node => node.Role != "observer") == Voters,
        "saw all regions vote");

    /// <summary>Waits until a region has noticed that there is no control leader that it can reach.</summary>
    public Task WithoutControlAsync(string region) => UntilAsync(region, "/v1/control", static text => LeaderIn(text) is null, "was without a control leader");

    /// <summary>Waits until a region's control API gives the expected answer.</summary>
    /// <param name="what">What the region never did if the wait fails, for the message.</param>
    public Task UntilAsync(string region, string path, Func<string, bool> holds, string what) => UntilAtAsync(Url(region), path, holds, $"{region} never {what}");

    /// <summary>The same for any HTTP address.</summary>
    protected async Task UntilAtAsync(string url, string path, Func<string, bool> holds, string otherwise)
    {
        var last = "nothing";
        await Wait.UntilAsync(
            async () =>
            {
                try
                {
                    using var answer = await Http.GetAsync(url + path);
                    last = await answer.Content.ReadAsStringAsync();
                    return answer.IsSuccessStatusCode && holds(last);
                }
                catch (Exception e) when (e is HttpRequestException or SocketException or IOException or OperationCanceledException)
                {
                    last = e.Message;
                    return false;
                }
            },
            () => $"{otherwise}; {path} gave {last}\n{Logs()}");
    }

    private async Task CheckAcceptedAsync(HttpResponseMessage answer, string what)
    {
        if (!answer.IsSuccessStatusCode)
        {
            Assert.Fail($"{what}: {(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}\n{Logs()}");
        }
    }

    /// <summary>The leader's region. The names of a region's machines begin with its name.</summary>
    private static string? LeaderIn(string text) =>
        JsonSerializer.Deserialize(text, QuorumJson.Default.QuorumResource)!.Leader is { } leader ? Names.FirstOrDefault(region => leader.StartsWith(region, StringComparison.Ordinal)) ?? leader : null;
}
