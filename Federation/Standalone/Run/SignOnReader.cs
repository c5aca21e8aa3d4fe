using System.Collections;
using Federation.Control.Http;
using Federation.Control.SignOn;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication.Tokens;
using Kernel.Ids;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>Reads `control.sign-on`: the identity providers of operators.</summary>
internal static class SignOnReader
{
    private static readonly TimeSpan MinLifetime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(30);

    /// <param name="hasOperators">Whether the process has a file with operators, or an admin's token.</param>
    /// <param name="needsUrl">Whether the process has the control API, but no console whose address could be the default.</param>
    /// <param name="kafkaAudience">The audience of Kafka clients' tokens; null if they have none.</param>
    public static SignOnOptions Read(ConfigNode control, bool hasOperators, bool needsUrl, string? kafkaAudience)
    {
        var section = control.Section("sign-on");
        var listed = section.Section("providers");
        var providers = listed.Names.Select(name => ReadProvider(listed, name, kafkaAudience)).ToList();
        if (providers.Count > 0 && !hasOperators)
        {
            control.Mistake("sign-on", "needs `control.operators` too: a token adds the first rule, and works when the provider is down");
        }

        foreach (var same in providers.Where(static one => one.Audience is not null).GroupBy(static one => one.Issuer))
        {
            var clients = providers.Where(one => one.Issuer == same.Key).SelectMany(static one => new[] { one.Client, one.CliClient });
            if (same.Count() > 1 || clients.Any(client => client?.Id == same.First().Audience))
            {
                listed.Mistake(same.Last().Name, "repeats another provider: an issuer has one `audience`, which is not a client's id");
            }
        }

        TimeSpan? lifetime = section.Text("lifetime") is null ? null : section.Seconds("lifetime");
        if (lifetime < MinLifetime || lifetime > MaxLifetime)
        {
            section.Mistake("lifetime", "takes a duration from 5m to 30d");
        }

        var text = section.Text("console-url");
        var url = SecureUrl(text);
        if (text is null ? needsUrl && providers.Exists(static one => one.Client is not null) : url?.AbsolutePath != "/")
        {
            section.Mistake("console-url", "needs the region's https address for browsers, without a path, as https://eu.example.com");
        }

        return new(providers) { ConsoleUrl = url, Lifetime = lifetime };
    }

    /// <summary>Reads the file of `fed up --sign-on`, which has only the section `control`. The options are null after a mistake.</summary>
    public static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(
        string path, IDictionary environment, FederationOptions options)
    {
        // The other variables are not for this file, and would count as mistakes.
        var variables = environment.Keys.Cast<string>().Where(static name => name.StartsWith("FED_CONTROL_", StringComparison.Ordinal));
        var file = ConfigFile.Read(path, variables.ToDictionary(static name => name, name => environment[name]));
        if (file.Root?.Section("control") is { } control)
        {
            var operators = control.ExistingFile("operators", static path => _ = new Operators(path, null));
            var token = control.Secret("admin-token");
            var signOn = Read(control, (operators ?? token) is not null, needsUrl: false, kafkaAudience: null);
            options = options with { OperatorsFile = operators, AdminToken = token, SignOn = signOn };
            if (signOn.Providers.Count == 0)
            {
                control.Mistake("sign-on", "has no `providers`");
            }

            file.CheckRest();
        }

        return (file.Mistakes.Any(static mistake => mistake.PreventsStart) ? null : options, file.Mistakes);
    }

    private static ProviderOptions ReadProvider(ConfigNode listed, string name, string? kafkaAudience)
    {
        var node = listed.Section(name);
        var provider = new ProviderOptions(name, node.Text("issuer") ?? "")
        {
            Client = ReadClient(node, "client"),
            CliClient = ReadClient(node, "cli-client"),
            Audience = node.Text("audience"),
            Scopes = node.List("scopes") ?? ProviderOptions.DefaultScopes,
            NameClaim = node.Text("name-claim"),
            Authority = node.ExistingFile("authority", static path => TrustedAuthorities.Read(path)),
            KeysFile = node.ExistingFile("keys", static path => SigningKeys.Parse(File.ReadAllBytes(path))),
        };
        if (!TenantId.IsLegal(name))
        {
            listed.Mistake(name, $"is not a provider's name: {FederationLedger.Names}");
        }

        if (SecureUrl(provider.Issuer) is null)
        {
            node.Mistake("issuer", "needs the https address that the provider's tokens have in the claim `iss`");
        }

        var isForPeople = provider is { Client: not null, Audience: null, KeysFile: null };
        var isForPipelines = provider is { Client: null, CliClient: null, Audience: not null };
        if (!isForPeople && !isForPipelines)
        {
            listed.Mistake(name, "needs either `client-id` for people, or `audience` and optionally `keys` for pipelines");
        }

        if (kafkaAudience is not null && provider.Audience == kafkaAudience)
        {
            node.Mistake("audience", "is also `gateway.oauth.audience`; use another, so that Kafka clients cannot use the control API");
        }

        return provider;
    }

    private static ProviderClient? ReadClient(ConfigNode node, string prefix)
    {
        var (id, secret) = (node.Text($"{prefix}-id"), node.Secret($"{prefix}-secret"));
        if (id is null && secret is not null)
        {
            node.Mistake($"{prefix}-secret", $"has no effect without `{prefix}-id`");
        }

        return id is null ? null : new(id, secret);
    }

    /// <summary>Null unless the text is an address with TLS or on loopback.</summary>
    private static Uri? SecureUrl(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Query: "", Fragment: "", UserInfo: "" }
        && url is { Scheme: "https" } or { Scheme: "http", IsLoopback: true } ? url : null;
}
