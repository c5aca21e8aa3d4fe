using System.CommandLine;
using System.Net.Http.Headers;
using System.Text;
using Federation.Cli.Records.Passes;
using Federation.Cli.Tenants;

namespace Federation.Cli.Schemas;

/// <summary>Which registry `fed` speaks to, and as whom. The one place where that is decided.</summary>
internal static class RegistryAccess
{
    public const string AddressVariable = "FED_REGISTRY";
    private const string UserVariable = "FED_REGISTRY_USER";
    private const string TokenVariable = "FED_REGISTRY_TOKEN";

    /// <summary>The registry's path at a region's address. Another region's registry answers there while this one is down.</summary>
    public const string AtRegion = "/registry";

    public static readonly Option<string?> Address = new("--registry")
    {
        Description = $"Address of the schema registry (or {AddressVariable}; default: the credential's, or {AtRegion} at --url)",
        Recursive = true,
    };

    private static readonly Option<string?> User = new("--user")
    {
        Description = $"name:password for basic authentication. Other users of the machine can see it: {UserVariable} is safer",
        Recursive = true,
    };

    private static readonly Option<string?> Token = new("--token")
    {
        Description = $"Bearer token. {TokenVariable} is safer",
        Recursive = true,
    };

    private static readonly Option<string?> Context = new("--context")
    {
        Description = "The context of subjects whose names have none (default: the default context)",
        Recursive = true,
    };

    public static void AddTo(Command command)
    {
        command.Add(Address);
        command.Add(User);
        command.Add(Token);
        command.Add(Context);
    }

    /// <summary>Gives a command its action, with a client of the registry.</summary>
    public static Command Asks(this Command command, Func<SchemaSession, Task<int>> action)
    {
        OperatorPass.AddTo(command);
        return command.Runs(async (parsed, cancel) =>
        {
            var context = parsed.GetValue(Context) is { Length: > 0 } name ? SubjectText.Context(name) : null;
            using var client = await OpenAsync(parsed, cancel).ConfigureAwait(false);
            return await action(new SchemaSession(client, parsed, context, cancel)).ConfigureAwait(false);
        });
    }

    /// <summary>A client of the registry for the records of a Kafka client.</summary>
    /// <param name="user">name:password of a tenant's credential, used unless the environment names another one.</param>
    /// <param name="authority">The credential's CA certificates as PEM, used unless FED_AUTHORITY names others.</param>
    /// <param name="known">The registry's address in the credential, used unless the user names an address.</param>
    public static RegistryClient OpenAs(ParseResult parsed, string? user, string? authority, string? known)
    {
        var own = SignInOf(parsed, Invocation.Of(parsed));
        return Open(parsed, HeaderOf(own.User ?? user, own.Token), authority, known);
    }

