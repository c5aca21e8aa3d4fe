using Federation.Core.Bundles;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Clients;

/// <summary>An application that a change of the routes sends to another region.</summary>
/// <param name="Obstacles">What would keep it from working there.</param>
internal sealed record MovingClient(ClientApplication Client, string From, string To, IReadOnlyList<string> Obstacles);

/// <summary>The procedure that finds out what a wish would do to a tenant's clients, and whether it is refused. Pure.</summary>
internal sealed class ClientPlan(RegionMachine machine, string tenant, ClientWish wish)
{
    private const string RestartForTransactions =
        ". Its transactions work only in the home of their topics: if that has moved, stop the application, and start it there";

    /// <summary>So many fit into one record of the ledger. Only the gateways remember further ones.</summary>
    private const int MaxUses = 500;

    private readonly Dictionary<string, (RegionClients Clients, TenantFacts Facts)> _answers = [];
    private readonly Dictionary<string, string> _failures = [];

    /// <summary>Applications are sent away even if they would not work in the new region.</summary>
    public bool IsForced { get; init; }

    /// <summary>Regions that do not answer lose their clients without handing their groups over.</summary>
    public bool SkipsUnreachable { get; init; }

    /// <summary>A switch of all principals leaves out those that would not work in the new region, instead of being refused.</summary>
    public bool LeavesHarmed { get; init; }

    public long CommitWaitMs { get; init; } = ClientRules.DefaultCommitWaitMs;

    public string Tenant => tenant;

    /// <summary>The tenant's regions that have answered.</summary>
    public IEnumerable<string> Reached => _answers.Keys;

    /// <summary>What the ledger has to execute; null if the wish is refused.</summary>
    public FederationCommand.ChangeClients? Command { get; private set; }

    /// <summary>Null if the wish can be carried out.</summary>
    public FederationReply? Refusal { get; private set; }

    /// <summary>The connected applications that change regions.</summary>
    public List<MovingClient> Moving { get; } = [];

    /// <summary>What else an operator should know, such as the topics that the new region lacks.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>What one of the <see cref="Reached"/> regions has answered.</summary>
    public (RegionClients Clients, TenantFacts Facts) AnswerOf(string region) => _answers[region];

    /// <summary>Does not fail, and changes nothing.</summary>
    public IEnumerable<RegionCall> Read()
    {
        var (image, routing) = (machine.Image, ClientRouting.Of(machine.Image, tenant));
        var homes = image.TopicsOf(new TenantId(tenant)).Where(static topic => !topic.IsSchemaLog).ToLookup(static one => one.Home.Name);
        var regions = ClientRules.RegionsOf(image, tenant).OrderByDescending(region => homes[region].Count()).ToList();
        if (wish.Named.OfType<string>().Except(regions).FirstOrDefault() is { } foreign)
        {
            Refusal = FederationReply.Refused(FederationError.Invalid, ClientRules.NotOfTenant(image, tenant, foreign));
            yield break;
        }

        yield return new All(regions.Select(Ask));
        List<PlacedClient> clients =
        [
            .. regions.Where(_answers.ContainsKey).SelectMany(region => _answers[region].Clients.Applications
                .Where(client => client.Connections > 0 && !client.Software.IsOwn() && routing.Routes.Serves(client.Principal, region))
                .Select(client => new PlacedClient(region, client))),
        ];
        var next = wish.ApplyTo(routing.Routes, clients, regions);
        Describe(next, clients, routing.WaysTo(next, regions));
        yield return All.One(CheckDeadLetters());
        if (LeavesHarmed && wish is ClientWish.Switch all && Harmed() is { Count: > 0 } harmed)
        {
            next = (all with { Except = [.. all.Except, .. harmed.Keys] }).ApplyTo(routing.Routes, clients, regions);
            var writers = Moving.Where(one => one.Client.TransactionalIds.Any(id => image.BundleOfId(tenant, id) is null))
                .Select(static one => one.Client.Principal).ToHashSet();
            Moving.RemoveAll(one => harmed.ContainsKey(one.Client.Principal));
            Notes.InsertRange(0, harmed.Select(one => $"{one.Key} stays in {all.From}: {one.Value}"
                + (writers.Contains(one.Key) ? RestartForTransactions : "")));
        }

        var ways = routing.WaysTo(next, regions);

        // The end of a change keeps its number. So the ledger would accept this plan then, which lacks the new routes.
        Refusal = routing.Change is not null ? ClientRules.Busy(tenant) : WhyInvalid(routing.Routes, next, clients);

        // The rules of the way back end by themselves, so their regions have to learn of them in time.
        var returns = next.Switches.Except(routing.Routes.Switches).Where(static rule => rule.IsReturn).Select(one => (one.From!, one.To));
        if (Refusal is null && (WhyUnreachable([.. ways, .. returns]) ?? WhyNoWayBack(routing.Routes, next, regions)
            ?? WhySplit(next, clients) ?? WhyHarmful()) is { } why)
        {
            Refusal = FederationReply.Refused(FederationError.Conflict, why);
        }

        var skipped = ways.Select(static way => way.From).Distinct().Where(_failures.ContainsKey).ToList();
        var isUrgent = skipped.Count > 0 || CommitWaitMs < HeartbeatPace.Announcement.TotalMilliseconds;
        var change = new ClientChange(next, CommitWaitMs, [.. skipped])
        {
            Uses = Uses(), IsAnnounced = machine.HasSafeDefaults && !isUrgent && Moving.Exists(HasLeavingMembers),
        };
        Command = Refusal is null ? new(tenant, routing.Number, change) : null;
    }

