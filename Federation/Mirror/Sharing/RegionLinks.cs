using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Federation.Mirror.Destination;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Mirror.Sharing;

/// <summary>
/// This process among the link processes of its region. Carries out its <see cref="LinkMembership"/>, and joins the mirrors of all processes for the region's active control
/// node. Disposing it gives this process's partitions to the others. Thread-safe.
/// </summary>
internal sealed partial class RegionLinks(MirrorOptions options, MirrorLoops loops, OtherProcesses others) : IAsyncDisposable
{
    private static readonly TimeSpan ReadInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromSeconds(2);

    private readonly ILogger _logger = options.Logger;
    private readonly Lock _membersGate = new();
    private readonly LinkMembership _membership = new(options.Region.Name, options.Process);
    private readonly Lock _mirrorsGate = new();
    private readonly RegionMirrors _mirrors = new(options.Region, options.Process);
    private readonly Dictionary<(string Process, string Source), long> _bytesOfOthers = [];
    private readonly Dictionary<(string Process, string Source), LinkFigures> _figuresOfOthers = [];
    private readonly CancellationTokenSource _stop = new();
    private LinkLayout _layout = LinkLayout.Empty;
    private Task _running = Task.CompletedTask;
    private string? _logged;

    /// <summary>Whether this process should have partitions. Without the changes of the ledger, it would not learn of new topics.</summary>
    public bool CanWork => !_stop.IsCancellationRequested && options.View.Trouble is null && options.CanWork();

    /// <summary>Begins to watch the other processes. Call it when this one answers them.</summary>
    public void Start() => _running = options.Node is null ? _running : Task.Run(RunAsync);

    /// <inheritdoc cref="MirrorNode.RegionStatus"/>
    public List<PartitionMirrorStatus> Status()
    {
        lock (_mirrorsGate)
        {
            var now = options.Clock.Monotonic;
            _mirrors.Follow(options.View.Image);
            _mirrors.Note(options.Process, loops.Status(), now);
            return _mirrors.Read(process => others.Find(process)?.IsSilent == true, now);
        }
    }

    /// <inheritdoc cref="MirrorNode.RegionBytes"/>
    public Dictionary<RegionId, long> MirroredBytes()
    {
        var all = loops.Mirrored().ToDictionary(static source => source.Key, static source => source.Value.Bytes);
        lock (_mirrorsGate)
        {
            foreach (var ((_, source), bytes) in _bytesOfOthers.Where(static pair => RegionId.IsLegal(pair.Key.Source)))
            {
                all[new(source)] = all.GetValueOrDefault(new(source)) + bytes;
            }
        }

        return all;
    }

    /// <inheritdoc cref="MirrorNode.RegionFigures"/>
    public Dictionary<RegionId, LinkFigures> Figures()
    {
        var (all, sharers) = (loops.Figures(), LinkRules.SharersOf(options.View.Image, options.Region.Name));
        lock (_mirrorsGate)
        {
            foreach (var ((process, source), figures) in _figuresOfOthers)
            {
                if (RegionId.IsLegal(source) && sharers.Contains(process))
                {
                    all[new(source)] = all.GetValueOrDefault(new(source)).Plus(figures);
                }
            }
        }

        return all;
    }

    /// <summary>Keeps what the loops know about the homes' logs, if partitions are about to change their routes.</summary>
    public void BeforeLoopsChange()
    {
        if (_layout != (_layout = _layout.Follow(options.View.Image)) && options.IsActive())
        {
            Status();
        }
    }

