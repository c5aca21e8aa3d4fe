using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Kernel.Ids;

namespace Federation.Mirror.Destination;

/// <summary>Runs one <see cref="MirrorLoop"/> for each route on which this process receives records, according to the control ledger. Thread-safe.</summary>
internal sealed class MirrorLoops(MirrorOptions options) : IAsyncDisposable
{
    // Minimum delay between restarts of a machine that has failed.
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);

    // Held while loops are started, stopped and told of an image, which they must get in order. Their steps never take it.
    private readonly Lock _changeGate = new();
    private readonly Lock _gate = new();
    private readonly TopicTally<(TenantId, RegionId)> _sources = new(topic => topic.Home != options.Region && topic.Mirrors.Contains(options.Region) ? [(topic.Tenant, topic.Home)] : []);
    private readonly Dictionary<RegionId, (long Bytes, long Reconnects)> _ended = [];
    private readonly Dictionary<RegionId, LinkFigures> _endedFigures = [];
    private readonly CancellationTokenSource _end = new();
    private ImmutableList<Waiter> _waiters = [];
    private volatile State _state = new(FederationImage.Empty, LinkLayout.Empty, IsActive: false, []);

    /// <summary>The partitions that this process mirrors, by topic and index.</summary>
    public List<PartitionMirrorStatus> Status() => _state.Loops.Values.OfType<MirrorLoop>().ToList() is var loops && loops.Count == 1
        ? [.. loops[0].Status()]
        : [.. loops.SelectMany(static loop => loop.Status()).OrderBy(static status => status.Topic, StringComparer.Ordinal).ThenBy(static status => status.Partition)];

    /// <inheritdoc cref="MirrorNode.Mirrored"/>
    public Dictionary<RegionId, (long Bytes, long Reconnects)> Mirrored()
    {
        lock (_gate)
        {
            var all = new Dictionary<RegionId, (long Bytes, long Reconnects)>(_ended);
            foreach (var loop in _state.Loops.Values.OfType<MirrorLoop>())
            {
                Count(all, loop);
            }

            return all;
        }
    }

    /// <summary>What this process has received, by source region.</summary>
    public Dictionary<RegionId, LinkFigures> Figures()
    {
        lock (_gate)
        {
            var all = new Dictionary<RegionId, LinkFigures>(_endedFigures);
            foreach (var loop in _state.Loops.Values.OfType<MirrorLoop>())
            {
                all[loop.Source] = all.GetValueOrDefault(loop.Source).Plus(loop.Figures);
            }

            return all;
        }
    }

    /// <summary>Starts and stops loops, and passes the image on to them.</summary>
    public void OnImageChanged()
    {
        lock (_changeGate)
        {
            if (_end.IsCancellationRequested)
            {
                return;
            }

            var (before, image, isActive) = (_state, options.View.Image, options.IsActive());
            var layout = before.Layout.Follow(image);
            var isSame = ReferenceEquals(image.Topics, before.Image.Topics) && layout == before.Layout && isActive == before.IsActive;
            IEnumerable<LinkRoute> routes = isSame ? before.Loops.Keys : layout.RoutesTo(options.Region, options.Process, isActive, _sources.In(image));
            Replace(new(image, layout, isActive, routes.ToDictionary(static route => route, route => LoopOf(route, before.Loops.GetValueOrDefault(route)))));
            foreach (var loop in _state.Loops.Values)
            {
                loop?.OnImageChanged(image, layout);
            }
        }

        AnswerWaiters();
    }

    /// <summary>Returns when the topic is mirrored in the region, and this process has opened its partitions of it, if it has any.</summary>
    /// <param name="needsActive">Throw <see cref="IOException"/> when this process is not the region's active control node.</param>
    public async Task WaitUntilMirroredAsync(string topic, bool needsActive, CancellationToken cancel)
    {
        var waiter = new Waiter(topic, needsActive);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancel, _end.Token);
        ImmutableInterlocked.Update(ref _waiters, waiters => waiters.Add(waiter));
        try
        {
            Answer(waiter);
            await waiter.Done.Task.WaitAsync(both.Token).ConfigureAwait(false);
        }
        finally
        {
            ImmutableInterlocked.Update(ref _waiters, waiters => waiters.Remove(waiter));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync().ConfigureAwait(false);
        Task stopped;
        lock (_changeGate)
        {
            stopped = Replace(new(FederationImage.Empty, LinkLayout.Empty, IsActive: false, []));
        }

        await stopped.ConfigureAwait(false);
    }

    private static void Count(Dictionary<RegionId, (long Bytes, long Reconnects)> sums, MirrorLoop loop)
    {
        var (bytes, reconnects) = sums.GetValueOrDefault(loop.Source);
        sums[loop.Source] = (bytes + loop.MirroredBytes, reconnects + loop.Reconnects);
    }

    /// <summary>A loop is replaced when the addresses or credentials of its cluster change.</summary>
    private MirrorLoop? LoopOf(LinkRoute route, MirrorLoop? present) =>
        options.AddressOf(route.Destination.Cluster) is not { } cluster ? null
        : present is { IsRestartDue: false } && present.Cluster == cluster ? present
        : new(options with { Cluster = cluster }, route, AnswerWaiters, loop => _ = RestartAsync(loop));

    /// <summary>Stops the loops that the next state lacks. They take no more inputs when this returns.</summary>
    private Task Replace(State next)
    {
        var ended = _state.Loops.Where(loop => loop.Value != next.Loops.GetValueOrDefault(loop.Key)).Select(static loop => loop.Value).OfType<MirrorLoop>().ToList();
        lock (_gate)
        {
            foreach (var loop in ended)
            {
                Count(_ended, loop);
                _endedFigures[loop.Source] = _endedFigures.GetValueOrDefault(loop.Source).Plus(loop.Figures with { RoundTripMs = null });
            }

            _state = next;
        }

        return Task.WhenAll(ended.Select(static loop => loop.DisposeAsync().AsTask()));
    }

    private async Task RestartAsync(MirrorLoop loop)
    {
        await Task.Delay(RestartDelay, options.Clock.Provider, _end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        loop.IsRestartDue = true;
        OnImageChanged();
    }

    private void AnswerWaiters()
    {
        foreach (var waiter in Volatile.Read(ref _waiters))
        {
            Answer(waiter);
        }
    }

    private void Answer(Waiter waiter)
    {
        var state = _state;
        if (waiter.NeedsActive && !options.IsActive())
        {
            waiter.Done.TrySetException(new IOException($"another process of {options.Region} has taken over its mirrors"));
            return;
        }

        // The loops may not have the newest image yet. Then this is called again when they do.
        var image = options.View.Image;
        if (state.Image.Topics.GetValueOrDefault(waiter.Topic) is not { } topic || !ReferenceEquals(topic, image.Topics.GetValueOrDefault(waiter.Topic))
            || state.IsActive != options.IsActive() || !state.Layout.Describes(image)
            || topic.Home == options.Region || !topic.Mirrors.Contains(options.Region) || topic.IsCutDue(options.Region))
        {
            return;
        }

        var own = waiter.Own;
        if (!ReferenceEquals(own?.State, state))
        {
            waiter.Own = own = new(
                state, [.. state.Loops.Where(loop => loop.Key.Source.Region == topic.Home && !state.Layout.ShareOf(loop.Key, topic).IsEmpty).Select(static loop => loop.Value)]);
        }

        var answers = own!.Loops.ConvertAll(loop => loop?.Look(waiter.Topic) ?? default);
        if (answers.TrueForAll(static answer => answer.IsMirrored))
        {
            waiter.Done.TrySetResult();
        }
        else if (answers.Find(static answer => answer.Failure is not null).Failure is { } failure)
        {
            waiter.Done.TrySetException(new MirrorFailedException(failure));
        }
    }

    /// <param name="Loops">Null for a route whose cluster this process cannot reach, because it has no address for it.</param>
    private sealed record State(FederationImage Image, LinkLayout Layout, bool IsActive, Dictionary<LinkRoute, MirrorLoop?> Loops);

    private sealed record LoopsOfTopic(State State, List<MirrorLoop?> Loops);

    private sealed class Waiter(string topic, bool needsActive)
    {
        public string Topic => topic;

        public bool NeedsActive => needsActive;

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The loops with partitions of the topic. They are looked at after each step, so they are found only once for each state.</summary>
        public LoopsOfTopic? Own { get; set; }
    }
}
