using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.RegionControl;

/// <summary>An input of the <see cref="RegionMachine"/>: a call has ended, the ledger has changed, or time has passed.</summary>
/// <param name="Image">The ledger now. Read it before the clock: otherwise a lease could seem older than it is.</param>
/// <param name="LeadingEpoch">The epoch in which this node leads the control quorum; null if it does not.</param>
/// <param name="Call">The call that has ended; null if none has.</param>
public readonly record struct RegionInput(
    FederationImage Image, int? LeadingEpoch, RegionCall? Call = null, object? Result = null, RegionFailure? Failure = null)
{
    /// <summary>Whether the ledger accepts the records that <see cref="FederationRecord.NeedsSafeDefaults"/> marks.</summary>
    public bool HasSafeDefaults { get; init; }
}

/// <summary>
/// The state machine of region control. Its decisions are procedures: iterators that yield a <see cref="RegionCall"/>, and continue when it has ended. So a task with many
/// steps reads from top to bottom, and the same inputs still give the same effects. Procedures remember nothing that has to survive a restart: they begin again from the
/// ledger. Pure; not thread-safe.
/// </summary>
/// <param name="region">The region that the machine acts for; the default value if it only decides for the federation.</param>
/// <param name="maxCalls">How many calls the host carries out at once.</param>
public sealed class RegionMachine(RegionId region, int maxCalls) : IReactor<RegionInput, RegionCall>
{
    private readonly Queue<Job> _ready = new();
    private readonly CallQueue _large = new();
    private readonly CallQueue _small = new();
    private readonly CallQueue _linkReads = new();
    private readonly Dictionary<RegionCall, Job> _calling = new(ReferenceEqualityComparer.Instance);
    private readonly PriorityQueue<(Job Job, RegionCall Pause), (Instant At, long Order)> _timers = new();
    private readonly List<(Job Job, RegionCall.Pause Pause)> _watching = [];
    private long _order;
    private int _running;

    public RegionId Region => region;

    /// <summary>The ledger at the present step.</summary>
    public FederationImage Image { get; private set; } = FederationImage.Empty;

    /// <inheritdoc cref="RegionInput.LeadingEpoch"/>
    public int? LeadingEpoch { get; private set; }

    /// <inheritdoc cref="RegionInput.HasSafeDefaults"/>
    public bool HasSafeDefaults { get; private set; }

    /// <summary>The time of the present step.</summary>
    public Instant Now { get; private set; }

    /// <summary>The same in milliseconds since the Unix epoch, for comparisons with the ledger and with brokers.</summary>
    public long WallMs { get; private set; }

    /// <summary>Whether all procedures have ended.</summary>
    public bool IsIdle => _running == 0;

    /// <summary>The last failure of a procedure that was started with <see cref="Start"/>; null if there is none.</summary>
    public RegionFailure? Failure { get; private set; }

    /// <summary>A bug that the procedures for bundles have. Only tests set it.</summary>
    internal Cuts.CutBug CutBug { get; init; }

    /// <summary>
    /// How many steps of moves the host carries out beside the other calls; 0: they count like those. They carry no records, and the host
    /// and the ledger combine those of many topics.
    /// </summary>
    internal int MaxSmallCalls { get; init; }

    /// <summary>What <see cref="ReplicaChecks"/> has found out for later moves.</summary>
    internal ComparedBundles Compared { get; } = new();

    public Instant? Deadline => _timers.TryPeek(out _, out var next) ? next.At : null;

    /// <summary>Adds a procedure. It begins in the present step, or in the next one.</summary>
    public void Start(IEnumerable<RegionCall> procedure)
    {
        _running++;
        _ready.Enqueue(new(procedure.GetEnumerator(), null));
    }

    /// <summary>Runs a procedure again and again. It should end with a pause. If it fails, the failure is logged once, and it runs again after a delay.</summary>
    public void Repeat(Func<IEnumerable<RegionCall>> round, TimeSpan retryAfter) => Start(Repeated(round, retryAfter));

    public void Step(RegionInput input, Now now, Outbox<RegionCall> outbox)
    {
        HasSafeDefaults = input.HasSafeDefaults;
        (Image, LeadingEpoch, Now, WallMs) = (input.Image, input.LeadingEpoch, now.Monotonic, now.WallMs);
        if (input.Call is { } call && _calling.Remove(call, out var caller))
        {
            QueueOf(call).Running--;
            call.Complete(input.Result);
            End(caller, input.Failure);
        }

        foreach (var (job, pause) in _watching)
        {
            EndIfChanged(job, pause);
        }

        while (_timers.TryPeek(out var timer, out var due) && due.At <= Now)
        {
            _timers.Dequeue();
            Wake(timer.Job, timer.Pause);
        }

        _watching.RemoveAll(static watch => !ReferenceEquals(watch.Job.Call, watch.Pause));
        while (_ready.TryDequeue(out var job))
        {
            Advance(job);
        }

        Begin(_large, maxCalls, outbox);
        Begin(_small, MaxSmallCalls, outbox);

        // The link's credits limit their memory. With the others' limit, they could wait for credits that only a queued append frees.
        Begin(_linkReads, int.MaxValue, outbox);
    }