    private bool HasLeavingMembers(MovingClient one) => one.Client.Groups.Any(group =>
        machine.Image.BundleOfId(tenant, group) is null && _answers[one.From].Facts.Groups.ContainsKey(QualifiedName.Of(tenant, group)));

    /// <summary>The principals that have to stay, with the reasons. A group's members stay together.</summary>
    private Dictionary<string, string> Harmed()
    {
        var harmed = Moving.Where(static one => one.Obstacles.Count > 0).DistinctBy(static one => one.Client.Principal)
            .ToDictionary(static one => one.Client.Principal, static one => one.Obstacles[0]);
        var members = Moving.SelectMany(static one => one.Client.Groups.Select(group => (Group: group, one.Client.Principal)))
            .Where(use => machine.Image.BundleOfId(tenant, use.Group) is null).ToList();
        var principals = members.ToLookup(static use => use.Group, static use => use.Principal);
        var groups = members.ToLookup(static use => use.Principal, static use => use.Group);
        Queue<string> open = new(harmed.Keys);
        while (open.TryDequeue(out var staying))
        {
            foreach (var (group, other) in groups[staying].SelectMany(group => principals[group].Select(other => (group, other))))
            {
                if (harmed.TryAdd(other, $"it shares group {group} with {staying}"))
                {
                    open.Enqueue(other);
                }
            }
        }

        return harmed;
    }

    /// <summary>The clients would stay, and use both regions without a hand-over if theirs is added again.</summary>
    private string? WhyNoWayBack(ClientRoutes before, ClientRoutes next, List<string> regions) => (
        from principal in before.Origins.Select(static one => one.Principal).Union(next.Principals())
        let origin = before.OriginOf(principal)?.Region
        where wish is ClientWish.Back && !IsForced && origin is not null && !regions.Contains(origin)
            && !before.Serves(principal, origin) && next.Serves(principal, origin)
        select $"clients of {tenant} cannot go back to {origin}, which is not one of its regions now. Add the region again first. Or give "
            + "the clients another bootstrap address, and end the switch with --force").FirstOrDefault();

    private List<ClientUse> Uses()
    {
        var groups = Moving.SelectMany(static one => one.Client.Groups.Select(name => new ClientUse(one.From, one.To, name, true)));
        var topics = Moving.SelectMany(static one => one.Client.ReadTopics.Select(name => new ClientUse(one.From, one.To, name, false)));
        return [.. groups.Concat(topics).Where(static use => use.Name.Length <= Limits.MaxTopicNameChars).Distinct().Take(MaxUses)];
    }

