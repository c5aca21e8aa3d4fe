using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Grants;

/// <summary>
/// The procedure that gives each cluster of a region the copies that its readers need, and no others. It chooses the next one of the
/// <see cref="CopySteps"/> from the ledger and the links' progress, so it calls no cluster while all is well. Pure.
/// </summary>
internal sealed class CopyKeeper
{
    private const int StepsAtOnce = 16;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    // Elections, moves of homes and repairs usually end within this time.
    private static readonly TimeSpan Tolerated = TimeSpan.FromSeconds(10);

    private readonly RegionMachine _machine;
    private readonly CopyLinks _links;
    private readonly HashSet<(string Cluster, string Topic)> _busy = [];
    private readonly Dictionary<(string Cluster, string Topic), (Instant Since, Instant RetryAt)> _failing = [];
    private volatile ImmutableDictionary<(string Cluster, string Topic), string> _problems =
        ImmutableDictionary<(string, string), string>.Empty;

    public CopyKeeper(RegionMachine machine)
    {
        (_machine, _links) = (machine, new(machine));
        machine.Repeat(Round, Interval);
    }

    /// <summary>Why copies get no records, or are not deleted. Thread-safe.</summary>
    public IEnumerable<(string Topic, string Text)> Problems => _problems.Select(static problem => (problem.Key.Topic, problem.Value));

    private IEnumerable<RegionCall> Round()
    {
        var seen = _machine.Image;
        yield return All.One(_links.Follow());
        var needed = _machine.Image.NeededCopies(_machine.Region).Select(static one => (one.Cluster, one.Topic.ClusterName)).ToHashSet();
        var all = _links.Copies.Select(static copy => (copy.Cluster, copy.Topic)).Union(needed).ToList();
        foreach (var key in all.Union(_failing.Keys).Except(_busy).OrderBy(key => _failing.GetValueOrDefault(key).RetryAt).ToList())
        {
            var isFailing = _failing.TryGetValue(key, out var failing);
            if (Next(key.Item1, key.Item2, needed.Contains(key), isFailing && _machine.Now - failing.Since >= Tolerated) is not { } step)
            {
                Forget(key);
            }
            else if (_busy.Count < StepsAtOnce && (!isFailing || failing.RetryAt <= _machine.Now))
            {
                _busy.Add(key);
                _machine.Start(Run(key, step));
            }
        }

        if (all.Count + _busy.Count == 0 && _machine.Image.Grants.IsEmpty)
        {
            yield return new Pause(null) { Until = static image => !image.Grants.IsEmpty || !image.SharedCopies.IsEmpty };
        }

        // A failover changes the ledger several times for each topic, and each round looks at all copies.
        var isWorking = _busy.Count > 0 || _links.Copies.Any(static copy => copy.State == SharedCopyState.Filling);
        yield return new Pause(Poll / 5);
        yield return new Pause(isWorking ? Poll : Interval) { Until = image => image.Version != seen.Version };
    }

    /// <summary>Null if there is nothing to do.</summary>
    private IEnumerable<RegionCall>? Next(string cluster, string name, bool isNeeded, bool hasWaited)
    {
        var (image, region) = (_machine.Image, _machine.Region);
        if (image.CopyOn(cluster, name) is not { } copy)
        {
            return isNeeded ? CopySteps.Begin(_machine, cluster, image.Topics[name]) : null;
        }

        if (image.IsInMove(copy, region))
        {
            return null;
        }

        // Until the owner's old copy on this cluster is deleted, the topic belongs to that too.
        var (steps, topic) = (new CopySteps(_machine, copy), image.TopicOf(copy));
        var isKept = image.OldCopyOn(image.FindCluster(cluster)!, copy.Owner.Name)?.Topics.ContainsKey(name) == true;
        var isWanted = topic is not null && topic.IsIn(region) && (isNeeded || isKept);
        if (!isWanted || copy.State == SharedCopyState.Deleting)
        {
            return steps.Delete(isReplaced: isWanted);
        }

        var status = _links.StatusOf(copy);
        var failed = status.Where(static one => one.Error is not null).MaxBy(static one => one.Fault == MirrorFault.Diverged);
        if (!image.IsCurrent(copy, region) || failed is not null)
        {
            return steps.Align(failed is null ? null : $"partition {failed.Partition}: {failed.Error}", hasWaited);
        }

        var hasCaughtUp = status.Count > 0 && status.All(static one => one is { LagRecords: 0 } or { LagRecords: > 0, IsFilling: false });
        return copy.State == SharedCopyState.Filling && hasCaughtUp ? steps.Open() : null;
    }

    private IEnumerable<RegionCall> Run((string Cluster, string Topic) key, IEnumerable<RegionCall> step)
    {
        var attempt = All.One(step) with { Cluster = key.Cluster, MayFail = true };
        yield return attempt;
        _busy.Remove(key);
        if (attempt.Failure is not { } failure)
        {
            Forget(key);
            yield break;
        }

        var (now, text) = (_machine.Now, $"the copy of the shared topic {key.Topic} on cluster {key.Cluster} waits: {failure.Message}");
        var since = _failing.TryGetValue(key, out var failing) ? failing.Since : now;
        _failing[key] = (since, now + (now - since < Interval ? Poll : Interval));
        if (now - since >= Tolerated)
        {
            var isNew = !_problems.ContainsKey(key);
            _problems = _problems.SetItem(key, text);
            yield return All.Calls(isNew ? [new Log(text, IsWarning: true)] : []);
        }
    }

    private void Forget((string Cluster, string Topic) key)
    {
        _failing.Remove(key);
        _problems = _problems.Remove(key);
    }
}
