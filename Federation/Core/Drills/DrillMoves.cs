using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Drills;

/// <summary>Makes the topics that clients have just created for a bundle its members. Otherwise a move would leave them behind.</summary>
internal sealed record AdoptTopics(FederatedBundle Bundle) : Of<object>;

/// <summary>One attempt to move a drill's clients and homes. It skips what an earlier attempt has done. Pure.</summary>
/// <param name="isWanted">Whether further changes may begin.</param>
internal sealed class DrillMoves(RegionMachine machine, string tenant, Drill drill, Func<bool> isWanted)
{
    /// <summary>Longer than a hand-over can take.</summary>
    private static readonly TimeSpan SwitchLimit = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan StepLimit = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Guid, long> _homes = drill.Homes.ToDictionary(static home => home.Id, static home => home.Since);
    private readonly Dictionary<string, string?> _refusals = [];
    private string? _failure;

    /// <summary>Why the clients have not moved; null if they have.</summary>
    public string? Problem { get; private set; }

    /// <summary>The drill's topics that still exist.</summary>
    public List<FederatedTopic> Topics =>
        [.. machine.Image.TopicsOf(new TenantId(tenant)).Where(topic => topic.HomeId is { } id && _homes.ContainsKey(id))];

    private bool HasRule => ClientRouting.Of(machine.Image, tenant).Routes.Switches.Any(static rule => rule.IsDrill);

    /// <summary>Whether a topic is where the drill has put it, and can return.</summary>
    public bool IsAway(FederatedTopic topic) =>
        topic.Home.Name == drill.To && topic.HomeSince == _homes[topic.HomeId!.Value] && topic.IsIn(new(drill.Lost));

    public string WhyNotMoved(FederatedTopic topic) =>
        _refusals.GetValueOrDefault(topic.Name) ?? _failure ?? "its move has not begun, or has not ended in time";

    /// <summary>Clients go first on both ways, because a dead-letter topic cannot leave the members of its group.</summary>
    public IEnumerable<RegionCall> Leave()
    {
        yield return AwaitRoutes();
        if (!HasRule)
        {
            var plan = new ClientPlan(machine, tenant, DrillPlan.WishOf(drill));
            yield return All.One(plan.Read().Concat(Switch(plan)));
        }

        yield return All.One(Move(topic => Problem is null && topic.Home.Name == drill.Lost, drill.To));
    }

    public IEnumerable<RegionCall> Return()
    {
        yield return AwaitRoutes();

        // ReturnClients looks at the obstacles itself.
        var plan = BackPlan();
        yield return All.One(plan.Read());
        var silent = new[] { drill.Lost, drill.To }.Except(plan.Reached).FirstOrDefault();
        if (HasRule)
        {
            yield return All.One(silent is null ? ReturnClients(plan) : Switch(plan));
        }

        // A move to a region that is down would make producers wait for nothing.
        _failure = silent is null ? null : $"{silent} does not answer";
        Problem = Problem is null ? null : _failure ?? Problem;
        yield return All.One(Move(topic => silent is null && IsAway(topic), drill.Lost));
    }

    private ClientPlan BackPlan() => new(machine, tenant, new ClientWish.Back(null, drill.Lost) { IsDrill = true }) { IsForced = true };

    private Pause AwaitRoutes() => new(SwitchLimit) { Until = image => ClientRouting.Of(image, tenant).Change is null };

    /// <summary>
    /// A topic without a mirror keeps no application from returning if it was deleted, or if the old region has one with that name. An
    /// application that has started meanwhile, and needs the other region, stays there.
    /// </summary>
    private IEnumerable<RegionCall> ReturnClients(ClientPlan plan)
    {
        var (usual, routing) = (plan.AnswerOf(drill.Lost), ClientRouting.Of(machine.Image, tenant));
        var missing = plan.AnswerOf(drill.To).Facts.Epochs.Keys.Except(usual.Facts.Epochs.Keys)
            .Select(static name => QualifiedName.Parse(name).Name).ToHashSet();
        missing.UnionWith(machine.Image.GrantsTo(tenant).Where(grant => !machine.Image.Serves(grant, new(drill.Lost)))
            .Select(static grant => grant.Alias).OfType<string>());
        List<ClientOrigin> residents = [];
        foreach (var (client, from, to, _) in plan.Moving)
        {
            var uses = client with { ReadTopics = [.. client.ReadTopics.Union(client.WrittenTopics).Where(missing.Contains)] };
            if (FollowCheck.ObstaclesOf(machine.Image, uses with { WrittenTopics = [] }, new(to), usual.Clients.Listeners) is [var why, ..])
            {
                if (routing.Routes.OriginOf(client.Principal)?.Principal is not null)
                {
                    Problem = $"{client.Principal} would not work in {to}: {why}";
                    yield break;
                }

                residents.Add(new(client.Principal, from));
            }
        }

        if (residents.Count > 0)
        {
            yield return new Execute(new FederationCommand.NoteClientOrigins(tenant, routing.Number, residents));
            yield return All.One((plan = BackPlan()).Read());
        }

        yield return All.One(Switch(plan));
    }

    private IEnumerable<RegionCall> Switch(ClientPlan plan)
    {
        var request = new ClientRequest(machine, plan);
        yield return All.One(isWanted() ? request.Run(SwitchLimit) : []);
        Problem = request.Result is null ? request.Refusal?.Message ?? "their switch has not taken place" : null;
    }

    private IEnumerable<RegionCall> Move(Predicate<FederatedTopic> isDue, string to)
    {
        var bundles = Topics.FindAll(isDue).Select(machine.Image.BundleOf).OfType<FederatedBundle>().Distinct();
        yield return All.Calls(bundles.Select(static bundle => new AdoptTopics(bundle) { Limit = StepLimit, MayFail = true }));
        if (Topics.FindAll(isDue) is { Count: > 0 } due)
        {
            var request = new MoveRequest(due, to);
            var run = All.One(request.Run(machine).TakeWhile(_ => isWanted())) with { MayFail = true };
            yield return run;
            _failure = run.Failure?.Message;
            request.Outcomes.ToList().ForEach(outcome => _refusals[outcome.Topic.Name] = outcome.Refusal);
        }

        yield return All.One(EndMoves(to));
    }

    /// <summary>Waits while moves make progress, and cancels the others: their producers wait, and no operator may be watching.</summary>
    private IEnumerable<RegionCall> EndMoves(string to)
    {
        List<FederatedTopic> Moving() => Topics.FindAll(topic => topic.Move is { IsFailover: false } move && move.To.Name == to);
        int StepsLeft() => Moving().Sum(static topic => MovePhase.Promoting - topic.Move!.Phase + 1);

        var (fewest, end) = (StepsLeft(), machine.Now + StepLimit);
        while (fewest > 0 && machine.Now < end)
        {
            yield return new Pause(DrillRun.Poll);
            if (StepsLeft() is var left && left < fewest)
            {
                (fewest, end) = (left, machine.Now + StepLimit);
            }
        }

        var stuck = TopicOutcome.Leading(machine.Image, Moving().FindAll(topic => topic.IsHandingOver && machine.LeadingEpoch is not null));
        yield return All.Calls(stuck.Select(topic => new Execute(new FederationCommand.CancelMove(tenant, topic.Name).About(topic))));
    }
}
