using Federation.Control.Groups;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;
using Protocol.Contracts.Control;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Control.Clients;

/// <summary>Turns an operator's request into a <see cref="ClientRequest"/> for each tenant, and describes the results.</summary>
internal sealed class SwitchRequest(ClientRuleBody body)
{
    // With the plan, the first stays below the minute that `fed` waits.
    private static readonly TimeSpan TotalLimit = TimeSpan.FromSeconds(46);
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromSeconds(43);
    private static readonly TimeSpan ArrivalLimit = TimeSpan.FromSeconds(8);

    /// <summary>
    /// The clients go with the homes of a drain or a failover: see <see cref="ClientPlan.LeavesHarmed"/>. A tenant without a topic in the
    /// new region gets the state stays.
    /// </summary>
    public bool LeavesHarmed { get; init; }

    /// <inheritdoc cref="ClientWish.Back.KeepsGroups"/>
    public bool KeepsGroups { get; init; }

    /// <summary>Each tenant's result, with its refusal if it has one.</summary>
    public List<(SwitchResource Result, FederationReply? Refusal)> Results { get; } = [];

    /// <summary>Throws <see cref="RefusedException"/> if the members of the body do not fit together.</summary>
    public void Check(FederationImage image)
    {
        var why = body switch
        {
            { Action: not ("switch" or "back" or "standby" or "follow" or "stay") } => "`action` is switch, back, standby, follow or stay",
            { Tenant: null } and not { Action: "switch" or "back", From: not null, Principal: null, Except: null } =>
                "name the tenant with --tenant. A switch with --from alone is for all tenants of that region",
            { Action: "switch", From: null, To: null } => "name the new region with --to, or end a switch with --back",
            { Cluster: not null } and not { Action: "switch", Tenant: null } => "`cluster` is only for a switch of all tenants",
            not { Action: "switch", From: not null, Principal: null, Force: false } when LeavesHarmed =>
                "`leaveHarmed` is only for a switch of all principals from one region, without `force`",
            { Action: "back", To: not null } => "--back takes no --to: the clients return to where they were",
            { Except: not null } and not { Action: "switch", Principal: null } => "--except is only for a switch of all principals",
            { Except: { } except } when except.Length > ClientRules.MaxRules || except.Any(string.IsNullOrEmpty) =>
                $"--except takes at most {ClientRules.MaxRules} principals, and none that is empty",
            { Action: "follow" or "stay" } and not { Principal: null, From: null, To: null } => "this rule is for all clients of a tenant",
            _ => new[] { body.From, body.To }.OfType<string>().Except(image.Regions.Keys).Select(image.UnknownRegion).FirstOrDefault(),
        };
        if (why is not null)
        {
            throw RefusedException.Invalid(why);
        }
    }

    public IEnumerable<RegionCall> Run(RegionMachine machine)
    {
        IEnumerable<string> tenants = [body.Tenant!];
        if (body is { Tenant: null, Action: "back" })
        {
            tenants = machine.Image.Tenants.Tenants.Keys
                .Where(tenant => ClientRouting.Of(machine.Image, tenant).Routes.Switches.Any(new ClientWish.Back(null, body.From).Ends));
        }
        else if (body.Tenant is null || LeavesHarmed)
        {
            var read = new ReadClients(new(body.From!), Tenant: null) { Limit = ClientHandOver.AnswerLimit / 2, MayFail = true };
            yield return read;
            tenants = RegionWishes.TenantsIn(machine.Image, body.From!, read.Failure is null ? read.Result.Applications : [])
                .Where(tenant => tenant == (body.Tenant ?? tenant))
                .Where(tenant => body.Cluster is null || machine.Image.PlacementOf(new(body.From!), tenant) == body.Cluster);
        }

        yield return new All(tenants.Select(tenant => Run(machine, tenant)));
        Results.Sort(static (one, other) => string.CompareOrdinal(one.Result.Tenant, other.Result.Tenant));
    }

    public static string Bare(string principal) =>
        principal.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) ? principal[Acl.UserPrefix.Length..] : principal;

    private static IEnumerable<string> NotesOf(ClientRouting? result) => (result?.Removed ?? []).Select(static group =>
        $"members of group {group} had not left within --commit-wait, so it may read their last records again");

    private IEnumerable<RegionCall> Run(RegionMachine machine, string tenant)
    {
        var wish = WishOf(machine.Image, tenant);
        if (LeavesHarmed && (wish is not ClientWish.Switch away || !RegionWishes.HasTopicIn(machine.Image, tenant, body.From!, away.To)))
        {
            Results.Add((new(tenant, "stays", $"none of its topics is in {body.From} and in {body.To ?? "another region"}", [], []), null));
            yield break;
        }

        if (wish is null)
        {
            var alone = FederationReply.Refused(FederationError.Conflict, $"tenant {tenant} has no other region than {body.From}");
            Results.Add((new(tenant, "refused", alone.Message, [], []), alone));
            yield break;
        }

        var plan = new ClientPlan(machine, tenant, wish)
        {
            IsForced = body.Force,
            LeavesHarmed = LeavesHarmed,
            SkipsUnreachable = body.SkipUnreachable,
            CommitWaitMs = body.CommitWaitMs ?? ClientRules.DefaultCommitWaitMs,
        };
        var request = new ClientRequest(machine, plan);
        yield return All.One(plan.Read());
        var end = machine.Now + TotalLimit;
        yield return All.One(body.DryRun ? [] : request.Run(ChangeLimit));
        yield return All.One(request.AwaitArrivals(end - machine.Now < ArrivalLimit ? end - machine.Now : ArrivalLimit));
        var refusal = plan.Refusal ?? request.Refusal;
        var state = (refusal, body.DryRun, request.Result) switch
        {
            (not null, _, _) => "refused",
            (_, true, _) => "planned",
            (_, _, null) => "running",
            _ => "done",
        };
        var clients = plan.Moving.Select(one => new SwitchedClient(
            one.Client.Principal, one.Client.ClientId, one.From, one.To, [.. one.Obstacles], request.Arrived.Contains(one)));
        Results.Add((new(tenant, state, refusal?.Message, [.. clients], [.. plan.Notes, .. NotesOf(request.Result)]), refusal));
    }

    private ClientWish? WishOf(FederationImage image, string tenant)
    {
        var principal = body.Principal is { } named ? Bare(named) : null;
        return body.Action switch
        {
            "switch" => (body.To ?? RegionWishes.TargetOf(image, tenant, principal, body.From!)) is { } to
                ? new ClientWish.Switch(principal, body.From, to) { Except = [.. (body.Except ?? []).Select(Bare)] } : null,

            // The clients of `fed up` share one principal, and are meant to use all regions.
            "back" => new ClientWish.Back(principal, body.From) { KeepsGroups = KeepsGroups && tenant != TenantId.Development.Name },
            "standby" => new ClientWish.Standby(principal, body.From, body.To),
            _ => new ClientWish.Follow(body.Action == "follow"),
        };
    }
}
