using System.Diagnostics;
using Loadtests.Bench;
using Loadtests.Scenarios;
using static Loadtests.Distance.DistantNetwork;

namespace Loadtests.Distance;

/// <summary>Measures one column of `distance`, as a process in the clients' namespace. Prints each row's name, a tab and a cell.</summary>
internal sealed class DistanceColumn(DistantRegions regions, DistanceOptions options)
{
    public const string Verb = "distance-column";

    // More than a region receives between two polls without a backlog.
    private const int BurstBytes = 64_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    /// <param name="folder">That of the <see cref="DistantNetwork"/>.</param>
    public static Task<int> RunAsync(string folder, DistanceOptions options)
    {
        var regions = new DistantRegions(folder);
        return UntilInterrupted.RunAsync(regions, new DistanceColumn(regions, options).MeasureAsync);
    }

    private async Task<int> MeasureAsync()
    {
        await regions.StartAsync().ConfigureAwait(false);
        string[] topics =
        [
            $"{Backlog.Topic} --partitions {options.Partitions}", $"current --partitions 1 --mirror {Mirror}",
            $"urgent --partitions 1 --mirror {Mirror} --config rpo.max=0",
        ];
        await Task.WhenAll(topics.Select(topic => regions.AsTenantAsync($"topic create {topic} --home {Home}"))).ConfigureAwait(false);
        await using (var backlog = new Backlog(regions.GatewayOf(Home), options))
        {
            await backlog.FillAsync().ConfigureAwait(false);
        }

        await MeasureMirrorAsync().ConfigureAwait(false);
        var wiped = _clock.Elapsed;
        await regions.WipeAsync(Home).ConfigureAwait(false);
        var (refill, _) = await AwaitCopyAsync(Home, Task.CompletedTask).ConfigureAwait(false);
        Console.WriteLine($"a home with an empty disk gets its records back, MB/s\t{RateOf(refill):F1}");
        Console.WriteLine($"from its restart until it has all records, s\t{(refill.To - wiped).TotalSeconds:F1}");
        return 0;
    }

    private async Task MeasureMirrorAsync()
    {
        using var stop = new CancellationTokenSource();
        SmallWrites current = new("current", _clock), urgent = new("urgent", _clock);
        var (home, mirror) = (regions.GatewayOf(Home), regions.GatewayOf(Mirror));
        Task[] writing = [current.RunAsync(home, mirror, stop.Token), urgent.RunAsync(home, mirror, stop.Token)];
        var firstEnded = Task.WhenAny(writing).Unwrap();
        await UntilAsync(() => Task.FromResult(current.IsWarm && urgent.IsWarm), firstEnded, "the small writes").ConfigureAwait(false);
        var alone = (From: _clock.Elapsed + PollInterval, To: _clock.Elapsed + TimeSpan.FromSeconds(options.Seconds));

        // The last of these writes end before the next command takes processor time.
        await Task.Delay(TimeSpan.FromSeconds(options.Seconds + 0.5)).ConfigureAwait(false);
        var adding = regions.AsTenantAsync($"topic alter {Backlog.Topic} --mirror {Mirror}");
        var (beside, bytes) = await AwaitCopyAsync(Mirror, adding).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll([.. writing, adding]).ConfigureAwait(false);

        Console.WriteLine($"a new mirror copies a backlog, MB/s\t{RateOf(beside):F1}");
        Console.WriteLine($"bytes on the wire for each byte of JSON\t{bytes / options.Megabytes / 1e6:F2}");
        foreach (var (name, time) in new[] { ("alone", alone), ("beside the backlog", beside) })
        {
            var writes = urgent.Acknowledgements(time);
            Console.WriteLine($"mirror lag {name}, p99 in ms\t{current.Lag(time).Millis(99):F0}");
            Console.WriteLine($"a write with `rpo.max=0` {name}, p50 / p99 in ms\t{writes.Millis(50):F0} / {writes.Millis(99):F0}");
        }
    }

    private double RateOf((TimeSpan From, TimeSpan To) time) => options.Megabytes / (time.To - time.From).TotalSeconds;

    /// <summary>The time from the first burst of packets until a region has the backlog, and what it has received in that time.</summary>
    private async Task<((TimeSpan From, TimeSpan To) Time, long Bytes)> AwaitCopyAsync(string region, Task cause)
    {
        await using var backlog = new Backlog(regions.GatewayOf(region), options);
        var complete = UntilAsync(backlog.IsCompleteAsync, cause, $"the backlog in {region}");
        var samples = new List<(TimeSpan At, long Bytes)> { (_clock.Elapsed, regions.ReceivedBytes(region)) };
        do
        {
            await Task.WhenAny(complete, Task.Delay(PollInterval)).ConfigureAwait(false);
            samples.Add((_clock.Elapsed, regions.ReceivedBytes(region)));
        }
        while (!complete.IsCompleted);

        await complete.ConfigureAwait(false);
        var first = samples.SkipLast(1).Where((sample, i) => samples[i + 1].Bytes - sample.Bytes > BurstBytes).FirstOrDefault(samples[0]);
        return ((first.At, samples[^1].At), samples[^1].Bytes - first.Bytes);
    }

    /// <param name="cause">If it fails, the wait does.</param>
    private async Task UntilAsync(Func<Task<bool>> isDone, Task cause, string what)
    {
        var deadline = _clock.Elapsed + Timeout;
        while (!await isDone().ConfigureAwait(false))
        {
            await (cause.IsFaulted ? cause : Task.Delay(PollInterval)).ConfigureAwait(false);
            if (_clock.Elapsed > deadline)
            {
                throw new LoadException($"{what} did not arrive within {Timeout.TotalMinutes} minutes");
            }
        }
    }
}
