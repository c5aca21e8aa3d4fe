using System.CommandLine;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed quota …`: limits of tenants.</summary>
internal static class QuotaCommands
{
    private const string Together = "all regions together";
    private const string UserPrefix = "User:";
    private static readonly string[] Columns = ["FOR", "WHAT", "LIMIT", "APPLIES TO"];

    public static Command Build() =>
        new("quota", "Limits of tenants. Rates and connections apply to all regions together, storage, partitions and topics to each region") { Set(), Capacity(), Show(), Why() };

    private static Command Set()
    {
        var who = new Argument<string>("TENANT[/APPLICATION[/CLIENT]]") { Description = "Who is limited: a tenant, one of its applications (by principal) or a client id. With *, the limit applies to each one that has no limit of its own" };
        var limits = new Argument<string[]>("LIMIT") { Description = "For example produce=2MB/s fetch=10MB/s requests=500. produce=none removes a limit", Arity = ArgumentArity.OneOrMore };
        var principal = new Option<string?>("--principal") { Description = "The application, instead of writing it behind the tenant. Use it for a principal with slashes" };
        var clientId = new Option<string?>("--client-id") { Description = "The client id, with --principal" };
        const string Description = "Sets limits: produce, fetch, requests, topic-changes, connections, new-connections, partitions, topics, storage";
        return new Command("set", Description) { who, limits, principal, clientId }.Does(async (client, parsed, format, cancel) =>
        {
            var text = parsed.GetValue(who)!;
            var target = (parsed.GetValue(principal), parsed.GetValue(clientId)) switch
            {
                (null, null) => QuotaTarget.Read(text, QuotaTarget.NeedsPrincipals(text) ? await PrincipalsAsync(client, text.Split('/')[0], cancel).ConfigureAwait(false) : []),
                ({ } application, var id) when !text.Contains('/', StringComparison.Ordinal) => new QuotaTarget(text, WithoutUser(application), id),
                _ => throw new CliException("write TENANT --principal PRINCIPAL [--client-id CLIENT], or TENANT/APPLICATION/CLIENT without these options", ExitCode.Usage),
            };
            var body = new SetQuotasBody { Tenant = target.Tenant, Application = target.Application, Client = target.Client, Limits = Read(parsed.GetValue(limits)!) };
            var (quotas, code) = await client.SendAsync(QuotaCalls.Set(body), cancel).ConfigureAwait(false);
            Print(quotas, format);
            if (target.Client is not null && parsed.GetValue(clientId) is null)
            {
                Output.Say($"The limit is for the client id {target.Client} of the principal {target.Application}. For a principal with slashes, use --principal.");
            }

            WithoutEffect(body.Limits, body.Application, body.Client).ForEach(Output.Say);
            return code;
        });
    }

    /// <summary>The principals that have a credential of the tenant, or have used it.</summary>
    private static async Task<string[]> PrincipalsAsync(ControlClient client, string name, CancellationToken cancel) =>
        await client.TryGetAsync(TenantCalls.Describe(name, uses: true), cancel).ConfigureAwait(false) is { } tenant
            ? [.. tenant.Credentials.Select(static credential => credential.Principal), .. (tenant.Uses?.Principals ?? []).Select(static use => WithoutUser(use.Principal))]
            : [];

    private static string WithoutUser(string principal) => principal.StartsWith(UserPrefix, StringComparison.Ordinal) ? principal[UserPrefix.Length..] : principal;

    private static Command Capacity()
    {
        var limits = new Argument<string[]>("LIMIT") { Description = "For example produce=500MB/s. produce=none removes it", Arity = ArgumentArity.OneOrMore };
        return new Command("capacity", "Sets what all tenants together may use in each region. If they need more, each tenant gets the same percentage of its quota") { limits }.Does(async (client, parsed, format, cancel) =>
        {
            var body = new SetQuotasBody { Limits = Read(parsed.GetValue(limits)!) };
            var (quotas, code) = await client.SendAsync(QuotaCalls.SetCapacity(body), cancel).ConfigureAwait(false);
            Print(quotas, format);
            return code;
        });
    }

    /// <summary>A message for each of these limits that has no effect yet.</summary>
    internal static List<string> WithoutEffect(IReadOnlyDictionary<string, string>? limits, string? application = null, string? client = null) =>
    [
        .. (limits ?? new Dictionary<string, string>()).Where(static limit => !limit.Value.Trim().Equals("none", StringComparison.OrdinalIgnoreCase))
            .Select(limit => limit.Key.Trim().ToUpperInvariant() switch
            {
                "STORAGE" or "PARTITIONS" or "TOPICS" when !string.IsNullOrEmpty(application) || !string.IsNullOrEmpty(client) =>
                    $"The limit for {limit.Key.Trim().ToLowerInvariant()} has no effect yet, except for a whole tenant.",
                "CONNECTIONS" or "NEW-CONNECTIONS" when !string.IsNullOrEmpty(client) => $"The limit for {limit.Key.Trim().ToLowerInvariant()} has no effect yet for a client id.",
                _ => null,
            }).OfType<string>(),
    ];

    private static Command Show()
    {
        var tenant = new Argument<string?>("TENANT") { Description = "The tenant (default: all tenants)", Arity = ArgumentArity.ZeroOrOne };
        return new Command("show", "The limits that are set") { tenant }.Does(async (client, parsed, format, cancel) =>
        {
            var (quotas, code) = await client.SendAsync(QuotaCalls.List(parsed.GetValue(tenant)), cancel).ConfigureAwait(false);
            Print(quotas, format);
            Output.SayIfEmpty(parsed, quotas.Quotas, "No limits are set. `fed quota set TENANT produce=10MB/s` sets one.");
            return code;
        });
    }

    private static Command Why()
    {
        var tenant = new Argument<string>("TENANT") { Description = "The tenant" };
        return new Command("why", "What a tenant uses of its limits in each region, and which limit slows its clients down") { tenant }.Does(async (client, parsed, format, cancel) =>
        {
            var name = parsed.GetValue(tenant)!;
            var (usage, code) = await client.SendAsync(QuotaCalls.Usage(name), cancel).ConfigureAwait(false);
            Output.Print(usage, ControlJson.Default.QuotaUsageList, format,
                ["FOR", "WHAT", "LIMIT", "REGION", "USED", "THROTTLED", "NOW"],
                WithTotals(usage.Usage).Select(static u => new[]
                {
                    For(u.Quota), u.Quota.Dimension, u.Quota.Limit, u.Region, $"{100.0 * u.Used / Math.Max(1, u.Quota.Rate):F0} %", $"{u.ThrottledMs / 1000.0:F1} s", Now(u),
                }));
            foreach (var trouble in usage.Troubles ?? [])
            {
                Output.Say($"fed: {trouble}");
            }

            if (usage is { Usage.Length: 0, Troubles: null })
            {
                Output.Say($"Tenant {name} has used none of its limits lately. `fed quota show {name}` lists them.");
            }

            return code;
        });
    }

    /// <summary>
    /// The use of each limit by region. If a limit applies to several regions together, their sum follows as another entry, because one region's use does not show
    /// whether the limit is reached. Pure.
    /// </summary>
    internal static IEnumerable<QuotaUsageResource> WithTotals(IEnumerable<QuotaUsageResource> usage) => usage
        .GroupBy(static u => (For: For(u.Quota), u.Quota.Dimension))
        .OrderBy(static limit => limit.Key.For, StringComparer.Ordinal).ThenBy(static limit => limit.Key.Dimension, StringComparer.Ordinal)
        .SelectMany(static limit => limit.ToList() is { Count: > 1 } regions && ScopeOf(regions[0].Quota) == Together
            ? regions.Append(regions[0] with
            {
                Region = "total", Used = regions.Sum(static u => u.Used), ThrottledMs = regions.Sum(static u => u.ThrottledMs), WaitMs = regions.Max(static u => u.WaitMs),
            })
            : limit);

    /// <summary>What a limit does to clients now.</summary>
    internal static string Now(QuotaUsageResource usage) => (usage.Quota.Dimension, usage.Used >= usage.Quota.Rate) switch
    {
        _ when usage.WaitMs > 0 => $"clients pause, {usage.WaitMs} ms",
        ("storage", true) => "writes are refused: delete topics or records, or shorten their retention",
        ("partitions", true) => "new partitions are refused",
        ("topics", true) => "new topics are refused",
        ("connections" or "new-connections", true) => "new connections are closed",
        _ => "within the limit",
    };

    /// <summary>Where a limit applies.</summary>
    internal static string ScopeOf(QuotaResource quota) => quota switch
    {
        { Tenant: "" } or { Dimension: "storage" or "partitions" or "topics" } => "each region",
        { Dimension: "new-connections" } => "each gateway",
        _ => Together,
    };

    /// <summary>Reads words of the form name=value.</summary>
    /// <param name="kind">What each word is, for the error message.</param>
    /// <param name="example">A valid word, for the error message.</param>
    internal static Dictionary<string, string> Read(string[] words, string kind = "limit", string example = "produce=2MB/s")
    {
        var read = new Dictionary<string, string>();
        foreach (var word in words)
        {
            var equals = word.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                throw new CliException($"'{word}' is not a {kind}; write for example {example}", ExitCode.Usage);
            }

            read[word[..equals]] = word[(equals + 1)..];
        }

        return read;
    }

    private static void Print(QuotaList quotas, string format) =>
        Output.Print(quotas, ControlJson.Default.QuotaList, format, Columns, quotas.Quotas.Select(q => new[] { For(q), q.Dimension, q.Limit, ScopeOf(q) }));

    private static string For(QuotaResource quota) => quota.Tenant.Length > 0 ? $"{new QuotaTarget(quota.Tenant, quota.Application, quota.Client)}" : "all tenants";
}
