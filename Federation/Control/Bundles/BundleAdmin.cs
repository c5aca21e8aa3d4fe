using Federation.Control.Ledger;
using Federation.Control.Topics;
using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Wire;

namespace Federation.Control.Bundles;

/// <summary>The result of a request about a bundle.</summary>
/// <param name="IsComplete">True when all regions have carried out the request. If not, the bundle's state has the reason.</param>
internal sealed record BundleOutcome(FederationError Error, string? Message, BundleResource? Bundle = null, bool IsComplete = true);

/// <summary>
/// Handles operators' requests about bundles. Before it writes a change to the ledger, it asks the clusters whether they can carry it out. Throws <see cref="IOException"/> when a
/// region that has to be asked does not answer. Thread-safe; keeps no state.
/// </summary>
internal sealed class BundleAdmin(ControlNode control, IControlLedger ledger, ControlOptions options)
{
    /// <summary>All bundles, those of one tenant, or the one with a name.</summary>
    public async Task<BundleResource[]> ListAsync(string? tenant, string? name, CancellationToken cancel)
    {
        var image = ledger.Image;
        var bundles = image.Bundles.Values.SelectMany(static all => all).Where(bundle => bundle.Tenant.Name == (tenant ?? bundle.Tenant.Name) && bundle.Name == (name ?? bundle.Name)).ToList();
        var regions = bundles.Select(image.LogOf).SelectMany(static log => log.Mirrors.Add(log.Home)).Distinct().ToList();
        var lists = Task.WhenAll(regions.Select(region => control.BundleTopics.TryListAsync(region, bundles, cancel)));
        var topics = await control.DescribeAsync([.. bundles.SelectMany(image.MembersOf)], cancel).ConfigureAwait(false);
        var clusters = regions.Zip(await lists.ConfigureAwait(false)).Where(static answer => answer.Second is not null).ToDictionary(static answer => answer.First, static answer => answer.Second!);
        var byName = topics.ToDictionary(static topic => QualifiedName.Of(topic.Tenant, topic.Name));
        return [.. bundles.Select(bundle => BundleStates.Describe(image, bundle, byName, clusters))];
    }

    /// <summary>Creates a bundle, adopts the topics that its home has, and waits until the mirrors have their records and their groups' offsets.</summary>
    /// <param name="topicsMustExist">Refuse a named topic that the home does not have, because its name may be misspelt.</param>
    public async Task<BundleOutcome> CreateAsync(FederationCommand.CreateBundle create, bool topicsMustExist, CancellationToken cancel)
    {
        var required = topicsMustExist ? create.Topics : [];
        var outcome = await ChangeAsync(create.Tenant, create.Name, [create], required, cancel).ConfigureAwait(false);
        return outcome.Bundle is { } bundle && await WarnOfShareGroupsAsync(create, cancel).ConfigureAwait(false) is { } warning
            ? outcome with { Bundle = bundle with { Warning = bundle.Warning is null ? warning : $"{warning}. And {bundle.Warning}" } }
            : outcome;
    }

    /// <summary>Changes a bundle, and waits until its regions have the change. If one part of it is refused, nothing is changed.</summary>
    public async Task<BundleOutcome> AlterAsync(string tenant, string name, AlterBundleBody body, FailoverMode? mode, bool topicsMustExist, CancellationToken cancel)
    {
        if (ledger.Image.FindBundle(tenant, name) is not { } bundle)
        {
            return NotFound(tenant, name);
        }

        // Topics leave before the bundle changes, and join after it has their mirrors. JSON may have null instead of a name.
        List<FederationCommand> commands =
        [
            new FederationCommand.AlterBundle(tenant, name, [], body.RemoveTopics ?? []),
            .. (body.Mirrors ?? []).Select(region => new FederationCommand.AddMirror(tenant, bundle.LogName, region ?? "")),
            .. (body.RemoveMirrors ?? []).Select(region => new FederationCommand.RemoveMirror(tenant, bundle.LogName, region ?? "")),
            .. mode is { } wanted ? [new FederationCommand.SetFailover(tenant, bundle.LogName, wanted)] : Array.Empty<FederationCommand>(),
            new FederationCommand.AlterBundle(tenant, name, body.Topics ?? [], []),
        ];
        return await ChangeAsync(tenant, name, commands, topicsMustExist ? body.Topics ?? [] : [], cancel).ConfigureAwait(false);
    }

