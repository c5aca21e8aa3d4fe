using System.CommandLine;
using System.Globalization;
using Federation.Cli.Records;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed whoami` and `fed audit`: what an operator may do, and what operators have done.</summary>
internal static class AccessCommands
{
    private static readonly Option<string?> Tenant = new("--tenant") { Description = "Only requests about this tenant" };
    private static readonly Option<string?> Operator = new("--operator") { Description = "Only requests of this operator" };
    private static readonly Option<string?> Search = new("--search") { Description = "Only requests whose method, path or details have this text" };
    private static readonly Option<string?> Since = new("--since") { Description = "Only requests since then: how long ago, as 2h or 7d, or a time, as 2027-01-31T08:00:00Z" };
    private static readonly Option<int> Limit = new("--limit") { Description = "At most so many, the newest ones", DefaultValueFactory = _ => 100, CustomParser = NumberOption.Read };

    public static Command BuildWhoAmI() => new Command("whoami", "The operator whose token or certificate `fed` uses").Does(async (client, parsed, format, cancel) =>
    {
        var (who, code) = await client.SendAsync(AccessCalls.WhoAmI(), cancel).ConfigureAwait(false);
        Output.Print(
            who, AccessJson.Default.OperatorResource, format, ["OPERATOR", "ROLE", "TENANTS", "RECORDS"],
            RolesOf(who), parsed.InvocationConfiguration.Output);
        return code;
    });

    public static Command BuildAudit() => new Command("audit", "Who has changed what, or has read a tenant's records, in all regions") { Tenant, Operator, Search, Since, Limit }
        .Does(async (client, parsed, format, cancel) =>
        {
            var list = await ReadAsync(client, parsed, cancel).ConfigureAwait(false);
            Output.Print(
                list, AccessJson.Default.AuditList, format, ["TIME", "OPERATOR", "REGION", "ABOUT", "STATUS", "REQUEST"],
                list.Entries.Select(static entry => Array.ConvertAll<string, string>(
                    [
                        entry.Time.ToString("u", CultureInfo.InvariantCulture), entry.Operator, entry.Region, entry.Tenant ?? "-", $"{entry.Status}",
                        $"{entry.Method} {entry.Path} {entry.Details}".Replace('\t', ' ').ReplaceLineEndings(" ").TrimEnd(),
                    ],
                    TerminalText.Of)),
                parsed.InvocationConfiguration.Output);
            Output.SayIfEmpty(parsed, list.Entries, "The audit log has no such entry.");
            foreach (var text in list.Troubles.Concat(list.Next is null || format == Output.Json ? [] : ["There are older entries: raise --limit."]))
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync(text).ConfigureAwait(false);
            }

            return list.Troubles.Length > 0 ? ExitCode.Partial : ExitCode.Ok;
        });

    /// <summary>One row for each role. Only rules for single sign-on give several.</summary>
    private static IEnumerable<string[]> RolesOf(OperatorResource who)
    {
        (string Role, string[]? Tenants, string Records)[] roles =
        [
            ("admin", who.AdminOf, "write"), ("viewer", who.ViewerOf, "read"),
            (who.Role, who.Tenants?.Except([.. who.AdminOf ?? [], .. who.ViewerOf ?? []]).ToArray() ?? ["all"], who.Records),
        ];
        return roles.Where(static role => role.Tenants is [_, ..])
            .Select(role => new[] { TerminalText.Of(who.Name), role.Role, string.Join(',', role.Tenants!), role.Records });
    }

    private static async Task<AuditList> ReadAsync(ControlClient client, ParseResult parsed, CancellationToken cancel)
    {
        var limit = parsed.GetValue(Limit) is > 0 and var count ? count : throw new CliException("--limit is a number from 1", ExitCode.Usage);
        var since = parsed.GetValue(Since) is not { } text ? (DateTimeOffset?)null
            : Moments.TryParse(text, TimeProvider.System.GetUtcNow(), out var ms, out var why) ? DateTimeOffset.FromUnixTimeMilliseconds(ms)
            : throw new CliException($"--since: {why}", ExitCode.Usage);
        var all = new AuditList([], Next: null, []);
        do
        {
            var most = Math.Min(limit - all.Entries.Length, Limits.MaxAuditPageEntries);
            var call = AccessCalls.Audit(
                parsed.GetValue(Tenant), parsed.GetValue(Operator), parsed.GetValue(Search), TextOf(since), TextOf(all.Next), most);
            var (page, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            all = new([.. all.Entries, .. page.Entries], page.Next, [.. all.Troubles.Union(page.Troubles)]);
        }
        while (all.Next is not null && all.Entries.Length < limit);

        return all;

        static string? TextOf(DateTimeOffset? time) => time?.ToString("O", CultureInfo.InvariantCulture);
    }
}
