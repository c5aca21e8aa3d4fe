using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Sets the lag above which the alerts for a group fire.</summary>
internal static class LagLimitChange
{
    public static async Task<Change> DescribeAsync(Visit visit, Form form)
    {
        var (tenant, group) = (visit.Need("tenant"), visit.Need("group"));
        var present = await visit.Api.GetAsync(GroupCalls.Limits(group, tenant));
        visit.Prefill(("records", $"{present.Records}"), ("seconds", $"{present.Seconds}"));
        var limits = new GroupLimits(
            form.Number<long>("records", "Records", "Empty: no limit."), form.Number<long>("seconds", "Seconds", "Empty: no limit."));
        const string Description = "The group's alerts fire in each region in which its lag is above a limit.";
        return new($"Set the lag limits of {Show.Visible(group, 300)}", Description, "Set limits", Address.Group(tenant, group))
        {
            Command = new FedCommand("group limits", group).With("--tenant", tenant).With("--records", (object?)limits.Records ?? "none")
                .With("--seconds", (object?)limits.Seconds ?? "none"),
            Run = async () => Outcome.Of(await visit.Api.SendAsync(GroupCalls.SetLimits(group, tenant, limits)), "The limits are set"),
        };
    }
}