    /// <summary>Deletes a bundle, and waits until no cluster has its commit log. Its topics stay.</summary>
    public async Task<BundleOutcome> DeleteAsync(string tenant, string name, CancellationToken cancel)
    {
        if (ledger.Image.FindBundle(tenant, name) is not { } bundle)
        {
            return NotFound(tenant, name);
        }

        var reply = await ledger.ExecuteAsync(new FederationCommand.DeleteBundle(tenant, name), cancel).ConfigureAwait(false);
        if (reply is not { Error: FederationError.None, Topic: { } log })
        {
            return new(reply.Error, reply.Message);
        }

        var removal = await control.RemoveAsync(log, cancel).ConfigureAwait(false);
        return new(FederationError.None, null, BundleStates.DescribeDeleted(bundle, log) with { Reason = removal.Topic?.Reason }, removal.IsComplete);
    }

    public static BundleOutcome NotFound(string tenant, string name) => new(FederationError.NotFound, $"tenant {tenant} has no bundle {name}");

    /// <param name="required">Topics that must be federated, or be on the home's cluster.</param>
    private async Task<BundleOutcome> ChangeAsync(string tenant, string name, IReadOnlyList<FederationCommand> commands, IReadOnlyList<string> required, CancellationToken cancel)
    {
        var (before, after) = (ledger.Image, ledger.Image);
        foreach (var command in commands)
        {
            (var planned, after) = FederationLedger.Simulate(after, command, options.Clock.Now);
            if (planned.Error != FederationError.None)
            {
                return new(planned.Error, planned.Message);
            }
        }

        var bundle = after.FindBundle(tenant, name)!;
        if ((await WhyNotHomeAsync(before, after, bundle, required, cancel).ConfigureAwait(false) ?? await WhyNotMirroredAsync(before, after, bundle, cancel).ConfigureAwait(false)) is { } refusal)
        {
            return refusal;
        }

        foreach (var command in commands)
        {
            if (await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false) is { Error: not FederationError.None } reply)
            {
                return new(reply.Error, reply.Message);
            }
        }

