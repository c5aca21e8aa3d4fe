using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Finds the rules for the regions of clients that do not have their intended effect. Pure.</summary>
internal static class ClientChecks
{
    /// <summary>The audience's tenants whose clients should follow a failover.</summary>
    public static List<string> Following(FederationImage image, Audience audience) =>
    [
        .. image.Tenants.Tenants.Where(static one => one.Value.Clients?.Routes is { FollowsHomes: true } or { Standbys.IsEmpty: false })
            .Select(static one => one.Key).Where(audience.Sees),
    ];

    /// <summary>The standby that each of an operator's tenants lacks. The tenant of `fed up` is meant to be used in all regions.</summary>
    public static Dictionary<string, ClientStandby> Unprepared(FederationImage image, Audience audience) => new(
        from account in image.Tenants.Tenants.Values
        where audience.Principal is null && audience.Sees(account.Id.Name) && account.Id != TenantId.Development
        let routes = account.Clients?.Routes ?? ClientRoutes.None
        where account.State == TenantState.Active && routes.Switches.IsEmpty && routes.StandbyOf(null) is null or { IsRetired: true }
        from standby in new[] { DefaultStandby.Of(image, account.Id.Name) }.OfType<ClientStandby>()
        select KeyValuePair.Create(account.Id.Name, standby));

    /// <summary>The tenants that one command would protect: all their applications run in the region of their homes.</summary>
    public static IEnumerable<Finding> WithoutStandby(Dictionary<string, ClientStandby> unprepared, IEnumerable<ClientOutlook> outlooks) =>
        from same in outlooks.Where(static one => !one.Client.Software.IsOwn()).GroupBy(static one => one.Client.Tenant)
        where unprepared.ContainsKey(same.Key)
        let rule = unprepared[same.Key]
        let lacking = same.Where(static one => !one.HasStandby).ToList()
        where lacking.TrueForAll(one => one.Region == rule.Region) && lacking.Exists(static one => one.FollowsSwitch)
        select FindingKind.NoStandby.About(
            FindingSubject.Tenant(same.Key),
            $"the applications of tenant {same.Key} would need a restart after the loss of {rule.Region}",
            $"Run `fed clients standby {rule.Standby} --tenant {same.Key} --region {rule.Region}`.").In(new(rule.Region));

    /// <summary>One finding for each principal and region. They name topics, so a tenant's client gets only its own.</summary>
    public static IEnumerable<Finding> Of(IEnumerable<ClientOutlook> outlooks, Audience audience) => outlooks
        .Where(one => one.Problem is not null && audience.Sees(one.Client.Tenant))
        .Where(one => audience.Principal is null || audience.Principal == Acl.UserPrefix + one.Client.Principal)
        .DistinctBy(static one => (one.Client.Tenant, one.Client.Principal, one.Region))
        .Select(static one => FindingKind.ClientsWouldNotFollow.About(
            FindingSubject.Tenant(one.Client.Tenant),
            $"client {Shown(one.Client.ClientId)} of {Shown(one.Client.Principal)} in tenant {one.Client.Tenant} would not continue "
            + $"after the loss of {one.Region}: {Shown(one.Problem!)}").In(new(one.Region)));

    /// <summary>The tenants with a topic that a failover or a drain has taken from its home.</summary>
    public static HashSet<string> Away(FederationImage image) =>
    [
        .. image.Topics.Values.Where(static topic => !topic.IsSchemaLog && topic.UsualHome() != topic.Home)
            .Select(static topic => topic.Tenant.Name),
    ];

    /// <summary>
    /// The groups whose connected members read one topic in several regions. Gateways know that at once, whereas coordinators keep
    /// former members until their sessions end.
    /// </summary>
    public static IEnumerable<Finding> OfSplitGroups(FederationImage image, IEnumerable<PlacedClient> clients) =>
        from one in clients
        let client = one.Client
        where client.Connections > 0 && ClientRouting.Of(image, client.Tenant).Routes.Serves(client.Principal, one.Region)
        from name in client.Members.Where(static member => !member.IsGone).Select(static member => member.Group).Distinct()
        where image.BundleOfId(client.Tenant, name) is null
        group one by (client.Tenant, Name: name) into same
        let shared = same.SelectMany(static part => part.Client.ReadTopics.Select(topic => (Topic: topic, part.Region)))
            .Where(use => image.TopicReadAs(same.Key.Tenant, use.Topic)?.IsIn(new(use.Region)) == true).Distinct()
            .GroupBy(static use => use.Topic, static use => use.Region).FirstOrDefault(static regions => regions.Count() > 1)
        where shared is not null
        let subject = FindingSubject.Group(Shown(QualifiedName.Of(same.Key.Tenant, same.Key.Name)))
        let home = image.TopicReadAs(same.Key.Tenant, shared.Key)!.Home.Name
        select FindingKind.GroupSplit.About(
            subject,
            $"{Named(subject)} reads {shared.Key} in {string.Join(" and ", shared.Order(StringComparer.Ordinal))}, so each of these "
            + "regions processes all its records",
            $"Unless that is intended, run `fed clients switch --tenant {same.Key.Tenant} --from {shared.First(at => at != home)} "
            + $"--to {home}`, or stop the members in all regions but one.");

    /// <summary>The tenants whose clients the gateways of a running region send to one that does not answer.</summary>
    public static IEnumerable<Finding> OfUnreachable(FederationImage image, IReadOnlyList<string> unreachable) =>
        from lost in unreachable
        from account in image.Tenants.Tenants.Values
        where account is { Clients: not null, State: not TenantState.Deleted }
        let routes = account.Clients!.Routes
        let sender = ClientRules.RegionsOf(image, account.Id.Name).Except(unreachable)
            .FirstOrDefault(region => routes.Principals().Any(principal => routes.RegionOf(principal, region) == lost))
        where sender is not null
        select FindingKind.ClientsRegionUnreachable.About(
            FindingSubject.Tenant(account.Id.Name),
            $"the gateways of {sender} send clients of {account.Id} to {lost}, which does not answer",
            $"If {lost} is lost, run `fed failover --region {lost} --accept-loss`. For these clients alone: `fed clients switch --tenant "
            + $"{account.Id} --from {lost} --to {sender} --skip-unreachable`. If {lost} is only cut off, groups may then run in both.").In(new(lost));
}
