using System.CommandLine;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.SignOn;

/// <summary>`fed sign-in`: who is signed in through an identity provider, and the rules that give them roles.</summary>
internal static class SignInCommands
{
    public static Command Build() => new("sign-in", "Single sign-on: who is signed in, and the rules that give them roles")
    {
        List(),
        End(),
        new Command("rule", "Rules that give roles to people and pipelines, by their claims") { ListRules(), SetRule(), DeleteRule() },
    };

    private static Command List()
    {
        var search = new Option<string?>("--search") { Description = "Only operators whose name has this text" };
        return new Command("list", "The sign-ins of people, the newest first") { search }.Does(async (client, parsed, _, cancel) =>
            Print(await client.SendAsync(SignOnCalls.SignIns(parsed.GetValue(search)), cancel).ConfigureAwait(false), parsed));
    }

    private static Command End()
    {
        var who = new Argument<string>("who") { Description = "The id of a sign-in, or an operator for all of that person's" };
        return new Command("end", "Ends sign-ins and their passes in all regions") { who }.Does(async (client, parsed, _, cancel) =>
            Print(await client.SendAsync(SignOnCalls.End(new(parsed.GetValue(who))), cancel).ConfigureAwait(false), parsed));
    }

    private static Command ListRules() => new Command("list", "All rules").Does(async (client, parsed, format, cancel) =>
    {
        var (list, code) = await client.SendAsync(SignOnCalls.Rules(), cancel).ConfigureAwait(false);
        Output.Print(
            list, SignOnJson.Default.SignInRuleList, format, ["RULE", "PROVIDER", "CLAIMS", "ROLE", "TENANTS"],
            list.Rules.Select(static rule => new[]
            {
                rule.Name, rule.Provider ?? "", string.Join(" and ", rule.Claims), rule.Role,
                rule.Federation ? "(federation)" : string.Join(',', rule.Tenants ?? []),
            }),
            parsed.InvocationConfiguration.Output);
        Output.SayIfEmpty(parsed, list.Rules, "There are no rules. `fed sign-in rule set` adds one.");
        return code;
    });

    private static Command SetRule()
    {
        var name = new Argument<string>("rule") { Description = "The rule's name" };
        var provider = new Option<string?>("--provider") { Description = "The identity provider, if there are several" };
        var claims = new Option<string[]>("--claim")
        {
            Description = "name=value. A value may end with :* or /*. Repeatable: all must match", Required = true,
        };
        var role = new Option<string>("--role") { Description = "viewer or admin", Required = true }.OneOf("viewer", "admin");
        var tenants = new Option<string[]>("--tenant", "--tenants") { Description = "The role's tenants, separated by commas" };
        var federation = new Option<bool>("--federation") { Description = "The role is for the whole federation instead" };
        var command = new Command("set", "Adds or replaces a rule. It also applies to existing sign-ins")
        {
            name, provider, claims, role, tenants, federation,
        };
        return command.Does(async (client, parsed, _, cancel) =>
        {
            var rule = new SignInRuleResource(
                parsed.GetValue(name)!, parsed.GetValue(provider), parsed.GetValue(claims)!, parsed.GetValue(role)!,
                [.. (parsed.GetValue(tenants) ?? []).SelectMany(static list => Choice.Split(list))], parsed.GetValue(federation));
            return rule.Federation == rule.Tenants!.Length > 0
                ? throw new CliException("a rule needs either --tenant or --federation", ExitCode.Usage)
                : Print(await client.SendAsync(SignOnCalls.SetRules(new([rule])), cancel).ConfigureAwait(false), parsed);
        });
    }

    private static Command DeleteRule()
    {
        var name = new Argument<string>("rule") { Description = "The rule's name" };
        return new Command("delete", "Deletes a rule. Existing sign-ins lose its role") { name }.Does(async (client, parsed, _, cancel) =>
            Print(await client.SendAsync(SignOnCalls.DeleteRule(parsed.GetValue(name)!), cancel).ConfigureAwait(false), parsed));
    }

    private static int Print(ControlAnswer<SignInList> answer, ParseResult parsed)
    {
        Output.Print(
            answer.Value, SignOnJson.Default.SignInList, CommandTree.FormatOf(parsed),
            ["ID", "OPERATOR", "CLIENT", "RULES", "BEGUN", "EXPIRES"],
            answer.Value.SignIns.Select(static one => new[]
            {
                one.Id, one.Operator, one.Client, string.Join(',', one.Rules.DefaultIfEmpty("-")), $"{one.Begun:u}", $"{one.Expires:u}",
            }),
            parsed.InvocationConfiguration.Output);
        Output.SayIfEmpty(parsed, answer.Value.SignIns, "There is no such sign-in.");
        return answer.ExitCode;
    }

    private static int Print(ControlAnswer<SignInRuleChanges> answer, ParseResult parsed)
    {
        Output.Print(
            answer.Value, SignOnJson.Default.SignInRuleChanges, CommandTree.FormatOf(parsed), ["RULE", "BEFORE", "NOW"],
            answer.Value.Changes.Select(static change => new[] { change.Name, change.Before ?? "-", change.After ?? "-" }),
            parsed.InvocationConfiguration.Output);
        Output.SayIfEmpty(parsed, answer.Value.Changes, "The rule was like this already.");
        return answer.ExitCode;
    }
}
