using System.Collections.Concurrent;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Federation.Gateway.Upstream;

/// <summary>
/// Closes a client's connection to a broker when the broker no longer answers on it, for example because its machine was replaced. The broker still answers on
/// new connections, so <see cref="UpstreamBroker.CheckAsync"/> finds nothing wrong. One timer checks all connections. After a failover, it soon ends the requests
/// that wait for the lost region, so that their clients write to the new home. The gateway owns this. Thread-safe.
/// </summary>
internal sealed class AnswerWatch : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>The interval while a region is lost.</summary>
    private static readonly TimeSpan LostInterval = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<UpstreamLink, bool> _links = new();
    private readonly GatewayOptions _options;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private readonly TopicTally<RegionId> _lostRegions = new(static topic => LostHome(topic) is { } home ? [home.Region] : []);
    private FederationImage _seen = FederationImage.Empty;

    /// <summary>The regions of the lost homes, and when this gateway learned of the last of their failovers.</summary>
    private volatile Dictionary<RegionId, Instant> _lost = [];

    /// <summary>Starts the timer. Disposing this stops it.</summary>
    public AnswerWatch(GatewayOptions options)
    {
        _options = options;
        _timer = options.Clock.Provider.CreateTimer(static watch => ((AnswerWatch)watch!).Check(), this, Interval, Interval);
        if (options.Directory is { } directory)
        {
            directory.Changed += OnLedgerChanged;
            OnLedgerChanged();
        }
    }

    public Instant Now => _options.Clock.Monotonic;

    /// <summary>Checks a link from now on. It may be added again.</summary>
    public void Add(UpstreamLink link) => _links[link] = true;

    public void Remove(UpstreamLink link) => _links.TryRemove(link, out _);

    public void Dispose()
    {
        if (_options.Directory is { } directory)
        {
            directory.Changed -= OnLedgerChanged;
        }

        _timer.Dispose();
    }

    /// <summary>
    /// The region that lost the topic's home to another region in a failover, until it has set aside its own records of the topic; else null. Mirrors of such a topic may also
    /// have to truncate their replica, but their regions are not lost.
    /// </summary>
    internal static (RegionId Region, long FencingEpoch)? LostHome(FederatedTopic? topic) =>
        topic is { LastMove: { } last } && topic.CutOf(last.From) is not null ? (last.From, last.FencingEpoch) : null;

    private void OnLedgerChanged()
    {
        lock (_gate)
        {
            var image = _options.Directory!.Image;
            if (ReferenceEquals(image.Topics, _seen.Topics))
            {
                return;
            }

            var failed = image.TopicsChangedSince(_seen).Where(static change => LostHome(change.After) is { } home && home != LostHome(change.Before))
                .Select(static change => change.After!.LastMove!.From).Where(region => region != _options.Region).ToHashSet();
            var (before, now) = (_lost, Now);
            var lost = _lostRegions.In(image).Where(region => region != _options.Region)
                .ToDictionary(static region => region, region => failed.Contains(region) ? now : before[region]);
            (_lost, _seen) = (lost, image);
            if (failed.Count > 0)
            {
                _timer.Change(TimeSpan.Zero, LostInterval);
            }
            else if (lost.Count == 0 && before.Count > 0)
            {
                _timer.Change(Interval, Interval);
            }
        }
    }

    private void Check()
    {
        var now = Now;
        var closed = 0;

        // A machine without power does not even close its connections. If the broker has answered since the failover, its region has returned, although it may still have
        // to set records aside.
        var lost = _lost;
        foreach (var (link, _) in _links)
        {
            var broker = link.Broker;
            closed += link.CloseIfOverdue(now, lost.TryGetValue(broker.Region, out var since) && !broker.HasAnsweredSince(since)) ? 1 : 0;
        }

        if (closed > 0)
        {
            _options.Logger.LogWarning("closed {Count} connection(s) to brokers, because a request had no answer for too long; the clients connect again", closed);
        }
    }
}
