using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Recovery;

/// <summary>
/// Procedures that advance the stamp of the machine's cluster, and tell the ledger if the cluster lacks a stamp that the ledger remembers.
/// Several processes may run them at once. Nothing waits for them if the ledger does not answer. Pure.
/// </summary>
internal sealed class StampCheck(RegionMachine machine)
{
    /// <summary>The time between two stamps while the cluster's federated topics change.</summary>
    public static readonly TimeSpan BusyInterval = TimeSpan.FromSeconds(5);

    /// <summary>The same otherwise. Each stamp is a record in the ledger.</summary>
    public static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    /// <summary>For each call. Producers may wait meanwhile.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>A command has at most 4 MiB.</summary>
    private const int NamesPerCommand = 10_000;

    private const int GroupsAtOnce = 8;

    private Instant _stampedAt = machine.Now;
    private object? _stampedTopics;
    private long _stampedEndSum;
    private long _endSum;
    private Instant? _failingSince;

    private string Cluster => machine.Image.ViewedCluster(machine.Region);

    /// <summary>Whether the ledger knows a rollback that it did not know in an earlier image.</summary>
    public bool IsNews(FederationImage image, FederationImage before) =>
        image.StampsOf(Cluster).Unlisted is { } rollback && rollback != before.StampsOf(Cluster).Unlisted;

    /// <summary>Tells the procedures whether the cluster has got records.</summary>
    /// <param name="homes">The replicas that accept writes.</param>
    public void NoteEnds(IEnumerable<ReplicaState> homes) => _endSum = homes.Sum(static replica => replica.Ends.Sum());

    /// <summary>Adds the procedure that advances the stamp to the machine.</summary>
    public void Start() => machine.Repeat(Advance, BusyInterval);

    /// <summary>Checks the remembered stamps. It writes only if one seems to be missing.</summary>
    public RegionCall Verify() => All.One(Check(machine.Image.StampsOf(Cluster), advances: false)) with { MayFail = true };

    /// <summary>One check.</summary>
    /// <param name="remembered">What the ledger had before the first call.</param>
    internal static IEnumerable<RegionCall> Run(
        string cluster, IReadOnlyList<ClusterStamp> remembered, bool advances, bool isOnKafka, StampBug bug = StampBug.None)
    {
        foreach (var stamp in remembered.TakeWhile(_ => !advances))
        {
            var read = new StampCall.Read(stamp.Offset) { Limit = Timeout };
            yield return read;
            advances = !read.Result.Confirms(stamp);
        }

        if (!advances)
        {
            yield break;
        }

        // After this, the leader shows all earlier records. So a stamp that it does not show is lost.
        var append = new StampCall.Append { Limit = Timeout };
        yield return append;
        ClusterStamp? lost = null;
        foreach (var stamp in remembered.OrderBy(static stamp => stamp.AtMs))
        {
            if (stamp.Offset >= append.Result.Offset)
            {
                lost = stamp;
            }
            else if (bug != StampBug.OnlyOffsetsCompared)
            {
                var read = new StampCall.Read(stamp.Offset) { Limit = Timeout };
                yield return read;
                if (read.Result.Stamp is null && !read.Result.Confirms(stamp))
                {
                    yield return new Fail($"the leader of {ClusterStamp.Topic} has changed");
                }

                lost = read.Result.Confirms(stamp) ? lost : stamp;
            }
        }

        // A binary search for the last stamp from before the rollback.
        long? keptMs = null;
        for (long from = 0, to = Math.Min(lost?.Offset ?? 0, append.Result.Offset); from < to;)
        {
            var read = new StampCall.Read(from + ((to - from) / 2)) { Limit = Timeout };
            yield return read;
            var isKept = read.Result.Stamp?.AtMs < lost!.AtMs;
            keptMs = isKept ? read.Result.Stamp!.AtMs : keptMs;
            (from, to) = isKept || read.Offset < read.Result.LogStart ? (read.Offset + 1, to) : (from, read.Offset);
        }

        var rollback = lost is null ? null : new Rollback(keptMs, lost.AtMs);
        var note = new FederationCommand.NoteStamp(cluster, remembered, append.Result, rollback) { IsOnKafka = isOnKafka, Bug = bug };
        yield return new Execute(note) { Limit = Timeout };
    }

    private IEnumerable<RegionCall> Check(RememberedStamps known, bool advances)
    {
        var kind = new ReadKind { Limit = Timeout };
        yield return kind;
        yield return All.One(Run(Cluster, known.Stamps, advances, kind.Result == ClusterKind.ApacheKafka));
    }

    private IEnumerable<RegionCall> Advance()
    {
        var (image, endSum) = (machine.Image, _endSum);
        var known = image.StampsOf(Cluster);
        var hasChanged = known.Stamps.Length != 1 || endSum != _stampedEndSum || !ReferenceEquals(image.Topics, _stampedTopics);
        if (machine.HasSafeDefaults && (hasChanged || machine.Now - _stampedAt >= IdleInterval)
            && StampRules.NeedsStamps(image, machine.Region))
        {
            var attempt = All.One(Check(known, advances: true)) with { MayFail = true };
            yield return attempt;
            if (attempt.Failure is null)
            {
                (_stampedAt, _stampedTopics, _stampedEndSum, _failingSince) = (machine.Now, image.Topics, endSum, null);
            }
            else if (machine.Now - (_failingSince ??= machine.Now) >= IdleInterval)
            {
                // Findings report a cluster or a ledger that is down, but not a cluster that refuses the topic.
                yield return new Fail($"cluster {Cluster} gets no stamps, which would show old disks: {attempt.Failure.Message}");
            }
        }

        if (machine.Image.StampsOf(Cluster) is { Unlisted: { } rollback } after)
        {
            yield return All.One(after.IsOnKafka ? RemoveMembers() : []);
            yield return All.One(ReportLocalTopics(rollback));
        }

        yield return new Pause(BusyInterval) { Until = now => IsNews(now, image) };
    }

    /// <summary>They may be beyond the ends of the logs. Our coordinators remove them before they load their groups.</summary>
    private static IEnumerable<RegionCall> RemoveMembers()
    {
        var groups = new TenantCall.ReadNamedGroups(static _ => true);
        yield return groups;
        var running = groups.Result.Where(static group => group.Members.Count > 0);
        yield return new All(running.Select(static group => new[] { new TenantCall.RemoveMembers(group) }), GroupsAtOnce);
    }

    private IEnumerable<RegionCall> ReportLocalTopics(Rollback rollback)
    {
        var list = new StampCall.ListTopics(rollback.KeptMs);
        yield return list;
        foreach (var names in list.Result.Chunk(NamesPerCommand))
        {
            yield return new Execute(new FederationCommand.NoteLocalLosses(Cluster, rollback, names, IsLast: false));
        }

        yield return new Execute(new FederationCommand.NoteLocalLosses(Cluster, rollback, [], IsLast: true));
        yield return new Log($"cluster {Cluster} has lost data: {rollback.Describe()}", IsWarning: true);
    }
}
