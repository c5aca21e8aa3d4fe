using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Removal;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that delete the region's replicas of removed mirrors, but none with a record that the home lacks. They compare the logs, have the ledger accept the deletion, and
/// compare again. The ledger refuses if this process has an old copy of it, or if the home has changed. See <see cref="FormerMirror"/>.
/// </summary>
public sealed class MirrorDeletions
{
    // The machine's other calls, such as those of a failover, must not wait for these.
    private const int TopicsAtOnce = 4;

    private const string NotDeleted = "the cluster still has the topic";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private readonly RegionMachine _machine;
    private readonly TopicSelection _due;

    // For each home, the topics in which it lacks offsets of this region, as read in the present round; null if they cannot be read.
    private readonly Dictionary<RegionId, HashSet<string>?> _behind = [];
    private readonly Dictionary<string, Instant> _awaitsOffsetsSince = [];
    private volatile ImmutableDictionary<string, string> _problems = ImmutableDictionary<string, string>.Empty;

    public MirrorDeletions(RegionMachine machine)
    {
        (_machine, _due) = (machine, new(topic => topic.FormerMirrorIn(machine.Region)?.HasReplica() == true));
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>Why a replica is not deleted yet, by the topic's name on the clusters. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Problems => _problems;

    private IEnumerable<RegionCall> Watch()
    {
        var image = _machine.Image;
        var due = _due.In(image).ToList();
        _problems = _problems.RemoveRange(_problems.Keys.Except(due.Select(static topic => topic.ClusterName)));
        _behind.Clear();
        _awaitsOffsetsSince.Keys.Except(_problems.Keys).ToList().ForEach(name => _awaitsOffsetsSince.Remove(name));
        yield return new All(due.Select(TryToDelete), TopicsAtOnce);

        // An attempt that fails may change the ledger itself. That must not end the pause.
        yield return _problems.IsEmpty ? new Pause(null, image) : new Pause(RetryAfter);
    }

    private IEnumerable<RegionCall> TryToDelete(FederatedTopic topic)
    {
        var (name, attempt) = (topic.ClusterName, All.One(Delete(topic)) with { MayFail = true });
        yield return attempt;
        if (attempt.Failure is not { Message: var problem })
        {
            _problems = _problems.Remove(name);
        }
        else if (_problems.GetValueOrDefault(name) != problem)
        {
            _problems = _problems.SetItem(name, problem);
            yield return new Log($"{_machine.Region} keeps the removed mirror of {name}: {problem}", IsWarning: true);
        }
    }

    private IEnumerable<RegionCall> Delete(FederatedTopic topic)
    {
        var region = _machine.Region;
        var isPresent = false;
        var check = All.One(Check(topic, found => isPresent = found)) with { MayFail = true };
        yield return check;
        if (check.Failure is { } failure)
        {
            _awaitsOffsetsSince.Remove(topic.ClusterName);

            // Operators must be able to add the mirror again, for example for a failover. But a cluster that does not answer may still carry out an earlier deletion.
            if (isPresent && topic.FormerMirrorIn(region)!.State == FormerMirrorState.Deleting)
            {
                yield return All.One(Note(topic, FormerMirrorState.Kept));
            }

            yield return new Fail(failure.Message);
        }

        if (isPresent)
        {
            yield return All.One(topic.LastFailover > 0 ? EndTransactions(topic) : []);
            yield return All.One(AwaitOffsets(topic));
            yield return All.One(Note(topic, FormerMirrorState.Deleting));
            var accepted = _machine.Image.Topics.GetValueOrDefault(topic.ClusterName);
            yield return All.One(Check(topic, static _ => { }));
            if (!ReferenceEquals(_machine.Image.Topics.GetValueOrDefault(topic.ClusterName), accepted) || accepted?.HomeId != topic.HomeId || accepted?.FencingEpoch != topic.FencingEpoch)
            {
                yield return new Fail("the topic has changed");
            }

            // If the request is late, the replica may have become the home. Unlike DeleteTopics, this one is refused then.
            var delete = new AlterHome(topic.HomeId!.Value, new(topic.Home, topic.FencingEpoch, HomeStep.None, []) { DeletesMirror = true }, []);
            yield return delete;
            yield return delete.Result.Error switch
            {
                ErrorCode.UnknownTopicId => new Log($"the removed mirror of {topic.ClusterName} is deleted in {region}"),
                ErrorCode.None => new Fail(NotDeleted),
                var error => new Fail($"the cluster refuses to delete it: {delete.Result.Message ?? error.ToString()}"),
            };
        }

        yield return All.One(Note(topic, FormerMirrorState.Deleted));
    }

    /// <summary>
    /// A failover has aborted the transactions that this region had open as the home. Their coordinators learn that from the replica, and
    /// would commit them in their other topics once it is gone (rule N10).
    /// </summary>
    private static IEnumerable<RegionCall> EndTransactions(FederatedTopic topic)
    {
        var transactions = new OpenTransactions();
        yield return All.One(transactions.ReadAll());
        if (transactions.Found.FindAll(open => !open.IsDescribed || open.Topics.Contains(topic.ClusterName)) is [var first, ..] found)
        {
            yield return new All(found.Select(static open => open.Abort()));
            yield return new Fail($"the transaction of {first.Id} has not ended yet");
        }
    }

    /// <summary>
    /// The groups' offsets are deleted with the replica, and the home may have lost its own (rule N9). The wait has a limit, because a
    /// group may have been reset or deleted there.
    /// </summary>
    private IEnumerable<RegionCall> AwaitOffsets(FederatedTopic topic)
    {
        if (!_behind.ContainsKey(topic.Home))
        {
            var own = new ReadGroupOffsets(_machine.Region, Tenant: null);
            var home = own with { Region = topic.Home };
            var read = All.Calls([own, home]) with { MayFail = true };
            yield return read;
            _behind[topic.Home] =
                read.Failure is null ? RegionOffset.TopicsBehind(own.Result, home.Result, _machine.Image, topic.Home) : null;
        }

        _awaitsOffsetsSince.TryAdd(topic.ClusterName, _machine.Now);
        if (_behind[topic.Home]?.Contains(topic.ClusterName) != false
            && _machine.Now - _awaitsOffsetsSince[topic.ClusterName] < ReturningGroups.Limit)
        {
            yield return new Fail($"{topic.Home} may not have the last offsets of its groups yet");
        }
    }

    /// <summary>Fails unless the cluster has no replica, or other regions have all its records.</summary>
    /// <param name="result">Gets whether the cluster has a replica.</param>
    private IEnumerable<RegionCall> Check(FederatedTopic topic, Action<bool> result)
    {
        if (topic.HomeId is not { } id)
        {
            yield break;
        }

        var read = new ReadReplicas(null, [id]);
        yield return read;
        if (read.Result is null)
        {
            // The cluster cannot tell.
            var count = new CountPartitions(id);
            yield return count;
            if (count.Result > 0)
            {
                yield return new Fail(NotDeleted);
            }
        }

        result(read.Result is [_]);
        if (!MirrorRemovalRules.IsSettled(topic, _machine.Region))
        {
            var fork = topic.ForkInPlace(_machine.Region) is { } kept ? Phrases.Arguments(topic, ForkRules.KeyOf(topic, kept)) : null;
            yield return new Fail(topic.Move is not null ? "the topic's home is changing"
                : fork is null ? "it has to set aside the records that the home lacks"
                : $"it has records that the home lacks, and stays until `fed moves discard {fork}`");
        }

        if (read.Result is [var own])
        {
            yield return own is { Source: not null, IsComplete: true } && own.FencingEpoch <= topic.FencingEpoch ? All.One(CheckCopies(topic, own.Ends))
                : new Fail(own.IsComplete ? "its cluster knows another home than the control ledger" : "a partition has no leader");
        }
    }

    private IEnumerable<RegionCall> CheckCopies(FederatedTopic topic, IReadOnlyList<long> ends)
    {
        // With rpo.max, this replica may be the reason why the home has acknowledged a record.
        var (id, needed) = (topic.HomeId!.Value, RpoRules.RegionsOf(topic.Configs));
        var mirrors = topic.Mirrors.Where(mirror => needed > 0 && topic.CutOf(mirror) is null).Select(mirror => new ReadReplicas(mirror, [id]) { MayFail = true }).ToList();
        yield return All.Calls(mirrors);
        if (mirrors.Count(mirror => mirror is { Failure: null, Result: [var other] } && !ends.Where((end, i) => other.Ends.ElementAtOrDefault(i) < end).Any()) < needed)
        {
            yield return new Fail("the topic has rpo.max, and too few other mirrors confirm that they have its records");
        }

        // If the home cannot tell, its log can still be compared.
        var home = new ReadReplicas(topic.Home, [id]) { MayFail = true };
        yield return home;
        if (home.Failure is not null || (home.Result is not null && !home.Result.Any(replica => replica.Source is null && replica.FencingEpoch == topic.FencingEpoch)))
        {
            yield return new Fail($"{topic.Home} {(home.Failure is null ? "does not have the topic as its home" : "does not answer")}, so this may be the only copy");
        }

        // An old disk can bring a deleted replica back without its objects. Its records were compared before, so its ends are enough.
        var compare = new Compare(topic, new(_machine.Region, topic.FencingEpoch, [.. ends]), ends)
        {
            MayFail = topic.FormerMirrorIn(_machine.Region)!.WasCompared && TieredTopics.IsOn(topic.Configs) && home.Result is [_],
        };
        yield return compare;
        var shared = compare.Failure is null ? compare.Result : compare.Cut with { Offsets = [.. home.Result![0].Ends] };
        if (shared.Beyond(ends) is [var lacked, ..])
        {
            // The home copies the records back, or they become a fork.
            yield return All.One(DivergedMirrors.NoteIfDiverged(topic, _machine.Region, ends));
            yield return new Fail($"{topic.Home} lacks its records of partition {lacked.Partition} from offset {lacked.From} on");
        }

        yield return All.One(TieredTopics.IsOn(topic.Configs) && !topic.IsOnKafka(topic.Home) ? CheckStore(topic) : []);
    }

    private static IEnumerable<RegionCall> CheckStore(FederatedTopic topic)
    {
        var check = new StoreCheck(topic) { MayFail = true };
        yield return check;
        if ((check.Failure is { } failure ? $"cannot check its object store ({failure.Message})" : check.Result) is { } why)
        {
            yield return new Fail($"{topic.Home} {why}, so this may be the only copy");
        }
    }

    private IEnumerable<RegionCall> Note(FederatedTopic topic, FormerMirrorState state)
    {
        var note = new Execute(topic.FormerMirrorIn(_machine.Region)!.Report(topic, state));
        yield return note;
        if (note.Result.Message is { } refusal)
        {
            yield return new Fail(refusal);
        }
    }
}
