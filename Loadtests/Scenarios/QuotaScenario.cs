using System.Diagnostics;

namespace Loadtests.Scenarios;

/// <summary>
/// A tenant tries to write at three times its produce quota. It must get exactly the quota, without errors. Single records of the same tenant may be late.
/// </summary>
public sealed class QuotaScenario(LoadTarget target, LoadOptions options) : IScenario
{
    /// <summary>Writing a single record of the same tenant. It is delayed, but must not fail.</summary>
    public const string Produce = "produce";

    private const string Tenant = "load-quota";
    private const long Quota = 2_000_000;
    private const int Times = 3;
    private const double Tolerance = 0.02;

    private readonly string _topic = LoadTopics.New("quota");
    private LoadTarget? _tenant;
    private Flood? _flood;
    private Writer? _writer;
    private long _since;
    private long _before;
    private long _number;

    public IReadOnlyList<Promise> Promises { get; } = [new(Produce, P99Below: double.PositiveInfinity)];

    public async Task StartAsync(CancellationToken cancel)
    {
        _tenant = await target.OfTenantAsync(Tenant, new() { ["produce"] = $"{Quota}" }, cancel).ConfigureAwait(false);
        await _tenant.CreateTopicAsync(_topic, options.Partitions, [], cancel).ConfigureAwait(false);
        _writer = new Writer(_tenant.Clients(target.Region), _topic, options.ValueBytes);
        _flood = new Flood(_tenant.Clients(target.Region), _topic, Times * Quota, Quota);
    }

    public async Task<IReadOnlyList<StepResult>> RunAsync(long due, CancellationToken cancel)
    {
        // One record per second is enough to detect errors. More would add to the load.
        var number = Interlocked.Increment(ref _number);
        return number % Math.Max(1, options.Rate) == 1 || options.Rate == 1 ? [await _writer!.WriteAsync(Produce, number, due).ConfigureAwait(false)] : [];
    }

    public void BeginMeasuring()
    {
        if (Interlocked.CompareExchange(ref _since, Stopwatch.GetTimestamp(), 0) == 0)
        {
            _before = _flood!.Acknowledged;
        }
    }

    public IReadOnlyList<Finding> Findings()
    {
        var seconds = Stopwatch.GetElapsedTime(_since).TotalSeconds;
        return
        [
            new("admitted", (_flood!.Acknowledged - _before) / seconds / Quota * 100, "% of the quota", 100 * (1 - Tolerance), 100 * (1 + Tolerance)) { IsRate = true },
            new("records that failed", _flood.Failed, _flood.Error ?? "records", 0, 0),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        _flood?.Dispose();
        _writer?.Dispose();
        if (_tenant is not null)
        {
            await _tenant.DeleteTopicAsync(_topic).ConfigureAwait(false);
            _tenant.Dispose();
        }
    }
}