    private static IEnumerable<RegionCall> Repeated(Func<IEnumerable<RegionCall>> round, TimeSpan retryAfter)
    {
        string? logged = null;
        while (true)
        {
            var attempt = RegionCall.All.One(round()) with { MayFail = true };
            yield return attempt;
            if (attempt.Failure is { } failure)
            {
                if (failure.Message != logged)
                {
                    yield return new RegionCall.Log($"this is tried again: {failure.Message}", IsWarning: true);
                }

                yield return new RegionCall.Pause(retryAfter);
            }

            logged = attempt.Failure?.Message;
        }
    }

    private CallQueue QueueOf(RegionCall call) => call switch
    {
        RegionCall.Execute or RegionCall.CountPartitions or RegionCall.ReadReplicas or RegionCall.AlterHome
            when MaxSmallCalls > 0 => _small,
        LogCopies.LinkRead => _linkReads,
        _ => _large,
    };

    private void Begin(CallQueue queue, int limit, Outbox<RegionCall> outbox)
    {
        for (; queue.Running < limit && queue.Waiting.TryDequeue(out var job); queue.Running++)
        {
            _calling.Add(job.Call!, job);
            outbox.Add(job.Call!);
        }
    }

    // Renewals of leases change the ledger too, but not its topics.
    private bool HasChanged(RegionCall.Pause pause) => (pause.Seen is { } seen && !ReferenceEquals(seen.Topics, Image.Topics)) || pause.Until?.Invoke(Image) == true;

    /// <summary>Returns whether the pause has ended. A condition that throws fails only its own procedure.</summary>
    private bool EndIfChanged(Job job, RegionCall.Pause pause)
    {
        RegionFailure? failure = null;
        try
        {
            if (!HasChanged(pause))
            {
                return false;
            }
        }
        catch (Exception e)
        {
            failure = new(e.Message);
        }

        Wake(job, pause, failure);
        return true;
    }

    private void Wake(Job job, RegionCall pause, RegionFailure? failure = null)
    {
        if (ReferenceEquals(job.Call, pause))
        {
            End(job, failure);
        }
    }

    /// <summary>The call for which the job waits has ended.</summary>
    private void End(Job job, RegionFailure? failure)
    {
        var call = job.Call!;
        (job.Call, call.Failure) = (null, failure);
        if (failure is null || call.MayFail)
        {
            _ready.Enqueue(job);
        }
        else
        {
            Finish(job, failure);
        }
    }

    private void Advance(Job job)
    {
        Group? group;
        try
        {
            job.Call = job.Steps.MoveNext() ? job.Steps.Current : null;

            // A query runs only now, so it can throw like the procedure that has built it.
            group = job.Call is RegionCall.All all ? new(job, new(all.Procedures), all.AtOnce) : null;
        }
        catch (Exception e)
        {
            // For example, another region has sent bytes that are not batches. The other procedures must continue.
            Finish(job, new(e.Message));
            return;
        }

        if (job.Call is { Cluster: null } call)
        {
            call.Cluster = job.Group?.Owner.Call?.Cluster;
        }

        switch (job.Call)
        {
            case null:
                Finish(job, null);
                break;
            case RegionCall.Fail fail:
                Finish(job, new(fail.Message));
                break;
            case RegionCall.Pause pause when EndIfChanged(job, pause):
                break;
            case RegionCall.Pause pause:
                if (pause.Time is { } time)
                {
                    _timers.Enqueue((job, pause), (Now + time, ++_order));
                }

                if (pause is not { Seen: null, Until: null })
                {
                    _watching.Add((job, pause));
                }

                break;
            case RegionCall.All:
                Fill(group!);
                break;
            default:
                QueueOf(job.Call).Waiting.Enqueue(job);
                break;
        }
    }

    private void Finish(Job job, RegionFailure? failure)
    {
        job.Call = null;
        job.Steps.Dispose();
        if (job.Group is { } group)
        {
            group.Running--;
            group.Failure ??= failure;
            Fill(group);
        }
        else
        {
            _running--;
            Failure = failure ?? Failure;
        }
    }

    /// <summary>Starts more procedures of a group, unless one has failed. Continues the group's owner when none runs any more.</summary>
    private void Fill(Group group)
    {
        while (group.Failure is null && group.Running < group.AtOnce && group.Waiting.TryDequeue(out var procedure))
        {
            group.Running++;
            _ready.Enqueue(new(procedure.GetEnumerator(), group));
        }

        if (group.Running == 0)
        {
            End(group.Owner, group.Failure);
        }
    }

    /// <summary>The calls that share a limit.</summary>
    private sealed class CallQueue
    {
        public Queue<Job> Waiting { get; } = new();

        public int Running { get; set; }
    }

    /// <summary>A running procedure.</summary>
    private sealed class Job(IEnumerator<RegionCall> steps, Group? group)
    {
        public IEnumerator<RegionCall> Steps => steps;

        public Group? Group => group;

        /// <summary>What it waits for; null if it can continue.</summary>
        public RegionCall? Call { get; set; }
    }

    /// <summary>The procedures of a <see cref="RegionCall.All"/>.</summary>
    private sealed record Group(Job Owner, Queue<IEnumerable<RegionCall>> Waiting, int AtOnce)
    {
        public int Running { get; set; }

        public RegionFailure? Failure { get; set; }
    }
}
