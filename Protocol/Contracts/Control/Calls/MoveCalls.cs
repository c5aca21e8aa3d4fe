namespace Protocol.Contracts.Control;

/// <summary>The routes for moves, failovers and forks.</summary>
internal static class MoveCalls
{
    public static ControlCall<MoveList> List(string? tenant = null, bool evidence = false) =>
        ControlCall.Get($"/v1/moves", MoveJson.Default.MoveList).With("evidence", evidence).With("tenant", tenant);

    public static ControlCall<MoveList> Begin(MoveBody body) =>
        ControlCall.Post($"/v1/moves", MoveJson.Default.MoveList).With("evidence", true).With("staying", true)
            .WithBody(body, MoveJson.Default.MoveBody);

    public static ControlCall<MoveList> Cancel(string topic, string? tenant) =>
        ControlCall.Delete($"/v1/moves/{topic}", MoveJson.Default.MoveList).With("tenant", tenant);

    public static ControlCall<FailoverPlan> Plan(
        string? region, string? to = null, string? cluster = null, bool recent = false, string? tenant = null) =>
        ControlCall.Get($"/v1/moves/plan", MoveJson.Default.FailoverPlan).With("region", region).With("to", to).With("cluster", cluster)
            .With("recent", recent).With("tenant", tenant);

    public static ControlCall<MoveList> CloseLoss(string topic, string region, string? tenant) =>
        ControlCall.Delete($"/v1/moves/{topic}/losses/{region}", MoveJson.Default.MoveList).With("tenant", tenant);

    public static ControlCall<ForkResource> ReconcileFork(string fork, string? tenant, bool withTransactions) =>
        ControlCall.Post($"/v1/forks/{fork}/reconcile", MoveJson.Default.ForkResource).With("tenant", tenant)
            .With("withTransactions", withTransactions);

    public static ControlCall<ForkResource> DiscardFork(string fork, string? tenant, bool noWayBack = false) =>
        ControlCall.Delete($"/v1/forks/{fork}", MoveJson.Default.ForkResource).With("tenant", tenant).With("noWayBack", noWayBack);

    public static ControlCall<DifferenceList> Differences(MoveBody move) =>
        ControlCall.Get($"/v1/differences", MoveJson.Default.DifferenceList).With("topic", move.Topics).With("from", move.From)
            .With("cluster", move.Cluster).With("to", move.To).With("failover", move.Failover).With("tenant", move.Tenant);
}
