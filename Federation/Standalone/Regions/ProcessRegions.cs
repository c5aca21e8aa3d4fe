namespace Federation.Standalone.Regions;

/// <summary>Owns the regions of a process. `fed demo` can stop one of them, and start it again. Thread-safe.</summary>
internal sealed class ProcessRegions : IAsyncDisposable
{
    private readonly TaskCompletionSource<string> _brokerStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _changing = new(1);
    private readonly Dictionary<string, RegionContext> _contexts = [];
    private readonly Dictionary<string, IDisposable> _disconnected = [];
    private volatile RegionHost[] _running = [];
    private bool _isClosed;

    public IReadOnlyList<RegionHost> Running => _running;

    /// <summary>Completes with a readable description when a broker has stopped by itself.</summary>
    public Task<string> BrokerStopped => _brokerStopped.Task;

    /// <summary>Starts the parts that serve Kafka clients and other regions. Call it once, at the start of the process.</summary>
    public async Task StartAllAsync(IReadOnlyList<RegionContext> contexts, CancellationToken cancel)
    {
        var starting = contexts.Select(region => RegionHost.StartAsync(_contexts[region.Region.Name] = region, cancel)).ToList();
        try
        {
            await Task.WhenAll(starting).ConfigureAwait(false);
        }
        finally
        {
            starting.FindAll(static start => start.IsCompletedSuccessfully).ForEach(start => Add(start.Result));
        }
    }

    /// <summary>A region of this process, running or not; null if it has none of this name.</summary>
    public RegionContext? Find(string name) => _contexts.GetValueOrDefault(name);

    /// <summary>Stops a region without handing over its topics. Returns why that is refused; null when it is stopped.</summary>
    public Task<string?> StopAsync(RegionContext region) => ChangeAsync(region, async host =>
    {
        if (host is null)
        {
            return null;
        }

        if (_running.Length == 1)
        {
            return $"{region.Region} is the only region that runs, so no other one could start it again. Ctrl+C stops `fed up`";
        }

        _running = Array.FindAll(_running, other => other != host);
        Disconnect(region);
        await host.DisposeAsync().ConfigureAwait(false);
        return null;
    });

    /// <summary>Starts a stopped region on its data. Returns why that is refused; null when it runs.</summary>
    public Task<string?> StartAsync(RegionContext region, CancellationToken cancel) => ChangeAsync(region, async host =>
    {
        if (!region.Ledger.Image.Regions.ContainsKey(region.Region.Name))
        {
            return $"{region.Region} was removed from the federation";
        }

        if (host is null)
        {
            Add(await RestartAsync(region, cancel).ConfigureAwait(false));
            await Task.WhenAll(_running.Select(each => each.ProbeAsync(cancel))).ConfigureAwait(false);
        }

        return null;
    });

    /// <summary>Refuses further changes, and closes the HTTP front ends together: each waits some seconds for its requests.</summary>
    public async Task CloseHttpAsync()
    {
        await _changing.WaitAsync().ConfigureAwait(false);
        _isClosed = true;
        _changing.Release();
        await Task.WhenAll(_running.Select(static region => region.CloseHttpAsync())).ConfigureAwait(false);
    }

    /// <summary>Call <see cref="CloseHttpAsync"/> first.</summary>
    public async ValueTask DisposeAsync()
    {
        await Disposal.ReverseAsync(Interlocked.Exchange(ref _running, [])).ConfigureAwait(false);
        foreach (var peer in _disconnected.Values)
        {
            peer.Dispose();
        }
    }

    private async Task<RegionHost> RestartAsync(RegionContext region, CancellationToken cancel)
    {
        PortCheck.Run([region.Options], "restart `fed up` with --port-offset");
        RegionHost? host = null;
        var federation = region.Federation with { IsStarted = () => _running.Any(each => each == host) && region.Federation.IsStarted() };
        host = await RegionHost.StartAsync(new(region.Options, region.Slot, federation), cancel).ConfigureAwait(false);
        try
        {
            await host.StartControlAsync(cancel).ConfigureAwait(false);
            await host.StartRegistryAsync(cancel).ConfigureAwait(false);
            return host;
        }
        catch
        {
            Disconnect(region);
            await host.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <param name="change">Gets the region's host; null if the region is stopped.</param>
    private async Task<string?> ChangeAsync(RegionContext region, Func<RegionHost?, Task<string?>> change)
    {
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            return _isClosed || !region.Federation.IsStarted()
                ? "`fed up` is starting or stopping"
                : await change(Array.Find(_running, host => host.Region == region.Region)).ConfigureAwait(false);
        }
        finally
        {
            _changing.Release();
        }
    }

    private void Disconnect(RegionContext region)
    {
        using var earlier = _disconnected.GetValueOrDefault(region.Region.Name);
        _disconnected[region.Region.Name] =
            region.Federation.Peers.Disconnect(region.Region, region.Options.Control!.Api.Url, "stopped by `fed demo stop`");
    }

    private void Add(RegionHost region)
    {
        _running = [.. _running, region];
        foreach (var cluster in region.Clusters)
        {
            _ = WatchAsync(cluster.UntilBrokerStopsAsync());
        }

        async Task WatchAsync(Task<string> stopped) => _brokerStopped.TrySetResult(await stopped.ConfigureAwait(false));
    }
}
