using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Grants;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Drills;

/// <summary>The procedure that finds out what a drill would move and what has to stay, and whether it is refused. Pure.</summary>
/// <param name="to">Null: the standby, or else the region with most mirrors.</param>
internal sealed class DrillPlan(RegionMachine machine, string tenant, string lost, string? to)
{
    private readonly Dictionary<string, string> _staying = [];
    private List<PlacedClient> _clients = [];

    public long DurationMs { get; init; } = DrillRules.DefaultDurationMs;

    public string StartedBy { get; init; } = "";

    /// <summary>Only operators of the whole federation may move it.</summary>
    public bool MovesSchemaLog { get; init; } = true;

    /// <summary>Complete once the procedure has ended without a refusal.</summary>
    public Drill Drill { get; private set; } = null!;

    /// <summary>Null if the drill can begin.</summary>
    public FederationReply? Refusal { get; private set; }

    private FederationImage Image => machine.Image;

    private IEnumerable<FederatedTopic> Homes => Image.TopicsOf(new TenantId(tenant)).Where(topic => topic.Home.Name == lost);

    private IEnumerable<TopicGrant> Shared => Image.GrantsTo(tenant).Where(grant => Image.Serves(grant, new(lost)));

    /// <summary>The switch with which a drill sends the clients away.</summary>
    public static ClientWish WishOf(Drill drill) =>
        new ClientWish.Switch(null, drill.Lost, drill.To) { Except = drill.Except, IsDrill = true };

    /// <summary>Does not fail, and changes nothing.</summary>
    public IEnumerable<RegionCall> Read()
    {
        Drill = new(DrillRules.NextNumber(Image, tenant), lost, to ?? Target(), DurationMs, StartedBy, new(DrillPhase.Leaving, []));
        if ((Refusal = DrillRules.WhyRefused(Image, tenant, Drill)) is not null)
        {
            yield break;
        }

        var (survey, askedMs) = (new ClientPlan(machine, tenant, WishOf(Drill)), machine.WallMs);
        yield return All.One(survey.Read());
        if (new[] { lost, Drill.To }.Except(survey.Reached).FirstOrDefault() is { } silent)
        {
            Refusal = FederationReply.Refused(FederationError.Conflict, $"{silent} does not answer, and a drill needs both regions");
            yield break;
        }

        ChooseClients(survey);
        var (moving, failed) = ChooseTopics(survey.AnswerOf(lost).Facts);
        Drill = Drill with
        {
            Except = [.. _staying.Keys.Union(AbsentPrincipals(survey.AnswerOf(lost).Facts))],
            Warning = WarningOf(moving),
            Homes = [.. moving.Select(static topic => new DrillHome(topic.HomeId!.Value, topic.HomeSince))],
            Progress = Drill.Progress.WithFailed(failed) with { Clients = [.. Watched(moving, askedMs)], MovedTopics = moving.Count },
        };
        Drill = Drill with { Caveats = [.. DrillCaveats.Of(Image, tenant, Drill, moving, MovesSchemaLog)] };
        var plan = Drill.Except.IsEmpty ? survey : new ClientPlan(machine, tenant, WishOf(Drill));
        yield return All.One(plan == survey ? [] : plan.Read());
        Refusal = plan.Refusal ?? DrillRules.WhyRefused(Image, tenant, Drill);
        if (Drill.Progress is { Clients: [], MovedTopics: 0, FailedTopics: 0 })
        {
            Refusal ??= FederationReply.Refused(FederationError.Conflict, $"tenant {tenant} has no home and no application in {lost}");
        }
    }

    private string Target() => ClientRouting.Of(Image, tenant).Routes.SpareOf(null, lost)
        ?? ClientRules.RegionsOf(Image, tenant).Where(region => region != lost)
            .MaxBy(region => Homes.Count(topic => topic.IsIn(new(region))) + Shared.Count(grant => Image.Serves(grant, new(region))))
        ?? lost;

    /// <summary>Gateways steer by principal, and a group runs in one region. So one obstacle can hold back several applications.</summary>
    private void ChooseClients(ClientPlan survey)
    {
        var routes = ClientRouting.Of(Image, tenant).Routes;
        _clients =
        [
            .. survey.Reached.SelectMany(region => survey.AnswerOf(region).Clients.Applications
                .Where(client => client.Connections > 0 && (client.Software.IsOwn() || routes.Serves(client.Principal, region)))
                .Select(client => new PlacedClient(region, client))),
        ];
        var residents = _clients.Where(one => one.Region == Drill.To && !one.Client.Software.IsOwn())
            .Select(static one => one.Client.Principal).ToHashSet();
        foreach (var (client, _, _, obstacles) in survey.Moving.Where(one => one.From == lost))
        {
            if (obstacles.Count > 0 || residents.Contains(client.Principal))
            {
                _staying.TryAdd(client.Principal, obstacles is [var first, ..] ? first
                    : $"it also has clients in {Drill.To}, which the way back would take along. Give each region its own credential");
            }
        }

        var members = _clients.Where(one => one.Region == lost)
            .SelectMany(static one => one.Client.Groups.Select(group => (Group: group, one.Client)))
            .Where(use => Image.BundleOfId(tenant, use.Group) is null).ToList();
        members.FindAll(static use => use.Client.Software.IsOwn())
            .ForEach(use => _staying.TryAdd(use.Client.Principal, $"it uses group {use.Group} over gRPC, which gateways do not steer"));
        var groups = members.ToLookup(static use => use.Group, static use => use.Client.Principal);
        while (groups.FirstOrDefault(group => group.Any(_staying.ContainsKey) && !group.All(_staying.ContainsKey)) is { } split)
        {
            var why = $"it shares group {split.Key} with {split.First(_staying.ContainsKey)}";
            split.ToList().ForEach(principal => _staying.TryAdd(principal, why));
        }
    }