    /// <summary>The header for name:password.</summary>
    public static AuthenticationHeaderValue Basic(string user) => new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(user)));

    /// <summary>The address that the user names; null if it is that of the region.</summary>
    public static string? AddressOf(ParseResult parsed, Invocation run) =>
        CommandTree.TextOf(parsed, Address) ?? run.Variable(AddressVariable);

    /// <summary>Whether the user names a registry, or a way to sign in at one.</summary>
    public static bool IsNamed(ParseResult parsed, Invocation run) =>
        AddressOf(parsed, run) is not null || SignInOf(parsed, run) != default;

    private static async Task<RegistryClient> OpenAsync(ParseResult parsed, CancellationToken cancel)
    {
        var (run, tenant) = (Invocation.Of(parsed), parsed.GetValue(OperatorPass.Tenant));
        var credential = await CredentialAsync(parsed, run, cancel).ConfigureAwait(false);
        var (user, token) = credential is null ? SignInOf(parsed, run) : (credential.User, null);
        if (credential is null && (user ?? token) is not null)
        {
            TenantCredential.Check($"the registry's {(token is null ? "user" : "token")}", TenantCredential.TenantOf(user), tenant);
        }
        else if (credential is null && tenant is not null)
        {
            return (await OperatorPass.OpenAsync(parsed, region: null, isRegional: false, cancel).ConfigureAwait(false)).OpenRegistry();
        }

        var known = credential?.RegistryIn(null);
        if ((AddressOf(parsed, run) ?? known) is null)
        {
            await run.Regions.ChooseAsync(isRegional: false, cancel).ConfigureAwait(false);
        }

        return Open(parsed, HeaderOf(user, token), credential?.Authority, known);
    }

    /// <summary>The tenant's credential, unless another way to sign in precedes it.</summary>
    private static async Task<TenantCredential?> CredentialAsync(ParseResult parsed, Invocation run, CancellationToken cancel)
    {
        var isOption = parsed.GetValue(TenantCredential.Option) is not null;
        if ((parsed.GetValue(User) ?? parsed.GetValue(Token)) is not null)
        {
            return isOption ? throw new CliException("use only one of --credential, --user and --token", ExitCode.Usage) : null;
        }

        if (await TenantCredential.ReadAsync(parsed, parsed.GetValue(OperatorPass.Tenant), cancel)
            .ConfigureAwait(false) is not { } credential)
        {
            return null;
        }

        var (address, own) = (AddressOf(parsed, run), SignInOf(parsed, run));
        if (!isOption && own != default)
        {
            var other = address is null ? TenantCredential.TenantOf(own.User) : null;
            TenantCredential.Check($"the user in {UserVariable}", other ?? credential.Tenant, credential.Tenant);
            return null;
        }

        if (!isOption && address is not null && !credential.Knows(HttpAddress.Parse(address)))
        {
            run.Say($"{TenantCredential.Variable} is not sent to {address}, because its file lacks this host. --credential sends it");
            return null;
        }

        return credential.User is not null ? credential
            : throw new CliException($"{credential.FileName} has no password for the schema registry: use --user or --token",
                ExitCode.Usage);
    }

    private static RegistryClient Open(ParseResult parsed, AuthenticationHeaderValue? authorization, string? authority, string? known)
    {
        var run = Invocation.Of(parsed);
        var (named, own) = (AddressOf(parsed, run), run.NamedUrl is null ? known : null);
        var address = HttpAddress.Parse(named ?? own ?? CommandTree.UrlOf(parsed).TrimEnd('/') + AtRegion);

        // A region's address can require a certificate. The operator's is not for registries elsewhere.
        var handler = named is null
            ? OperatorToken.NewHandler(own is null || run.Profile?.Has(own) == true ? run.Setting : run.Variable) : new();
        CredentialClients.Trust(handler, authority);
        return new(address, authorization, handler);
    }

    /// <summary>The variables are not the options' defaults, because --help would show them.</summary>
    private static (string? User, string? Token) SignInOf(ParseResult parsed, Invocation run)
    {
        var user = CommandTree.TextOf(parsed, User);
        if ((CommandTree.TextOf(parsed, Token) ?? (user is null ? run.Variable(TokenVariable)?.Trim() : null)) is [_, ..] token)
        {
            return (null, token);
        }

        return ((user ?? run.Variable(UserVariable)?.TrimEnd('\r', '\n')) is [_, ..] set ? set : null, null);
    }

    private static AuthenticationHeaderValue? HeaderOf(string? user, string? token) => user switch
    {
        _ when token is not null => new("Bearer", token),
        null => null,
        _ when user.Contains(':') => Basic(user),
        _ => throw new CliException("--user: name:password is expected", ExitCode.Usage),
    };
}

/// <summary>One run of a command against a registry.</summary>
/// <param name="Context">Of --context, as ".name"; null without.</param>
internal sealed record SchemaSession(RegistryClient Registry, ParseResult Parsed, string? Context, CancellationToken Cancel)
{
    public TextWriter Out => Parsed.InvocationConfiguration.Output;

    public TextWriter Error => Parsed.InvocationConfiguration.Error;

    public string Format => CommandTree.FormatOf(Parsed);

    public bool IsJson => Format == Output.Json;

    /// <summary>A subject as the person wrote it, in the context of --context where it names none.</summary>
    public string Subject(string text) => SubjectText.Within(text, Context);

    /// <summary>One line to the person.</summary>
    public void Say(string text) => Error.WriteLine($"fed: {text}");
}