    /// <inheritdoc cref="MirrorNode.RefreshAsync"/>
    public async Task RefreshAsync() =>
        await ReadOthersAsync().WaitAsync(ReadInterval / 2, options.Clock.Provider).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <inheritdoc cref="MirrorNode.WaitUntilMirroredAsync"/>
    public async Task WaitUntilMirroredAsync(string topic, CancellationToken cancel)
    {
        while (true)
        {
            await loops.WaitUntilMirroredAsync(topic, needsActive: true, cancel).ConfigureAwait(false);
            var (version, owners) = OwnersOf(topic);
            var answers = await Task.WhenAll(owners.Where(owner => owner != options.Process).Select(
                async owner => others.Find(owner) is { } other ? await other.AwaitMirrorAsync(topic, version, cancel).ConfigureAwait(false) : null)).ConfigureAwait(false);
            if (Array.Find(answers, static answer => answer is { HasFailure: true }) is { } failed)
            {
                throw new MirrorFailedException(failed.Failure);
            }

            if (owners.Count > 0 && Array.TrueForAll(answers, static answer => answer is not null) && owners.SequenceEqual(OwnersOf(topic).Owners))
            {
                return;
            }

            await Task.Delay(AskAgainAfter, options.Clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        if (options.View.Trouble is null && _membership.Leave(options.View.Image) is { } leave)
        {
            // If this fails, the others notice that this process does not answer.
            await SendAsync(leave, CancellationToken.None).ConfigureAwait(false);
        }

        others.Dispose();
    }

    private (long Version, IReadOnlyList<string> Owners) OwnersOf(string topic)
    {
        lock (_mirrorsGate)
        {
            var image = options.View.Image;
            _mirrors.Follow(image);
            return (image.Version, _mirrors.OwnersOf(topic));
        }
    }

    // Nothing here waits for another machine: one that hangs must not make the others seem silent.
    private async Task RunAsync()
    {
        var pings = new Dictionary<OtherProcess, Task>();
        var (change, read) = (Task.CompletedTask, Task.CompletedTask);
        while (!_stop.IsCancellationRequested)
        {
            others.Follow();
            pings = others.All.ToDictionary(static other => other, other => pings.GetValueOrDefault(other) is { IsCompleted: false } ping ? ping : PingAsync(other));
            if (NextChange() is { } command && change.IsCompleted)
            {
                change = SendAsync(command, _stop.Token);
            }

            if (read.IsCompleted && pings.Count > 0 && options.IsActive())
            {
                read = Task.WhenAll(ReadOthersAsync(), Task.Delay(ReadInterval - AskAgainAfter, options.Clock.Provider, _stop.Token));
            }

            await Task.Delay(LinkMembership.Interval, options.Clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll([change, read, .. pings.Values]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private FederationCommand.ChangeLinkProcesses? NextChange()
    {
        var (canWork, isCurrent, image) = (CanWork, options.View.Trouble is null, options.View.Image);
        lock (_membersGate)
        {
            if (canWork)
            {
                _membership.Works(options.Process, options.Clock.Monotonic);
            }

            return _membership.Next(image, isCurrent, options.Clock.Monotonic);
        }
    }

    private async Task PingAsync(OtherProcess other)
    {
        if (await other.PingAsync(_stop.Token).ConfigureAwait(false) is { CanWork: true })
        {
            lock (_membersGate)
            {
                _membership.Works(other.Name, options.Clock.Monotonic);
            }
        }
    }

    private Task ReadOthersAsync() => others.All.Count == 0 ? Task.CompletedTask
        : Task.WhenAll(LinkRules.SharersOf(options.View.Image, options.Region.Name).Select(others.Find).OfType<OtherProcess>().Where(static other => !other.IsSilent).Select(ReadAsync));

    private async Task ReadAsync(OtherProcess other)
    {
        var asked = options.Clock.Monotonic;
        if (await other.ReadMirrorsAsync(_stop.Token).ConfigureAwait(false) is not { } answer)
        {
            return;
        }

        lock (_mirrorsGate)
        {
            _mirrors.Follow(options.View.Image);
            _mirrors.Note(other.Name, MirrorMessages.Read(answer, options.Region), asked);
            foreach (var (source, bytes) in answer.Bytes)
            {
                _bytesOfOthers[(other.Name, source)] = bytes;
            }

            foreach (var (source, figures) in answer.Figures)
            {
                _figuresOfOthers[(other.Name, source)] = MirrorMessages.Read(figures);
            }
        }
    }

    private async Task SendAsync(FederationCommand.ChangeLinkProcesses command, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(ChangeLimit, options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        string? problem;
        try
        {
            problem = options.Execute is { } execute ? (await execute(command, both.Token).ConfigureAwait(false)).Message : "this process cannot change the ledger";
        }
        catch (Exception e)
        {
            // The next round sends the change again, whatever the reason was.
            problem = e is OperationCanceledException ? "the control ledger does not answer in time" : e.Message;
        }

        if (problem is null)
        {
            LogChanged(string.Join(", ", LinkRules.SharersOf(options.View.Image, command.Region)), command.Region);
        }
        else if (problem != _logged && !_stop.IsCancellationRequested)
        {
            LogNotChanged(command.Region, problem);
        }

        _logged = problem;
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "the link processes {Processes} now have the mirrors of {Region}")]
    private partial void LogChanged(string processes, string region);

    [LoggerMessage(Level = LogLevel.Warning, Message = "the mirrors of {Region} stay with their link processes for now: {Reason}")]
    private partial void LogNotChanged(string region, string reason);
}
