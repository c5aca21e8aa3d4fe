using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed policy …`: an operator's rules for a tenant's topics.</summary>
internal static class PolicyCommands
{
    public static Command Build() => new("policy", "Rules for a tenant's topics. Clients have to follow them and cannot change them") { Set(), Show() };

    private static Command Set()
    {
        var who = new Argument<string>("TENANT[/TOPIC]") { Description = "The tenant, or one of its topics, whose rules replace the same rules of the tenant" };
        var rules = new Argument<string[]>("RULE")
        {
            Description = "acks=all idempotence=required max-batch=1MB max-record=100KB max-retention=7d topic-names=orders-*,billing-* "
                + "value-schema=registered mirrors=us data-regions=eu sharing=off; none removes a rule",
            Arity = ArgumentArity.OneOrMore,
        };
        return new Command("set", "Sets rules") { who, rules }.Does(async (client, parsed, format, cancel) =>
        {
            var parts = parsed.GetValue(who)!.Split('/', 2);
            var body = new SetPolicyBody { Topic = parts.ElementAtOrDefault(1), Rules = QuotaCommands.Read(parsed.GetValue(rules)!, "rule", "acks=all") };
            var (policies, code) = await client.SendAsync(TenantCalls.SetPolicy(parts[0], body), cancel).ConfigureAwait(false);
            Array.ForEach(policies.Warnings ?? [], client.Warnings.Enqueue);
            Print(policies, format);
            return code;
        });
    }

    private static Command Show()
    {
        var tenant = new Argument<string>("TENANT");
        return new Command("show", "The rules that are set") { tenant }.Does(async (client, parsed, format, cancel) =>
        {
            var (policies, code) = await client.SendAsync(TenantCalls.Policies(parsed.GetValue(tenant)!), cancel).ConfigureAwait(false);
            Print(policies, format);
            Output.SayIfEmpty(parsed, policies.Policies, "No rules are set. `fed policy set --help` has examples.");
            return code;
        });
    }

    private static void Print(PolicyList policies, string format) => Output.Print(
        policies, TenantJson.Default.PolicyList, format, ["TOPIC", "RULE", "VALUE"],
        policies.Policies.SelectMany(static policy => policy.Rules.Select(rule => new[] { policy.Topic ?? "all topics", rule.Key, rule.Value })));
}
