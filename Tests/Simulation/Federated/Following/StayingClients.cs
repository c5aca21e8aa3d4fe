using Federation.Core.Clients;
using Federation.Gateway.Connections;
using Tests.Simulation.Federated.Grants;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Following;

/// <summary>
/// The checks read each region through its own gateway, and most clients choose their region. So each switch acts as if it had `--except`
/// for the open listener's principal and the second tenant's, also those of drains, drills and failovers.
/// </summary>
internal static class StayingClients
{
    [Hook(typeof(ClientSwitch), nameof(ClientSwitch.Covers))]
    public static bool Covers(ClientSwitch rule, string? principal) =>
        principal != TenantConnection.Anonymous && principal != ReadingTenant.Principal
        && (rule.Principal ?? principal) == principal && !rule.Except.Contains(principal!);
}