        await control.BundleTopics.AdoptAsync(bundle, cancel).ConfigureAwait(false);
        return await CompleteAsync(before, tenant, name, cancel).ConfigureAwait(false);
    }

    /// <summary>Null unless a region that answers has a share group with the bundle's prefix.</summary>
    private async Task<string?> WarnOfShareGroupsAsync(FederationCommand.CreateBundle create, CancellationToken cancel)
    {
        var known = await control.Groups.ListAsync(create.Tenant, name: null, cancel).ConfigureAwait(false);
        var share = Groups.GroupResources.NameOf(GroupType.Share);
        var names = known.Groups.Where(group => group.Regions.Any(place => place.Details?.Type == share))
            .Select(static group => group.Name).Where(name => name.StartsWith(create.Prefix, StringComparison.Ordinal)).ToList();
        return names.Count == 0 ? null
            : $"gateways now refuse the members of share groups with the bundle's prefix: {Core.TenantMoves.MovePlan.Named(names)}. "
                + "Give them other ids, or delete the bundle";
    }

    /// <summary>A bundle needs a home that can become a mirror.</summary>
    private async Task<BundleOutcome?> WhyNotHomeAsync(FederationImage before, FederationImage after, FederatedBundle bundle, IReadOnlyList<string> required, CancellationToken cancel)
    {
        var (log, old) = (after.LogOf(bundle), before.Topics.GetValueOrDefault(bundle.LogClusterName));
        if (log.Failover == FailoverMode.Auto && old?.Failover != FailoverMode.Auto && control.Failover.WhyNotAutomatic() is { } why)
        {
            return new(FederationError.Invalid, why);
        }

        var unknown = required.Where(topic => !before.Topics.ContainsKey(QualifiedName.Of(bundle.Tenant, topic))).ToList();
        if (old is not null && unknown.Count == 0)
        {
            return null;
        }

        // A region that is asked about another region's topic says whether it can have a mirror of it.
        var home = options.PeerOf(log.Home) ?? throw new IOException(TopicStates.NotHere(log.Home));
        if (old is null && await home.TryTopicAsync(log with { Home = new($"not-{log.Home}") }, cancel).ConfigureAwait(false)
            is { Error: ErrorCode.UnsupportedVersion } refusal)
        {
            return new(FederationError.Invalid, $"{log.Home} cannot be the home of this bundle: {refusal.Message}");
        }

        var present = await home.ListTopicsAsync(ledger.Image.PlacementOf(log.Home, bundle.Tenant.Name), cancel).ConfigureAwait(false);
        return unknown.Find(topic => !present.ContainsKey(QualifiedName.Of(bundle.Tenant, topic))) is { } missing
            ? new(FederationError.NotFound, $"tenant {bundle.Tenant} has no topic {missing} in {log.Home}: create it first, with a Kafka client or with `fed topic create`")
            : null;
    }

    /// <summary>A mirror cannot be created where a client has taken its name. Regions that do not answer get theirs later.</summary>
    private async Task<BundleOutcome?> WhyNotMirroredAsync(FederationImage before, FederationImage after, FederatedBundle bundle, CancellationToken cancel)
    {
        var (log, old) = (after.LogOf(bundle), before.FindBundle(bundle.Tenant.Name, bundle.Name));
        var added = log.Mirrors.RemoveAll(region => old is not null && before.LogOf(old).IsIn(region));
        if (!added.IsEmpty && await control.WhyNotMirroredAsync(log with { Mirrors = added }, cancel).ConfigureAwait(false) is { } refusal)
        {
            return new(refusal.Error, refusal.Message);
        }

        var asked = old is null || bundle.Topics.Except(old.Topics).Any() ? log.Mirrors : added;
        foreach (var (region, present) in asked.Zip(await Task.WhenAll(asked.Select(region => control.BundleTopics.TryListAsync(region, [bundle], cancel))).ConfigureAwait(false)))
        {
            var prefix = QualifiedName.PrefixOf(bundle.Tenant);
            var own = present?.Keys.Where(topic => topic.StartsWith(prefix, StringComparison.Ordinal) && before.Topics.GetValueOrDefault(topic)?.Replicas().Contains(region) != true)
                .Select(topic => topic[prefix.Length..]).Where(topic => bundle.Covers(topic) && topic != log.Name && (added.Contains(region) || !old!.Covers(topic))).Order(StringComparer.Ordinal);
            if (own?.FirstOrDefault() is { } topic)
            {
                return new(
                    FederationError.Conflict,
                    $"{region} has a topic {topic} of its own, which would belong to bundle {bundle.Name}. Delete it with a Kafka client in {region}, or take it over with "
                        + $"`fed topic create {topic} --tenant {bundle.Tenant} --home {region} --mirror {log.Home} --adopt` and move it to {log.Home}");
            }
        }

        return null;
    }

    /// <summary>Waits only for what has changed: the mirrors in a lost region do not open.</summary>
    private async Task<BundleOutcome> CompleteAsync(FederationImage before, string tenant, string name, CancellationToken cancel)
    {
        var image = ledger.Image;
        var changed = (image.FindBundle(tenant, name) is { } bundle ? image.MembersOf(bundle) : []).Select(member => (Member: member, Old: before.Topics.GetValueOrDefault(member.ClusterName)))
            .Where(static topic => topic.Old?.Failover != topic.Member.Failover || topic.Member.Mirrors.Any(region => !topic.Old.IsIn(region)))
            .Select(static topic => topic.Member with { Mirrors = topic.Member.Mirrors.RemoveAll(region => topic.Old?.IsIn(region) == true) });
        var completing = changed.Select(topic => control.CompleteAsync(topic, cancel, hasRecords: true, before.BundleOf(topic)));
        var late = Array.Find(await Task.WhenAll(completing).ConfigureAwait(false), static outcome => !outcome.IsComplete);
        if (await ListAsync(tenant, name, cancel).ConfigureAwait(false) is not [var described])
        {
            return NotFound(tenant, name);
        }

        // A region's report can be older than its confirmation.
        var members = Array.ConvertAll(described.Members, member => late is null && member.State == "creating" ? member with { State = BundleStates.Ready, Reason = null } : member);
        described = late is { Topic: { } waiting } && described.State == BundleStates.Ready ? described with { State = TopicStates.CatchingUp, Reason = $"topic {waiting.Name}: {waiting.Reason}" }
            : late is null && described.State == "creating" ? described with { State = BundleStates.Ready, Reason = null }
            : described;
        return new(FederationError.None, null, described with { Members = members }, late is null && described.State != BundleStates.AtRisk);
    }
}
