using System.Collections.Immutable;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>What is wrong with an old copy. It is sent to other regions as JSON.</summary>
/// <param name="Number">See <see cref="OldCopy.Number"/>.</param>
/// <param name="IsInUse">Clients have used it since the switch. Otherwise it cannot be checked or deleted now.</param>
public sealed record OldCopyProblem(string Tenant, long Number, bool IsInUse, string Text)
{
    /// <summary>It has records that the tenant's present cluster has lost.</summary>
    public bool IsLastCopy { get; init; }
}

/// <summary>
/// Procedures that watch what moves have left on a region's clusters, and delete it when the ledger says so. They delete only the topics that were copied, by their ids, and only
/// if no client has used them since, and the tenant's cluster has their records. A copy on that very cluster is taken over instead.
/// </summary>
public sealed class OldCopies
{
    private const int AtOnce = 8;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    private readonly RegionMachine _machine;
    private readonly HashSet<long> _running = [];
    private volatile ImmutableDictionary<long, OldCopyProblem> _problems = ImmutableDictionary<long, OldCopyProblem>.Empty;

    public OldCopies(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>Thread-safe.</summary>
    public IEnumerable<OldCopyProblem> Problems => _problems.Values;

    internal MoveBug Bug { get; init; }

    /// <summary>Which topics have records that the tenant's present cluster lacks; null if none has.</summary>
    internal static string? WhyWritten(FederationImage image, TenantId tenant, OldCopy old, ClusterTopics present)
    {
        var written = present.Topics.Values.Where(topic => old.Topics.GetValueOrDefault(topic.Name) is { IsMirror: false } left && left.SourceId == topic.Id && topic.EndSum > left.EndSum).ToList();
        return written.Count == 0 ? null
            : $"a client has written {written.Sum(topic => topic.EndSum - old.Topics[topic.Name].EndSum)} record(s) to "
                + $"{MovePlan.NamedOn(image, old.Cluster, written.Select(static topic => topic.Name))} on {old.Cluster} since tenant {tenant} has left it. They are the last ones of their partitions. "
                + $"Connect the client to the gateways, save these records, and run `{HowToDelete(tenant, old)} --accept-loss`";
    }

    /// <summary>
    /// Whether a group belongs to the old copy. One that reads a newer topic with an old name does not. Nor does one on Apache Kafka whose members consume nothing, such as the
    /// group in which another schema registry elects its leader.
    /// </summary>
    internal static bool IsLeft(GroupSample group, OldCopy old, ClusterTopics present) => group.Offsets.Count > 0
        ? group.Offsets.Keys.Where(at => !GroupCopies.IsShared(group, at)).All(partition =>
            old.Topics.TryGetValue(partition.Topic, out var moved)
            && (present.Topics.GetValueOrDefault(partition.Topic)?.Id ?? moved.SourceId) == moved.SourceId)
        : old.Groups.ContainsKey(group.Name) && (old.Kind != ClusterKind.ApacheKafka || group.Members.All(static member => member.Assigned is not null));

    /// <summary>Whether a consumer has used a group of the old copy since the switch.</summary>
    internal static bool HasCommitted(GroupSample group, OldCopy old, FederationImage image) => GroupCopies.CommitsHere(group, image)
        && (old.Groups.TryGetValue(group.Name, out var sum) ? GroupCopies.SumOf(group) > sum : group.Members.Count > 0);

    /// <summary>The procedure that deletes a topic, and no later one with its name.</summary>
    internal static IEnumerable<RegionCall> Delete(string cluster, SampledTopic topic)
    {
        var delete = new DeleteTopic(topic.Id) { Cluster = cluster };
        yield return delete;
        if (delete.Result is { } refusal)
        {
            yield return new Fail($"{cluster} does not delete {topic.Name}: {refusal}");
        }
    }

    private static string HowToDelete(TenantId tenant, OldCopy old) => $"fed tenant clean-up {tenant} --cluster {old.Cluster}";

    private IEnumerable<RegionCall> Watch()
    {
        var seen = _machine.Image.MovedTenants;
        foreach (var known in seen.Values.Where(known => known.Region == _machine.Region))
        {
            foreach (var old in known.OldCopies.Where(old => _running.Add(old.Number)))
            {
                _machine.Start(Run(known.Tenant, old.Number));
            }
        }

        yield return new Pause(null) { Until = image => !ReferenceEquals(image.MovedTenants, seen) };
    }

    private IEnumerable<RegionCall> Run(TenantId tenant, long number)
    {
        OldCopy? Find() => _machine.Image.MovesOf(_machine.Region, tenant.Name)?.OldCopies.FirstOrDefault(old => old.Number == number);
        bool IsContinued() => _machine.Image.MovesOf(_machine.Region, tenant.Name)?.ContinuedCopy()?.Number == number;

        var (fenced, pause) = (new HashSet<Guid>(), RetryAfter);
        while (Find() is { } old)
        {
            if (IsContinued())
            {
                // The move appends to the topics, and checks them itself.
                _problems = _problems.Remove(number);
                yield return new Pause(null) { Until = _ => !IsContinued() };
                continue;
            }

            var (use, last) = ((string?)null, new LastCopy(_machine, tenant, old.Cluster, old.Topics, old));
            var isOwn = _machine.Image.PlacementOf(_machine.Region, tenant.Name) == old.Cluster;
            var work = isOwn ? TakeOver.Complete(_machine, tenant, old) : Check(tenant, old, last, fenced, why => use = why);
            var check = All.One(work) with { Cluster = old.Cluster, MayFail = true };
            yield return check;
            if (IsContinued())
            {
                continue;
            }

            // A cluster that is only kept may have been switched off.
            var stuck = (old.IsGivenUp || isOwn) && check.Failure is { } failure
                ? $"the old copy of tenant {tenant} on {old.Cluster} is not {(isOwn ? "taken over" : "deleted")} yet: {failure.Message}"
                : null;
            var text = last.WhyKept ?? use ?? stuck;
            var known = _problems.GetValueOrDefault(number);
            if (text is not null && known?.IsInUse != (use is not null))
            {
                yield return new Log(text, IsWarning: true);
            }

            if (text is not null)
            {
                var problem = new OldCopyProblem(tenant.Name, number, use is not null, text) { IsLastCopy = last.WhyKept is not null };
                _problems = _problems.SetItem(number, problem);
            }
            else if (check.Failure is null)
            {
                _problems = _problems.Remove(number);
            }

            yield return new Pause(pause) { Until = _ => !ReferenceEquals(Find(), old) || IsContinued() };
            pause = old.IsGivenUp && use is null ? RetryAfter : 2 * pause < LongestPause ? 2 * pause : LongestPause;
        }

        _problems = _problems.Remove(number);
        _running.Remove(number);
    }

    private IEnumerable<RegionCall> Check(TenantId tenant, OldCopy old, LastCopy last, HashSet<Guid> fenced, Action<string> inUse)
    {
        bool IsCurrent() => _machine.Image.MovesOf(_machine.Region, tenant.Name)?.OldCopies.Contains(old) == true;

        // Federation's brokers then refuse writes, so nothing is acknowledged between the comparison and the deletion.
        var homes = old.Topics.Values.Where(topic => old.Kind == ClusterKind.Federation && !topic.IsMirror
            && !fenced.Contains(topic.SourceId) && _machine.Image.CopyOn(old.Cluster, topic.Name) is null);
        yield return new All(homes.Select(topic => Fence(topic, fenced)), AtOnce);

        // A link that does not know of the switch would create its mirrors again. With an old copy of the ledger, this process could delete the topics after the tenant has returned.
        var processes = new AwaitLedger(_machine.Image.Version);
        yield return All.Calls(old.IsGivenUp ? [processes, new Execute(new FederationCommand.JoinRegion(_machine.Region))] : []);
        var (present, groups) = (new ClusterTopics(tenant, old.Cluster, old.Kind), new ReadGroups(tenant));
        yield return All.Calls([present.Read(), groups]);
        present.LeaveOutSharedCopies(_machine.Image);
        present.RequireLeaders();
        var copies = present.Topics.Values.Where(old.Has).ToList();
        yield return All.One(last.Check(present, copies));
        if (last.WhyKept is not null)
        {
            yield break;
        }

        var left = groups.Result.Where(group => IsLeft(group, old, present)).ToList();
        var readers = left.Where(group => HasCommitted(group, old, _machine.Image)).Select(static group => group.Name).ToList();
        var use = WhyWritten(_machine.Image, tenant, old, present) ?? (readers.Count == 0 ? null
            : $"a member of group {MovePlan.NamedOn(_machine.Image, old.Cluster, readers)} has committed offsets on {old.Cluster} since tenant {tenant} has left it, and gets no new records there. "
                + $"Connect it to the gateways, and run `{HowToDelete(tenant, old)} --accept-loss`");
        if (use is not null && !old.AcceptsLoss && Bug != MoveBug.OldCopyNotCompared)
        {
            inUse(use);
        }
        else if (old.IsGivenUp && IsCurrent())
        {
            yield return All.Calls(processes.Result.Count == 0 ? []
                : [new Fail($"{string.Join(", ", processes.Result)} does not follow the control ledger: start it, or run `fed region forget {_machine.Region} NODE` if it will not return")]);

            // Topics come last: Apache Kafka needs half a minute to fail the deletion of a share group whose topic has just been deleted.
            yield return new All(left.Select(group => new[] { new DeleteGroup(group) { MayFail = old.AcceptsLoss } }), AtOnce);
            yield return new All(copies.TakeWhile(_ => IsCurrent()).Select(topic => Delete(old.Cluster, topic)), AtOnce);
            yield return IsCurrent() ? new Execute(new FederationCommand.NoteOldCopyDeleted(tenant.Name, _machine.Region, old.Number))
                : new Fail("the control ledger has changed meanwhile");
            yield return new Log($"the old copy of tenant {tenant} on {old.Cluster} is deleted: {old.Topics.Count} topic(s)");
        }
    }

    private IEnumerable<RegionCall> Fence(MovedTopic topic, HashSet<Guid> fenced)
    {
        var alter = new AlterHome(topic.SourceId, new(_machine.Region, topic.FencingEpoch, HomeStep.None, []), []);
        yield return alter;

        // A local topic has a higher fencing epoch if a ledger from a backup does not know that it was federated. It is compared all the same.
        if (alter.Result.Error is not (ErrorCode.None or ErrorCode.UnknownTopicId or ErrorCode.FencedLeaderEpoch))
        {
            yield return new Fail($"{topic.Name} still accepts writes: {alter.Result.Message ?? $"{alter.Result.Error}"}");
        }

        fenced.Add(topic.SourceId);
    }
}