    private IEnumerable<RegionCall> Ask(string region)
    {
        var clients = new ReadClients(new(region), tenant) { Limit = ClientHandOver.AnswerLimit };
        var facts = new ReadTenantFacts(new(region), tenant) { Limit = ClientHandOver.AnswerLimit };
        var both = All.Calls([clients, facts]) with { MayFail = true };
        yield return both;
        if (both.Failure is { } failure)
        {
            _failures[region] = failure.Message;
        }
        else
        {
            _answers[region] = (clients.Result, facts.Result);
        }
    }

    private void Describe(ClientRoutes next, List<PlacedClient> clients, List<(string From, string To)> ways)
    {
        foreach (var (region, client) in clients)
        {
            if (next.RegionOf(client.Principal, region) is var to && to != region)
            {
                Moving.Add(new(client, region, to, [.. ObstaclesOf(client, to)]));
            }
            else if (wish is ClientWish.Standby && next.SpareOf(client.Principal, region) is { } spare)
            {
                Notes.AddRange(ObstaclesOf(client, spare).Select(why => $"{client.Principal} would not follow: {why}").Except(Notes));
            }
        }

        foreach (var (from, to) in wish is ClientWish.Switch ? ways.FindAll(way => _answers.ContainsKey(way.From)) : [])
        {
            var topics = _answers[from].Facts.Epochs.Keys.Order(StringComparer.Ordinal).Select(static one => QualifiedName.Parse(one).Name);
            var aliases = machine.Image.GrantsTo(tenant).Where(grant => machine.Image.Serves(grant, new(from))).Select(one => one.Alias!);
            var staying = topics.Union(aliases).Select(topic => FollowCheck.WhyStays(machine.Image, tenant, topic, new(to)));
            Notes.AddRange(staying.OfType<string>().Except(Notes));
        }

        foreach (var same in clients.GroupBy(static one => one.Client.Principal, static one => one.Region))
        {
            if (same.Distinct().Count() > 1 && Moving.Exists(one => one.Client.Principal == same.Key)
                && next.OriginOf(same.Key) is { } origin)
            {
                Notes.Add($"gateways cannot tell the clients of {same.Key} in {string.Join(" and ", same.Distinct())} apart, so --back "
                    + $"sends all of them to {origin.Region}. Give each region's applications their own credential");
            }
        }

        var pinned = next.Switches.Except(ClientRouting.Of(machine.Image, tenant).Routes.Switches)
            .Where(rule => wish is ClientWish.Back && rule is { IsReturn: false, Principal: not null });
        Notes.AddRange(pinned.Select(static rule => $"{rule.Principal} had groups in several regions, so all gateways keep sending it to "
            + $"{rule.To}. Stop its consumers of other regions, and then repeat --back"));
        Notes.AddRange(next.Standbys.Except(ClientRouting.Of(machine.Image, tenant).Routes.Standbys).Where(_ => wish is ClientWish.Back)
            .Select(static rule => $"{rule.Standby} is the standby of {rule.Principal} from now on, so that members with its addresses "
                + $"stay with their groups in {rule.Region}"));
        Notes.AddRange(ways.Select(static way => way.From).Distinct().Where(from => SkipsUnreachable && _failures.ContainsKey(from))
            .Select(static from => $"{from} does not answer, so its groups continue at the last commits that have arrived"));
    }

    private IEnumerable<RegionCall> CheckDeadLetters()
    {
        var reads = Moving.Where(static one => one.Client.ShareGroups.Count > 0).SelectMany(static one => new[] { one.From, one.To })
            .Distinct().Select(region => new ReadRegionSettings(new(region), []) { Limit = ClientHandOver.AnswerLimit, MayFail = true })
            .ToDictionary(static read => read.Region.Name);
        yield return All.Calls(reads.Values);
        RegionSettings? SettingsOf(string region) =>
            reads[region].Known is var known && known.Clusters.Contains(machine.Image.PlacementOf(new(region), tenant)) ? known : null;
        for (var i = 0; i < Moving.Count; i++)
        {
            var found = ShareGroupCheck.OfDeadLetters(machine.Image, Moving[i], SettingsOf)
                .ToLookup(one => one.IsObstacle, one => one.Text);
            Moving[i] = Moving[i] with { Obstacles = [.. Moving[i].Obstacles, .. found[true]] };
            Notes.AddRange(found[false].Except(Notes));
        }
    }

