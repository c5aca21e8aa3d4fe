using System.Collections.Immutable;
using Federation.Control.Grants;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>The topic that a request means.</summary>
/// <param name="Parts">Several for an active-active topic. A local topic looks like a federated one without mirrors and settings.</param>
/// <param name="Region">The region that the request names; null if it names none.</param>
internal sealed record NamedTopic(IReadOnlyList<FederatedTopic> Parts, RegionId? Region, bool IsLocal)
{
    /// <summary>The topic if the ledger does not have it; otherwise null.</summary>
    public FederatedTopic? Local => IsLocal ? Parts[0] : null;
}

/// <summary>Finds a tenant's own topic, in the ledger or else on the clusters. Methods throw <see cref="RefusedException"/>.</summary>
internal sealed class TopicFinder(IFederationView ledger, LocalTopics local)
{
    /// <param name="region">Chooses among topics with the same name; null for the federated one, or the only one.</param>
    /// <param name="isChange">Refuse if the operator may mean another topic.</param>
    public async Task<NamedTopic> FindAsync(string tenant, string name, string? region, bool isChange, CancellationToken cancel)
    {
        RegionId? place = Parameters.RegionOf(region, ledger.Image) is { } known ? new(known) : null;
        if (InLedger(tenant, name, place, isChange) is { } federated)
        {
            return federated;
        }

        var isDeleted = place is null && ledger.Image.Leaving.ContainsKey(QualifiedName.Of(tenant, name));
        var list = ledger.Image.Tenants.Find(tenant) is null ? null : await local.ListAsync(tenant, cancel, place).ConfigureAwait(false);
        if (InLedger(tenant, name, place, isChange) is { } adopted)
        {
            return adopted;
        }

        var found = Array.FindAll(list?.Local ?? [], topic => topic.Name == name);
        var regions = string.Join(" and ", found.Select(static topic => topic.Region));

        // A repeated deletion must not find another topic.
        if (isDeleted && (isChange || found is []))
        {
            var hint = found is [] ? "" : $": it is being deleted. For the one that a client has created in {regions}, add --region";
            throw RefusedException.NotFound($"tenant {tenant} has no topic {name}{hint}");
        }

        if (found.Length > 1)
        {
            throw RefusedException.Conflict($"{regions} each have a topic {name}: choose one with --region (in the API, `region`)");
        }

        if (list?.Unreachable is [var silent, ..] && (isChange || found is []))
        {
            throw RefusedException.Unavailable(found is []
                ? $"no region that answers has a topic {name} of {tenant}, and {silent.Region} does not answer"
                : $"{silent.Region} does not answer, and may have a topic {name} too. For the one in {regions}, add --region {regions}");
        }

        var none = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        return found is [var only] ? new([new(new(tenant), name, only.Partitions, new(only.Region), [], 0, none)], place, IsLocal: true)
            : throw RefusedException.NotFound($"tenant {tenant} has no topic {name}{(place is null ? "" : $" in {place}")}");
    }

    /// <summary>For a request about something that only a topic with mirrors has.</summary>
    /// <param name="what">What the request is about, as "mirror".</param>
    public async Task CheckFederatedAsync(string tenant, string name, string what, CancellationToken cancel)
    {
        if (InLedger(tenant, name, place: null, isChange: false) is null
            && (await local.ListAsync(tenant, cancel).ConfigureAwait(false)).Local!.Any(topic => topic.Name == name))
        {
            throw RefusedException.NotFound($"topic {name} has no {what}: it is only where a client has created it");
        }
    }

    private NamedTopic? InLedger(string tenant, string name, RegionId? place, bool isChange)
    {
        Aliases.CheckOwn(ledger.Image, tenant, name);
        var parts = ActiveActiveTopic.TopicsOf(ledger.Image, tenant, name);
        if (!parts.Any(part => part.HasReplicaIn(place ?? part.Home)))
        {
            return null;
        }

        if (isChange && place is not null && parts.Any(part => part.Home != place))
        {
            throw RefusedException.Conflict($"this would change topic {name} in all its regions, not only in {place}: leave out --region");
        }

        return new([.. parts], place, IsLocal: false);
    }
}
