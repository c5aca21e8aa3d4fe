using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Begins and ends drills.</summary>
internal static class DrillChanges
{
    public static async Task<Change> BeginAsync(Visit visit, Form form)
    {
        var (tenant, regions) = (visit.Need("tenant"), await visit.RegionsAsync());
        var body = new DrillBody
        {
            Lose = form.Choice("lose", "Region to leave", regions),
            To = form.OptionalChoice("to", "Region to go to", "The standby, or the one with most mirrors", regions),
            DurationMs = form.Duration("duration", "Time to stay there", "1m"),
        };
        const string Description = "This moves the tenant's clients and homes out of a region and back, and reports what has followed.";
        return new($"Begin a drill of {tenant}", Description, "Begin drill", Address.Of($"/console/drills?tenant={tenant}"))
        {
            Command = new FedCommand("drill").With("--tenant", tenant).With("--lose", body.Lose).With("--to", body.To)
                .WithDuration("--duration", body.DurationMs),
            Confirmation = tenant,
            Preview = async () =>
            {
                var plan = (await visit.Api.SendAsync(DrillCalls.Begin(tenant, body with { DryRun = true }))).Value;
                var staying = (plan.Topics ?? []).Select(static topic => (Name: $"Topic {topic.Name}", Reason: (string?)topic.Reason))
                    .Concat((plan.Applications ?? []).Select(static one => (Name: $"{one.Principal} {one.ClientId}", one.Reason)));
                return new Outcome($"{Show.Count(plan.MovedTopics, "topic")} would move from {plan.Lose} to {plan.To}")
                {
                    Notes = plan.Warning is { } warning ? [Show.Sentence(warning)] : [],
                }.WithTable(
                    "Would not follow|Reason", staying.Where(static row => row.Reason != null), static row => [row.Name, row.Reason]);
            },
            Run = () => SendAsync(visit, DrillCalls.Begin(tenant, body), "has begun"),
        };
    }

    public static Change End(Visit visit, Form form)
    {
        var tenant = visit.Need("tenant");
        var stays = visit.SeesAll && form.Check("stay", "Leave the clients and homes where they are", "For example after a real loss.");
        var back = Address.Of($"/console/drill?tenant={tenant}");
        return new($"End the drill of {tenant}", "The clients and homes return now.", "End drill", back)
        {
            Command = new FedCommand("drill end").With("--tenant", tenant).WithFlag("--stay", stays),
            Run = () => SendAsync(visit, DrillCalls.End(tenant, stays), "is ending"),
        };
    }

    private static async Task<Outcome> SendAsync(Visit visit, ControlCall<DrillResource> call, string what)
    {
        var answer = await visit.Api.SendAsync(call);
        return Outcome.Of(answer, $"Drill {answer.Value.Number} {what}", answer.Value.Warning, answer.Value.Problem)
            with { Next = ("Watch the drill", Address.Drill(answer.Value.Tenant, answer.Value.Number)) };
    }
}