    private List<string> ObstaclesOf(ClientApplication client, string to) =>
        FollowCheck.ObstaclesOf(machine.Image, client, new(to), _answers.GetValueOrDefault(to).Clients?.Listeners);

    private FederationReply? WhyInvalid(ClientRoutes before, ClientRoutes next, List<PlacedClient> clients)
    {
        var whose = wish.Principal is null ? $"tenant {tenant}" : $"principal {wish.Principal}";
        var isKnown = IsForced || before.Principals().Contains(wish.Principal)
            || clients.Exists(one => one.Client.Principal == wish.Principal)
            || machine.Image.Tenants.Find(tenant)?.Credentials.Values.Any(credential => credential.Principal == wish.Principal) == true;
        var (error, why) = wish switch
        {
            _ when !isKnown => (FederationError.NotFound, $"{whose} has no credential and is not connected. --force sets the rule anyway"),
            ClientWish.Back back when !before.Switches.Any(back.Ends) => (FederationError.NotFound, $"{whose} has no such switch"),
            ClientWish.Standby { Spare: null } when next.Standbys == before.Standbys =>
                (FederationError.NotFound, $"{whose} has no standby"),
            ClientWish.Switch one when one.From == one.To => (FederationError.Invalid, $"{one.To} is both the old and the new region"),
            ClientWish.Switch { From: { } from } when before.WithoutReturns().WhereLeftBehind(next, from) is { } present =>
                (FederationError.Conflict, $"the clients of {from} are in {present} now. Switch them with --from {present}, or use --back"),
            ClientWish.Standby when next.Standbys.Any(static rule => rule.Region == rule.Standby) =>
                (FederationError.Invalid, "a region cannot be its own standby"),
            _ => (FederationError.None, ""),
        };
        return error == FederationError.None ? null : FederationReply.Refused(error, why);
    }

    private string? WhyUnreachable(List<(string From, string To)> ways)
    {
        foreach (var (from, to) in ways)
        {
            if (_failures.TryGetValue(to, out var failure) || _answers[to].Clients.Listeners.Count == 0)
            {
                return $"{to} cannot take clients: {failure ?? "none of its gateways runs"}";
            }

            if (!SkipsUnreachable && _failures.TryGetValue(from, out failure))
            {
                return $"{from} does not answer ({failure}), so groups may still run there. If it is lost, add --skip-unreachable";
            }
        }

        return null;
    }

    private string? WhySplit(ClientRoutes next, List<PlacedClient> clients)
    {
        var groups = clients.SelectMany(static one => one.Client.Groups.Select(group => (Key: (one.Region, Group: group), one.Client)))
            .Where(use => machine.Image.BundleOfId(tenant, use.Key.Group) is null)
            .GroupBy(static use => use.Key, static use => use.Client.Principal);
        return groups.FirstOrDefault(same => same.DistinctBy(who => next.RegionOf(who, same.Key.Region)).Count() > 1) is { } split
            ? $"group {split.Key.Group} would run in two regions, because it has members of {string.Join(" and ", split.Distinct())}"
            : null;
    }

    private string? WhyHarmful()
    {
        if (IsForced)
        {
            return null;
        }

        if (wish is ClientWish.Standby { Spare: not null } && Moving is [var (client, from, to, _), ..])
        {
            return $"{client.Principal} runs in {from}, whose gateways would send it to {to} from now on. Give each application its own "
                + "standby with --principal, or accept this with --force";
        }

        return Moving.Find(static one => one.Obstacles.Count > 0) is { } hindered
            ? $"{hindered.Client.Principal} would not work in {hindered.To}: {hindered.Obstacles[0]}. `fed clients switch` with "
                + "--except leaves it where it is, and with --force sends it anyway"
            : null;
    }
}
