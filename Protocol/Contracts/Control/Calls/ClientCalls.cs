namespace Protocol.Contracts.Control;

/// <summary>The routes for applications, and the rules that send them to another region.</summary>
internal static class ClientCalls
{
    public static ControlCall<ApplicationList> List(string? tenant = null, string? region = null, string? to = null) =>
        ControlCall.Get($"/v1/clients", TrafficJson.Default.ApplicationList).With("tenant", tenant).With("region", region).With("to", to);

    public static ControlCall<ClientRuleList> Rules(string? tenant = null) =>
        ControlCall.Get($"/v1/clients/rules", SwitchJson.Default.ClientRuleList).With("tenant", tenant);

    public static ControlCall<SwitchList> SetRule(ClientRuleBody body) =>
        ControlCall.Post($"/v1/clients/rules", SwitchJson.Default.SwitchList).WithBody(body, SwitchJson.Default.ClientRuleBody);

    /// <summary>The way back that ends a failback.</summary>
    public static ControlCall<SwitchList> Failback(ClientRuleBody back) => SetRule(back).With("keepGroups", true);

    /// <summary>The switch that follows a drain or a failover.</summary>
    public static ControlCall<SwitchList> Follow(MoveBody move) =>
        ControlCall.Post($"/v1/clients/rules", SwitchJson.Default.SwitchList).With("leaveHarmed", true)
            .WithBody(SwitchOf(move), SwitchJson.Default.ClientRuleBody);

    public static ClientRuleBody SwitchOf(MoveBody move) =>
        new("switch") { From = move.From, Cluster = move.Cluster, To = move.To, SkipUnreachable = move.AcceptLoss, Tenant = move.Tenant };
}
