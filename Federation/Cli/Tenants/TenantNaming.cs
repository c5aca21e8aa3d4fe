using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using static Federation.Cli.Tenants.TenantUsages;

namespace Federation.Cli.Tenants;

/// <summary>
/// Finds the tenant that the user means, and writes it where the command expects it: into its option, or into its first argument.
/// So commands know nothing of default tenants. Throws <see cref="CliException"/>.
/// </summary>
/// <param name="run">Null if only the command line counts.</param>
internal sealed class TenantNaming(ParseResult parsed, Invocation? run)
{
    private readonly Command _command = parsed.CommandResult.Command;

    private string Path => CommandTree.PathOf(_command);

    private string? FirstArgument =>
        _command.Arguments is [var first, ..] && parsed.GetResult(first)?.Tokens is [var word, ..] ? word.Value : null;

    private bool TakesCredential => Find(_command, Credential) is { Hidden: false };

    /// <param name="words">The command line that was parsed.</param>
    public string[] Complete(string[] words)
    {
        var isHelp = parsed.Action is not ParseErrorAction && parsed.Action != _command.Action;
        if (isHelp || _command.Action is null || !_command.TreatUnmatchedTokensAsErrors)
        {
            return words;
        }

        string[] added = [.. TenantWords(), .. CredentialWords()];
        if (added is [])
        {
            return words;
        }

        var end = Enumerable.Range(1, words.Length).First(count => CommandTree.Parse(words[..count]).CommandResult.Command == _command);
        return [.. words[..end], .. added, .. words[end..]];
    }

    private static CliException Wrong(string message) => new(message, ExitCode.Usage);

    private string[] CredentialWords() => ValueOf(Credential) switch
    {
        null => [],
        _ when !TakesCredential => throw Wrong(
            $"`{Path}` takes no {Credential}. That option is for `fed produce`, `consume`, `schema`, `doctor` and `client-config`"),
        var file => OptionWords(Credential, file),
    };

    private string[] TenantWords()
    {
        var named = ValueOf(Tenant);
        if (Of(_command) == TenantUsage.None)
        {
            return named is null ? [] : throw Wrong($"`{Path}` does not concern one tenant: leave out {Tenant}");
        }

        if (Has(AllTenants))
        {
            var isList = Of(_command) == TenantUsage.Filter && (named ?? FirstArgument) is null;
            return isList ? [] : throw Wrong($"{AllTenants} is for lists, without the name of a tenant or a topic");
        }

        if (TenantInArgument() is { } own)
        {
            return own == (named ?? own) ? [] : throw Wrong($"{FirstArgument} and {Tenant} name different tenants");
        }

        if ((named ?? DefaultTenant()) is not { } tenant)
        {
            return [];
        }

        return ArgumentOf(_command) is null ? OptionWords(Tenant, tenant) : [tenant];
    }

    /// <summary>In `fed quota set produce=1MB/s`, the parser takes the first limit for the tenant.</summary>
    private string? TenantInArgument() => FirstArgument?.Split('/') switch
    {
        [var tenant, ..] when ArgumentOf(_command) is not null && !tenant.Contains('=', StringComparison.Ordinal) => tenant,
        [var tenant, _, ..] when NameOf(_command) == "traffic" => tenant,
        _ => null,
    };

    private string? DefaultTenant()
    {
        var usage = NameOf(_command) switch
        {
            "clients switch" when !Has("--from") => TenantUsage.One,
            "restore" or "traffic" or "dlq list" or "mirror verify" when FirstArgument is not null => TenantUsage.One,
            _ => Of(_command),
        };
        if (run is null || usage == TenantUsage.Explicit || Has(Credential))
        {
            return null;
        }

        var hasCredential = run.Variable(TenantCredential.Variable) is not null;
        var usesCredential = hasCredential && TakesCredential && (NameOf(_command) != "doctor" || !OperatorToken.IsIn(run.Variable));
        if ((run.Variable("FED_TENANT") ?? (usesCredential ? null : run.Profile?.Tenant)) is not { } tenant)
        {
            if (hasCredential && !usesCredential && usage == TenantUsage.One)
            {
                run.Say($"{TenantCredential.Variable} does not choose the tenant of `{Path}`; {Tenant} does");
            }

            return null;
        }

        if (usage == TenantUsage.Wide)
        {
            run.Say($"the default tenant {tenant} does not limit `{Path}`; only {Tenant} does");
            return null;
        }

        var isSchema = NameOf(_command).StartsWith("schema ", StringComparison.Ordinal);
        if (TakesCredential && !usesCredential && (isSchema ? Schemas.RegistryAccess.IsNamed(parsed, run) : Has("--bootstrap")))
        {
            run.Say($"the default tenant {tenant} does not apply to an address or a user that you name");
            return null;
        }

        if (usage == TenantUsage.Filter)
        {
            run.Say($"showing the default tenant {tenant}; {AllTenants} shows all");
        }

        return tenant;
    }

    /// <summary>The option for the command itself, unless it has it already. The user may have written it before the command.</summary>
    private string[] OptionWords(string name, string value)
    {
        if (parsed.GetResult(Find(_command, name)!) is { Implicit: false })
        {
            return [];
        }

        return value.Length > 0 ? [$"{name}={value}"] : throw Wrong($"{name} needs a value");
    }

    private bool Has(string name) => ResultsOf(name).Any();

    private string? ValueOf(string name) =>
        ResultsOf(name).SelectMany(static result => result.Tokens.Take(1)).Select(static token => token.Value).Distinct().ToArray() switch
        {
            [] => null,
            [var one] => one,
            var several => throw Wrong($"{name} has different values: {string.Join(" and ", several)}"),
        };

    /// <summary>The uses of an option after each of the command's words.</summary>
    private IEnumerable<OptionResult> ResultsOf(string name)
    {
        for (var at = parsed.CommandResult; at is not null; at = at.Parent as CommandResult)
        {
            if (Find(at.Command, name) is { } option && parsed.GetResult(option) is { Implicit: false } result)
            {
                yield return result;
            }
        }
    }
}
