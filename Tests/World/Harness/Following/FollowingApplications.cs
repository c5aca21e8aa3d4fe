using System.Diagnostics;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// Applications that write and read while a test sends them to other regions. One that fails does not end the test, so that a run shows
/// the problems of all libraries. Their logs and the servers' stay in artifacts/following.
/// </summary>
internal sealed class FollowingApplications(ClientPlace place, ITestOutputHelper output, Func<string> servers) : IAsyncDisposable
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(TestSettings.Number("FOLLOW_SECONDS", (int)Wait.Limit.TotalSeconds));

    private const int RecordsPerSecond = 4;
    private readonly List<FollowingApplication> _all = [];
    private readonly HashSet<FollowingApplication> _stuck = [];
    private readonly List<string> _problems = [];

    public string Folder { get; } = Directory.CreateTempSubdirectory("federation-following-").FullName;

    /// <summary>Those that have followed so far.</summary>
    public List<FollowingApplication> Running => [.. _all.Except(_stuck)];

    /// <summary>Returns when all write and read.</summary>
    /// <param name="topicsOf">The topics of an application, by its name.</param>
    public async Task StartAsync(FollowingLibrary[] libraries, Func<string, string[]> topicsOf)
    {
        var builds = libraries.Select(static library => library.Program).Distinct()
            .ToDictionary(static program => program, program => FollowingLibrary.BuildAsync(program, Folder));
        await Task.WhenAll(builds.Values);
        foreach (var (name, program, own) in libraries)
        {
            string[] more = [$"client.id={name}", $"group.id={name}", "auto.offset.reset=earliest", .. own];
            var settings = place.WriteSettings(Folder, program == "java" ? program : "librdkafka", more);
            _all.Add(new(name, topicsOf(name), new([.. place.Within, .. await builds[program], settings, .. topicsOf(name)])));
        }

        await UntilAllContinueAsync("start");
    }

    /// <summary>Does something, waits until all applications continue, and prints their pauses.</summary>
    /// <param name="commits">By group, the offsets from which records may be read again; null if none may.</param>
    public async Task ThroughAsync(string step, Func<Task> action, Dictionary<string, GroupPosition[]>? commits = null)
    {
        var began = TimeProvider.System.GetUtcNow();
        var sinceMs = began.ToUnixTimeMilliseconds();
        await action();
        var took = TimeProvider.System.GetUtcNow() - began;
        await UntilAllContinueAsync(step);
        output.WriteLine($"{step} at {began:HH:mm:ss.f} ({sinceMs}) took {took.TotalSeconds:F1} s");
        foreach (var one in Running)
        {
            var repeated = one.Repeated(sinceMs);
            output.WriteLine($"  {one.Name,-20} producer {one.PauseSeconds("acked", sinceMs),4:F1} s, "
                + $"consumer {one.PauseSeconds("read", sinceMs),4:F1} s, {repeated.Count} read again");
            if (repeated.FindAll(number => commits is null || one.IsCommitted(number, commits[one.Name])) is [_, ..] wrong)
            {
                Report($"{step}: {one.Name} has read {wrong.Count} records again, from {wrong.Min()} to {wrong.Max()}");
            }
        }
    }

    /// <summary>By group, the offsets that a region has; null until it has some for all partitions.</summary>
    public Dictionary<string, GroupPosition[]>? CommitsIn(string region, GroupList groups)
    {
        var commits = Running.ToDictionary(
            static one => one.Name, one => RegionsOf(one, groups).FirstOrDefault(part => part.Region == region)?.Positions ?? []);
        var hasAll = commits.Values.All(static all => all.Count(static one => one.Offset > 0) >= FollowingApplication.Partitions);
        return hasAll ? commits : null;
    }

    public void ExpectMembersIn(string region, GroupList groups)
    {
        foreach (var one in Running)
        {
            var active = string.Join(',', RegionsOf(one, groups).Where(static part => part.Members > 0).Select(static part => part.Region));
            if (active != region)
            {
                Report($"{one.Name} has members in '{active}' instead of {region}");
            }
        }
    }

    /// <summary>Fails unless all applications have followed, their records are stored once and in order, and none was skipped.</summary>
    /// <param name="region">The region whose gateways are asked.</param>
    public async Task CheckAsync(string region = "eu")
    {
        var stored = await Task.WhenAll(_all.Select(one => one.WronglyStoredAsync(place with { Region = region }, Folder)));
        _problems.AddRange(_all.Where(static one => one.FirstSkip() > 0).Select(static one => $"{one.Name} skipped to {one.FirstSkip()}"));
        _problems.AddRange(stored.SelectMany(static all => all));
        Assert.True(_problems.Count == 0, string.Join('\n', _problems));
    }

    public async ValueTask DisposeAsync()
    {
        var test = string.Concat(TestContext.Current.Test!.TestDisplayName.Split('.')[^1].Where(char.IsLetter));
        var logs = Directory.CreateDirectory(Path.Combine(SourceTree.Root, "artifacts", "following", test)).FullName;
        foreach (var one in _all)
        {
            await one.Process.DisposeAsync();
            await File.WriteAllTextAsync(Path.Combine(logs, $"{one.Name}.log"), $"{one.Process}");
        }

        await File.WriteAllTextAsync(Path.Combine(logs, "servers.log"), servers());
        Directory.Delete(Folder, recursive: true);
    }

    private static GroupInRegion[] RegionsOf(FollowingApplication application, GroupList groups) =>
        groups.Groups.FirstOrDefault(group => group.Name == application.Name)?.Regions ?? [];

    private async Task UntilAllContinueAsync(string step)
    {
        // The first round may be met by records that have waited.
        for (var round = 0; round < 2; round++)
        {
            var began = Stopwatch.GetTimestamp();
            var goals = Running.ToDictionary(static one => one, static one => one.Acknowledged + (2 * RecordsPerSecond));
            bool IsLate() => Stopwatch.GetElapsedTime(began) > Limit;
            bool IsOver(FollowingApplication one) => one.Done >= goals[one] || one.Failure is not null;
            await Wait.UntilAsync(() => Task.FromResult(goals.Keys.All(IsOver) || IsLate()), 2 * Limit, servers);
            foreach (var one in goals.Keys.Where(one => one.Done < goals[one] || one.Failure is not null))
            {
                _stuck.Add(one);
                Report($"{step}: {one.Name} has written {one.Acknowledged} records and read {one.Done}: {one.Failure ?? "it waits"}");
            }
        }
    }

    private void Report(string problem)
    {
        output.WriteLine(problem);
        _problems.Add(problem);
    }
}
