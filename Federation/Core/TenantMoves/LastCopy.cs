using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// Decides whether a tenant's topics on another cluster than its own may be deleted: only if its own cluster has their records now. Old
/// copies, cancelled moves and outdated copies all ask this first. Create one for each question. Pure.
/// </summary>
/// <param name="cluster">The cluster with the copies.</param>
/// <param name="entries">What the move has noted about them.</param>
/// <param name="old">Null if they are on the target of a move.</param>
internal sealed class LastCopy(
    RegionMachine machine, TenantId tenant, string cluster, ImmutableSortedDictionary<string, MovedTopic> entries, OldCopy? old = null)
{
    private const int TopicsAtOnce = 8;

    /// <summary>Why the copies have to stay; null if they may be deleted. Valid once <see cref="Check"/> has ended.</summary>
    public string? WhyKept { get; private set; }

    /// <summary>The command with which a tenant continues on a cluster.</summary>
    public static string HowToTakeOver(TenantId tenant, string cluster) => $"`fed tenant move {tenant} --to-cluster {cluster} --take-over`";

    /// <summary>Reads the tenant's cluster, and fails if that does not answer.</summary>
    /// <param name="all">The tenant's topics on the cluster with the copies.</param>
    /// <param name="deleted">Those that are to be deleted.</param>
    public IEnumerable<RegionCall> Check(ClusterTopics all, IEnumerable<SampledTopic> deleted)
    {
        var (own, needed) = (machine.Image.PlacementOf(machine.Region, tenant.Name), deleted.Where(IsNeeded).ToList());
        if (needed.Count == 0 || machine.Image.Tenants.Find(tenant.Name) is { State: TenantState.Deleted })
        {
            yield break;
        }

        ClusterTopics present = null!;
        var read = All.One(ClusterTopics.ReadComplete(tenant, own, topics => present = topics)) with { MayFail = true };
        yield return read;
        if (own == cluster || read.Failure is not null || own != machine.Image.PlacementOf(machine.Region, tenant.Name))
        {
            var why = read.Failure?.Message ?? "the tenant's cluster has changed";
            yield return new Fail($"{cluster} may have the only copy of records: {why}. "
                + $"If the other cluster is lost, {HowToTakeOver(tenant, cluster)} continues with this copy.");
        }

        all.RequireLeaders();
        var isHeld = needed.ToLookup(copy => Has(present, copy));
        var lacked = Lacked(all, isHeld[false], present);
        if (lacked.Count == 0)
        {
            // A copy that is only watched is read only if the ledger knows that the topic may have lost records.
            var compared = isHeld[true].Where(copy => Later(copy) == 0 && (old?.IsGivenUp != false || HasFailedOver(copy))).ToList();
            var records = new LastRecords(machine, cluster, own);
            yield return new All(compared.Select(copy => records.Compare(copy, EndsOf(copy))), TopicsAtOnce);
            lacked = records.Differing;
        }

        if (lacked.Count > 0)
        {
            WhyKept = $"{cluster} has records of {MovePlan.NamedOn(machine.Image, cluster, lacked)} that {own}, the cluster of tenant "
                + $"{tenant}, lacks. {HowToTakeOver(tenant, cluster)} continues with them. "
                + $"If they are not needed, delete these topics with a Kafka client at a broker of {cluster}";
        }
    }

    private List<string> Lacked(ClusterTopics all, IEnumerable<SampledTopic> missing, ClusterTopics present)
    {
        // The ledger does not know whether a client has deleted a local topic, or the cluster has lost it. But a cluster that has lost its
        // disks lacks the other topics too, or has copied them back from other regions.
        var isIntact = all.Topics.Values.Any(copy => Has(present, copy) && !MayBeCopiedBack(copy));
        bool IsDeleted(SampledTopic copy) => isIntact && Federated(copy) is null && !IsFork(copy) && Original(present, copy) is null;

        return [.. missing.Where(copy => !IsDeleted(copy)).Select(static copy => copy.Name)];
    }

    /// <summary>Removals of mirrors and failovers have compared the region's replica themselves.</summary>
    private bool IsNeeded(SampledTopic copy)
    {
        var (entry, topic) = (entries.GetValueOrDefault(copy.Name), Federated(copy));
        var isEmpty = copy.IsComplete && Array.TrueForAll(copy.Logs, static log => log.Start == log.End);
        var isRemoved = topic is null ? entry is { IsMirror: true } && !IsFork(copy) : !topic.IsIn(machine.Region);
        var isForked = topic?.Forks.Any(fork =>
            fork.Region == machine.Region && fork.Ranges.Count > 0 && fork.FencingEpoch > entry?.FencingEpoch) == true;
        return !isEmpty && !isRemoved && !isForked;
    }

    private bool Has(ClusterTopics present, SampledTopic copy)
    {
        if (Original(present, copy) is not { } original)
        {
            return false;
        }

        return EndsOf(copy).Select((end, i) => Math.Max(0, end - original.Logs.ElementAtOrDefault(i).End)).Sum() <= Later(copy);
    }

    /// <summary>A mirror's home has its open transactions.</summary>
    private IEnumerable<long> EndsOf(SampledTopic copy) =>
        copy.Logs.Select(log => entries.GetValueOrDefault(copy.Name) is { IsMirror: true } && !IsFork(copy) ? log.Stable : log.End);

    /// <summary>How many records clients have written to an old copy after the switch. They are reported separately.</summary>
    private long Later(SampledTopic copy) =>
        old is not null && entries.GetValueOrDefault(copy.Name) is { IsMirror: false } entry ? Math.Max(0, copy.EndSum - entry.EndSum) : 0;

    /// <summary>The same topic on the tenant's cluster, and not a later one with its name.</summary>
    private SampledTopic? Original(ClusterTopics present, SampledTopic copy)
    {
        var (entry, named) = (entries.GetValueOrDefault(copy.Name), present.Topics.GetValueOrDefault(copy.Name));
        var noted = old is null ? entry?.SourceId : entry?.KafkaId ?? entry?.Id;

        // A further move through Apache Kafka gives a local topic an id that the ledger does not keep.
        var hasMovedOn = machine.Image.MovesOf(machine.Region, tenant.Name)?.Last?.Number > old?.Number;
        var isSame = named?.Id == (Federated(copy)?.IdIn(machine.Region) ?? noted ?? copy.Id);
        return isSame || (hasMovedOn && Federated(copy) is null && named?.EndSum >= entry?.EndSum) ? named : null;
    }

    private bool IsFork(SampledTopic copy) => MoveConflicts.IsFork(machine.Image, machine.Region, tenant, copy);

    private bool HasFailedOver(SampledTopic copy) => Federated(copy)?.LastFailover > entries.GetValueOrDefault(copy.Name)?.FencingEpoch;

    private bool MayBeCopiedBack(SampledTopic copy) => Federated(copy) is { } topic
        && (topic.Home != machine.Region || topic.FencingEpoch != entries.GetValueOrDefault(copy.Name)?.FencingEpoch);

    private FederatedTopic? Federated(SampledTopic copy) => machine.Image.Topics.GetValueOrDefault(copy.Name) is { } topic
        && topic.HomeId == (entries.GetValueOrDefault(copy.Name)?.Id ?? copy.Id) ? topic : null;
}
