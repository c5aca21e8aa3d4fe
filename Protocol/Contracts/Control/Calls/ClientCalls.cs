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
}
