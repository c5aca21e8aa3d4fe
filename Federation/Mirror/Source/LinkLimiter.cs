using Federation.Core.Health;
using Federation.Core.Links;
using Federation.Mirror.Sharing;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Mirror.Source;

/// <summary>
/// Gives this process's streams their parts of the links' bandwidth limits: a few times a second, it passes the demands of all processes' streams to
/// <see cref="LinkBandwidth"/>. It needs neither a leader nor the control quorum. Thread-safe.
/// </summary>
/// <param name="streams">Returns the open streams.</param>
/// <param name="others">Null if no other process sends.</param>
internal sealed class LinkLimiter(MirrorOptions options, Func<IReadOnlyList<SourceLoop>> streams, OtherProcesses? others) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly Dictionary<RegionId, Use> _uses = [];
    private object? _limits;
    private ITimer? _timer;
    private bool _isDisposed;

    /// <summary>What the tenants of each stream need. Streams without a limit are left out.</summary>
    public List<(SourceLoop Stream, IReadOnlyDictionary<string, double> Demands)> Demands() =>
        [.. streams().Where(stream => LinkRules.LimitOf(options.View.Image, options.Region, stream.Destination) is not null).Select(static stream => (stream, stream.Demands()))];

    public void OnImageChanged()
    {
        if (!ReferenceEquals(options.View.Image.LinkLimits, Volatile.Read(ref _limits)))
        {
            Divide();
        }
    }

    /// <summary>Sets the rates now. Call it before a new stream pushes anything.</summary>
    public void Divide()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            var (image, open, now) = (options.View.Image, streams().ToLookup(static stream => stream.Destination), options.Clock.Monotonic);
            _limits = image.LinkLimits;
            foreach (var destination in image.Regions.Keys.Select(static name => new RegionId(name)).Union(open.Select(static link => link.Key)).Union(_uses.Keys).ToList())
            {
                if (LinkRules.LimitOf(image, options.Region, destination) is { } limit)
                {
                    var (isWaiting, reported) = Divide(limit, destination, [.. open[destination]], LinkRules.SharersOf(image, options.Region.Name));
                    _uses[destination] = (_uses.GetValueOrDefault(destination) ?? new(limit, [], now, now, TimeSpan.Zero)).Next(limit, isWaiting, reported, now);
                }
                else if (_uses.Remove(destination))
                {
                    open[destination].ToList().ForEach(static stream => stream.SetRate(null));
                }
            }

            _timer ??= options.Clock.Provider.CreateTimer(_ => Divide(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _timer.Change(_uses.Count > 0 ? Interval : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    public IEnumerable<Finding> Findings() =>
        Uses().Select(link => MirrorChecks.Limited(options.Region, link.Key, link.Value.Limit, link.Value.Waiting, link.Value.At - link.Value.Since)).OfType<Finding>();

    public void WriteMetrics(MetricWriter metrics)
    {
        var uses = Uses();
        metrics.Begin("federation_link_limit_bytes_per_second", "gauge", "The bandwidth limit of the link to another region, for all processes together.");
        uses.ForEach(link => metrics.Sample(link.Value.Limit, ("destination", link.Key.Name)));
        metrics.Begin("federation_link_limited_seconds_total", "counter", "Time during which records waited in this process because of the link's limit.");
        uses.ForEach(link => metrics.Sample(link.Value.Total.TotalSeconds, ("destination", link.Key.Name)));
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }
    }

    private List<KeyValuePair<RegionId, Use>> Uses()
    {
        lock (_gate)
        {
            return [.. _uses];
        }
    }

    private static List<string> Waiting(IEnumerable<IReadOnlyDictionary<string, double>> demands) =>
        [.. demands.SelectMany(static stream => stream).Where(static demand => double.IsInfinity(demand.Value)).Select(static demand => demand.Key).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>Returns whether records wait in this process, and the tenants for its finding. The first process that answers reports those of all, so that a link has one finding.</summary>
    private (bool IsWaiting, List<string> Reported) Divide(long limit, RegionId destination, List<SourceLoop> own, IReadOnlyList<string> sharers)
    {
        var demands = own.ConvertAll(static stream => stream.Demands());
        var waiting = Waiting(demands);
        var answers = (others?.All ?? []).Select(static other => (other.Name, Reply: other.Recent)).Where(static other => other.Reply is not null).ToList();
        demands.AddRange(answers.SelectMany(static other => other.Reply!.Streams).Where(stream => stream.DestinationRegion == destination.Name)
            .Select(static stream => stream.Demands.Where(static demand => demand.Value > 0).ToDictionary()));

        // A process that does not answer may still send. It then keeps to an equal part, because it does not hear this one either.
        var processes = sharers.Union([options.Process]).ToList();
        var heard = processes.FindAll(process => process == options.Process || answers.Exists(other => other.Name == process));
        foreach (var (stream, rate) in own.Zip(LinkBandwidth.Divide(limit, demands, (double)heard.Count / processes.Count)))
        {
            stream.SetRate(rate);
        }

        return (waiting.Count > 0, !sharers.Contains(options.Process) ? waiting : heard[0] == options.Process ? Waiting(demands) : []);
    }

    /// <summary>How a link's limit affects this process.</summary>
    /// <param name="Since">Since when the records of the tenants in its finding have waited without a pause.</param>
    /// <param name="Total">How long records have waited in this process since the limit was set.</param>
    private sealed record Use(long Limit, List<string> Waiting, Instant At, Instant Since, TimeSpan Total)
    {
        public Use Next(long limit, bool isWaiting, List<string> reported, Instant now) =>
            new(limit, reported, now, reported.Count > 0 ? Since : now, isWaiting ? Total + (now - At) : Total);
    }
}
