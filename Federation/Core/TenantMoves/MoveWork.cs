using Federation.Core.RegionControl;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>Keeps the copies of a moving tenant close to their source, and decides when the move tries to switch. Pure.</summary>
internal sealed class MoveWork(MoveRun run, long number)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    // The pauses between the attempts that clients notice.
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestBackoff = TimeSpan.FromMinutes(5);

    private readonly RegionMachine _machine = run.Machine;
    private volatile MoveProgress _progress = new(run.Tenant.Name, number);
    private Instant _nextAttempt;
    private Instant? _sharedBehindSince;
    private int _pausedAttempts;

    public MoveRun Run => run;

    public TopicCopies Topics { get; } = new(run, number);

    public GroupCopies Groups { get; } = new(run);

    public CatchUpWatch CatchUp { get; } = new(run.To, run.IsToKafka);

    /// <summary>Thread-safe.</summary>
    public MoveProgress Progress { get => _progress; set => _progress = value; }

    public string? CopyProblem { get; private set; }

    public string? SwitchProblem { get; private set; }

    /// <summary>One round. If the target soon has what the source had at its beginning, the rest will be copied quickly too.</summary>
    /// <param name="result">Gets whether the move may try to switch.</param>
    public IEnumerable<RegionCall> Copy(Action<bool> result)
    {
        var (source, target, began) = (run.Source(), run.Target(), _machine.Now);
        var shared = new SharedLogs(run);
        yield return All.Calls([source.Read(withSettings: true), target.Read(), shared.ReadSource()]);
        source.RequireLeaders();
        var reading = _machine.Now - began;
        yield return All.One(Topics.Match(source, target));
        for (var end = _machine.Now + TimeSpan.FromSeconds(1); Topics.WhyBehind(source, Stable) is not null && _machine.Now < end;)
        {
            yield return run.Wait(Poll);
            yield return All.One(Topics.Follow());
        }

        var logs = source.Topics.Values.SelectMany(topic => topic.Logs.Select((log, i) =>
            (Name: $"{topic.Name}-{i}", Log: log, Status: Topics.Status.GetValueOrDefault((topic.Name, i))))).ToList();
        var behind = logs.ConvertAll(static one =>
            (one.Name, Left: Math.Max(0, one.Log.End - Math.Max(one.Log.Start, one.Status?.CopyLogEnd ?? 0))));
        var isBehind = Topics.WhyBehind(source, Stable) is not null;
        CatchUp.Observe(isBehind ? behind : [], _machine.Now);
        Progress = Progress with
        {
            Topics = source.Topics.Count,
            Records = logs.Sum(static one => one.Log.End - one.Log.Start),
            LeftRecords = behind.Sum(static one => one.Left),
        };
        var failed = logs.Find(static one => one.Status?.Error is not null);
        CopyProblem = MoveConflicts.WhyNoSwitch(_machine.Image, _machine.Region, run.Tenant, run.Move)
            ?? (failed.Status is null ? null : $"{failed.Name} is not copied: {failed.Status.Error}");
        yield return All.One(shared.AwaitTarget(TimeSpan.FromSeconds(1)));
        var lacked = shared.WhyBehind();
        _sharedBehindSince = lacked is null ? null : _sharedBehindSince ?? _machine.Now;
        CopyProblem ??= _machine.Now - _sharedBehindSince >= CatchUpWatch.Patience ? lacked : null;
        var isReady = CopyProblem is null && lacked is null && !isBehind && _machine.Now >= _nextAttempt;
        result(isReady);

        // Reading a tenant with many topics takes the clusters' time.
        yield return All.Calls(isReady ? [] : [run.Wait(Poll + (4 * reading))]);
    }

    /// <param name="problem">Null if the attempt has succeeded.</param>
    public void EndAttempt(string? problem, bool hasPausedClients)
    {
        var wait = hasPausedClients ? Backoff.After(++_pausedAttempts, FirstBackoff, LongestBackoff) : FirstBackoff;
        (SwitchProblem, _nextAttempt) = (problem, _machine.Now + wait);
    }

    private static long Stable(MovedTopic topic, SampledLog log) => log.Stable;
}