    private (List<FederatedTopic> Moving, List<DrillTopic> Failed) ChooseTopics(TenantFacts facts)
    {
        // Outside a bundle, a transaction can only write to topics whose home has its coordinator.
        var pinned = _clients.Where(one => one.Client.TransactionalIds.Any(id => Image.BundleOfId(tenant, id) is null))
            .SelectMany(one => one.Client.WrittenTopics.Select(name => (Name: LogOf(one, name), one.Client.Principal)))
            .ToLookup(static use => use.Name, static use => use.Principal);
        var (moving, failed) = (new List<FederatedTopic>(), new List<DrillTopic>());
        foreach (var leading in TopicOutcome.Leading(Image, [.. Homes.Where(topic => MovesSchemaLog || !topic.IsSchemaLog)]))
        {
            var members = Image.LedBy(leading);
            var why = leading switch
            {
                _ when !leading.IsIn(new(Drill.To)) => $"it has no mirror in {Drill.To}",
                _ when members.Any(static one => one.HomeId is null || one.Move is not null) => "it is being created, changed or moved",
                _ when members.SelectMany(one => pinned[one.Name]).FirstOrDefault() is { } principal =>
                    $"{principal} writes to it with a transactional id that is in no bundle",
                _ when members.Select(WhyNoReturn).OfType<string>().FirstOrDefault() is { } obstacle => $"it could not return: {obstacle}",
                _ => FederationLedger.Preview(Image, new FederationCommand.MoveTopic(tenant, leading.Name, Drill.To), default).Message,
            };
            moving.AddRange(why is null ? members : []);
            failed.AddRange(why is null ? [] : members.Select(one => new DrillTopic(one.Name, why)));
        }

        var local = facts.Epochs.Keys.Where(name => !Image.Topics.ContainsKey(name) && Doctor.IsApplications(name, Image));
        failed.AddRange(local.Order(StringComparer.Ordinal)
            .Select(name => new DrillTopic(QualifiedName.Parse(name).Name, $"it is not federated, so only {lost} has its records")));
        failed.AddRange(Shared.Where(grant => !Image.Serves(grant, new(Drill.To)))
            .Select(grant => new DrillTopic(grant.Alias!, $"its owner {grant.Owner} has no mirror in {Drill.To}")));
        return (moving, failed);
    }

    private string? WarningOf(List<FederatedTopic> moving)
    {
        var bundles = moving.Where(static topic => topic.IsCommitLog).Select(topic => Image.BundleOf(topic)?.Name).ToList();
        return bundles.Count == 0 ? null : DrillRules.Short(
            "each move of a bundle fences its transactional producers. Applications have to create new ones, as Kafka Streams does. "
            + $"Bundles: {string.Join(", ", bundles)}");
    }

    private string? WhyNoReturn(FederatedTopic topic) => ApacheKafka.KafkaRules.WhyNotHome(Image, topic, topic.Home, isFailover: false);

    /// <summary>A job that starts during the drill may use a topic that the target lacks, and would create another one there.</summary>
    private IEnumerable<string> AbsentPrincipals(TenantFacts facts)
    {
        var lacksTopics = facts.Epochs.Keys.Where(name => Doctor.IsApplications(name, Image))
            .Any(name => Image.Topics.GetValueOrDefault(name)?.IsIn(new(Drill.To)) != true)
            || Shared.Any(grant => !Image.Serves(grant, new(Drill.To)));
        var connected = _clients.Where(one => one.Region == lost && !one.Client.Software.IsOwn());
        return lacksTopics && Image.Tenants.Find(tenant) is { } account
            ? account.Credentials.Values.Select(static one => one.Principal).Except(connected.Select(static one => one.Client.Principal))
            : [];
    }

    private string LogOf(PlacedClient one, string name) => ActiveActiveTopic.NameIn(new(one.Region), Image, new(tenant), name) ?? name;

    private IEnumerable<DrillClient> Watched(List<FederatedTopic> moving, long askedMs)
    {
        var names = moving.Select(static topic => topic.Name).ToHashSet();
        bool IsConcerned(PlacedClient one) => one.Region == lost
            || (!one.Client.Software.IsOwn() && one.Client.WrittenTopics.Any(name => names.Contains(LogOf(one, name))));

        // Operators who look at records in the console are no applications.
        var clients = _clients.Where(one => IsConcerned(one) && !one.Client.Principal.StartsWith("operator:", StringComparison.Ordinal));
        foreach (var (region, client) in clients.OrderBy(static one => one.Client.Principal, StringComparer.Ordinal))
        {
            var watched = DrillWatch.Describe(client, region, askedMs);
            var why = region == lost && _staying.TryGetValue(client.Principal, out var obstacle)
                ? $"its principal stays: {obstacle}" : null;
            if (client.Software.IsOwn() && (watched.Writes || watched.Reads))
            {
                why = "gateways do not steer HTTP and gRPC calls";
            }

            yield return why is null ? watched : watched with { Away = new(FollowState.Stayed), Reason = DrillRules.Short(why) };
        }
    }
}
