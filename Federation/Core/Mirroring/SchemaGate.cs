using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>
/// The destination's part of <see cref="SchemaOrder"/>: knows which pushes of one stream may be appended. It reads the end of its own
/// region's schema log only when the source has more than it knows of. Pure; not thread-safe.
/// </summary>
internal sealed class SchemaGate(RegionId region)
{
    /// <summary>How long batches may wait. They use up the credits that other tenants, and the schemas, need too.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(5);

    private readonly Dictionary<string, SchemaWait> _logs = new(StringComparer.Ordinal);
    private readonly List<SchemaWait> _delayed = [];
    private long _lastRead;

    public Instant? Deadline => _delayed.Count == 0 ? null : _delayed.Min(static wait => wait.DueAt);

    /// <summary>Whether a push may be appended. If not, its partition is in a later <see cref="SchemaVerdict"/>.</summary>
    public bool Admits(MirroredPartition partition, long check)
    {
        if (check == 0 || WaitOf(partition.Topic.SchemaLog) is var wait && check <= wait.Admitted)
        {
            return true;
        }

        wait.Partitions.Add(partition);
        if (wait is { Needs.Count: > 0, Read: 0, DueAt: null })
        {
            Delay(wait, default);
        }

        return false;
    }

    public SchemaVerdict OnNeed(MirrorInput.SchemasNeeded needed, FederationImage image, Instant now, Outbox<MirrorEffect> outbox)
    {
        // The oldest need stays, so that its records pass even if schemas are registered all the time.
        var wait = WaitOf(needed.Log);
        if (wait.Needs.Count == 0)
        {
            (wait.Since, wait.Delays) = (now, 0);
        }
        else if (wait.Needs.Count > 1 || wait.Needs[0].Need == needed.Need)
        {
            wait.Needs.RemoveAt(wait.Needs.Count - 1);
        }

        wait.Needs.Add(needed);
        var verdict = Admit(wait, image, now);
        if (wait is { Needs.Count: > 0, Read: 0, DueAt: null })
        {
            Read(wait, image, outbox);
        }

        return verdict;
    }

    public SchemaVerdict OnRead(MirrorInput.SchemaEndRead read, FederationImage image, Instant now)
    {
        if (!_logs.TryGetValue(read.Log, out var wait) || wait.Read != read.Attempt)
        {
            return SchemaVerdict.None;
        }

        (wait.Read, wait.End) = (0, read.End);
        var verdict = Admit(wait, image, now);
        wait.Partitions.RemoveWhere(static partition => partition.Phase != CopyPhase.Held && partition.Waiting.Count == 0);
        if (wait.Needs.Count > 0 && wait.Partitions.Count > 0)
        {
            Delay(wait, now + Backoff.After(++wait.Delays, FirstDelay, MaxWait));
        }

        if (wait.Needs.Count == 0 || now - wait.Since < MaxWait)
        {
            return verdict;
        }

        var why = read.Error is null ? WhyHeld(wait, image, wait.Needs[^1].Need) : $"{region} cannot read them: {read.Error}";
        return new([.. wait.Partitions], $"its records wait for the schemas in {read.Log}: {why}");
    }

    /// <summary>Asks both sides again, because a failover or a deletion of the log lowers what the source needs.</summary>
    public void OnDeadline(FederationImage image, Instant now, Outbox<MirrorEffect> outbox)
    {
        foreach (var wait in _delayed.FindAll(wait => wait.DueAt <= now))
        {
            _delayed.Remove(wait);
            wait.DueAt = null;
            Read(wait, image, outbox);
            if (wait.Partitions.FirstOrDefault(static partition => partition.Topic.Handle != 0) is { } waiting)
            {
                outbox.Add(new MirrorEffect.SendSchemaCheck(waiting.Topic.Handle));
            }
        }
    }

    /// <summary>Call this when a mirror is opened: its cluster may have lost records.</summary>
    public void ForgetEnd(string log)
    {
        if (_logs.TryGetValue(log, out var wait))
        {
            wait.ReadWith = null;
        }
    }

    /// <summary>The next stream counts its checks from 1 again.</summary>
    public void Clear()
    {
        _logs.Clear();
        _delayed.Clear();
    }

    private SchemaVerdict Admit(SchemaWait wait, FederationImage image, Instant now)
    {
        var met = wait.Needs.FindLastIndex(needed => WhyHeld(wait, image, needed.Need) is null);
        if (met < 0)
        {
            return SchemaVerdict.None;
        }

        (wait.Admitted, wait.Since, wait.Delays) = (wait.Needs[met].Check, now, 0);
        wait.Needs.RemoveRange(0, met + 1);
        var verdict = new SchemaVerdict([.. wait.Partitions], WhyHeld: null);
        wait.Partitions.Clear();
        return verdict;
    }

    private string? WhyHeld(SchemaWait wait, FederationImage image, SchemaNeed need)
    {
        // The replica may have been truncated since an earlier image.
        var log = image.Topics.GetValueOrDefault(wait.Log);
        return SchemaOrder.WhyHeld(log, region, ReferenceEquals(log, wait.ReadWith) ? wait.End : 0, need);
    }

    private void Read(SchemaWait wait, FederationImage image, Outbox<MirrorEffect> outbox)
    {
        (wait.Read, wait.End, wait.ReadWith) = (++_lastRead, 0, image.Topics.GetValueOrDefault(wait.Log));
        outbox.Add(new MirrorEffect.ReadSchemaEnd(wait.Log, wait.Read));
    }

    private void Delay(SchemaWait wait, Instant until)
    {
        wait.DueAt = until;
        _delayed.Add(wait);
    }

    private SchemaWait WaitOf(string log) => _logs.TryGetValue(log, out var wait) ? wait : _logs[log] = new(log);

    private sealed class SchemaWait(string log)
    {
        public string Log => log;

        /// <summary>Pushes with this check or an earlier one may be appended.</summary>
        public long Admitted { get; set; }

        /// <summary>The oldest and the newest need that is not met.</summary>
        public List<MirrorInput.SchemasNeeded> Needs { get; } = [];

        /// <summary>Since when no need was met.</summary>
        public Instant Since { get; set; }

        /// <summary>Those whose next batches wait, and those that are held.</summary>
        public HashSet<MirroredPartition> Partitions { get; } = [];

        /// <summary>The end offset of this region's replica; 0 if it is unknown.</summary>
        public long End { get; set; }

        /// <summary>The log in the image when <see cref="End"/> was asked for.</summary>
        public FederatedTopic? ReadWith { get; set; }

        /// <summary>The attempt of the read that runs; 0 for none.</summary>
        public long Read { get; set; }

        public Instant? DueAt { get; set; }

        public int Delays { get; set; }
    }
}

/// <param name="WhyHeld">Why the partitions have to give up their waiting batches and pause; null if they may try to continue.</param>
internal readonly record struct SchemaVerdict(MirroredPartition[] Partitions, string? WhyHeld)
{
    public static SchemaVerdict None => new([], null);
}
