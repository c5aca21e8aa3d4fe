using System.ComponentModel;
using System.Diagnostics;

namespace Loadtests.Scenarios;

/// <summary>
/// Applications write and read in one region. In the middle of the measurement, a command of the user stops another region, which has a mirror of their topic. They
/// must not notice.
/// </summary>
public sealed class RegionLossScenario(LoadTarget target, LoadOptions options) : IScenario
{
    /// <summary>Writing a record before the other region is lost.</summary>
    public const string Produce = "produce";

    /// <summary>From writing a record until a consumer in the same region receives it, before the other region is lost.</summary>
    public const string EndToEnd = "end-to-end";

    /// <summary>Writing a record after the loss.</summary>
    public const string ProduceAfter = "produce-after";

    /// <summary>From writing a record until a consumer in the same region receives it, after the loss.</summary>
    public const string EndToEndAfter = "end-to-end-after";

    private readonly string _topic = LoadTopics.New("loss");
    private Writer? _writer;
    private Arrivals? _arrivals;
    private Task<string?>? _loss;
    private long _number;

    // Stopwatch timestamps. 0: the measurement has not begun. The highest value: the other region is not lost yet.
    private long _measuredSince;
    private long _lostAt = long.MaxValue;

    public IReadOnlyList<Promise> Promises { get; } =
        [new(Produce, P99Below: 10), new(EndToEnd, P99Below: 50), new(ProduceAfter, P99Below: 10), new(EndToEndAfter, P99Below: 50)];

    public async Task StartAsync(CancellationToken cancel)
    {
        var other = target.Other ?? throw new LoadException("there is one region only: start two on machines or in processes of their own");
        if (options.LossCommand is null)
        {
            throw new LoadException($"--lose needs the command that stops region {other}, for example --lose 'docker compose -f compose.regions.yml stop {other} {other}-2 {other}-3'");
        }

        await target.CreateTopicAsync(_topic, options.Partitions, [other], cancel).ConfigureAwait(false);
        _writer = new Writer(target.Clients(target.Region), _topic, options.ValueBytes);
        _arrivals = new Arrivals(target.Clients(target.Region), _topic, options.Partitions);
    }

    public async Task<IReadOnlyList<StepResult>> RunAsync(long due, CancellationToken cancel)
    {
        if (IsHalfMeasured() && Interlocked.CompareExchange(ref _lostAt, Stopwatch.GetTimestamp(), long.MaxValue) == long.MaxValue)
        {
            _loss = LoseAsync(options.LossCommand!);
        }

        var isAfter = due >= Volatile.Read(ref _lostAt);
        var number = Interlocked.Increment(ref _number);
        var arrival = _arrivals!.Expect(number);
        var written = await _writer!.WriteAsync(isAfter ? ProduceAfter : Produce, number, due).ConfigureAwait(false);
        return written.Error is not null ? [written] : [written, await Arrivals.MeasureAsync(isAfter ? EndToEndAfter : EndToEnd, arrival, due, written.Bytes).ConfigureAwait(false)];
    }

    public void BeginMeasuring() => Interlocked.CompareExchange(ref _measuredSince, Stopwatch.GetTimestamp(), 0);

    public IReadOnlyList<Finding> Findings()
    {
        var why = _loss is { IsCompleted: true } loss ? loss.Result : "the command has not ended";
        return [new("regions that could not be stopped", why is null ? 0 : 1, why ?? "regions", 0, 0)];
    }

    public async ValueTask DisposeAsync()
    {
        if (_writer is null)
        {
            return;
        }

        _writer.Dispose();
        await _arrivals!.DisposeAsync().ConfigureAwait(false);
        await target.DeleteTopicAsync(_topic).ConfigureAwait(false);
    }

    private bool IsHalfMeasured() => Volatile.Read(ref _measuredSince) is > 0 and var since && Stopwatch.GetElapsedTime(since).TotalSeconds >= options.Seconds / 2.0;

    /// <summary>Runs the command. Returns null when it has ended without an error, else what went wrong.</summary>
    private static async Task<string?> LoseAsync(string command)
    {
        try
        {
            using var process = Process.Start(OperatingSystem.IsWindows() ? new ProcessStartInfo("cmd.exe", ["/c", command]) : new ProcessStartInfo("sh", ["-c", command]))!;
            await process.WaitForExitAsync().ConfigureAwait(false);
            return process.ExitCode == 0 ? null : $"'{command}' ended with {process.ExitCode}";
        }
        catch (Win32Exception e)
        {
            return e.Message;
        }
    }
}
