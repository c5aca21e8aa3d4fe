using System.CommandLine;
using System.Net.Http.Headers;
using System.Text;
using Federation.Cli.Tenants;

namespace Federation.Cli.Schemas;

/// <summary>Which registry `fed` speaks to, and as whom. The one place where that is decided.</summary>
internal static class RegistryAccess
{
    public const string AddressVariable = "FED_REGISTRY";
    private const string UserVariable = "FED_REGISTRY_USER";
    private const string TokenVariable = "FED_REGISTRY_TOKEN";

    // Behind a region's door stands its registry, or another region's while that one is away.
    private const string BehindTheDoor = "/registry";

    public static readonly Option<string?> Address = new("--registry")
    {
        Description = $"Address of the schema registry (or {AddressVariable}; default: {BehindTheDoor} at the region's address, --url)",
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
    public static Command Asks(this Command command, Func<SchemaSession, Task<int>> action) => command.Runs(async (parsed, cancel) =>
    {
        using var client = OpenAs(parsed, user: null, authority: null);
        var context = parsed.GetValue(Context) is { Length: > 0 } name ? SubjectText.Context(name) : null;
        return await action(new SchemaSession(client, parsed, context, cancel)).ConfigureAwait(false);
    });

    /// <summary>A client of the registry that the command line or the environment names.</summary>
    /// <param name="user">name:password of a tenant's credential, used unless they name another one.</param>
    /// <param name="authority">The credential's CA certificates as PEM, used unless FED_AUTHORITY names others.</param>
    public static RegistryClient OpenAs(ParseResult parsed, string? user, string? authority)
    {
        var named = AddressOf(parsed);
        var address = HttpAddress.Parse(named ?? CommandTree.UrlOf(parsed).TrimEnd('/') + BehindTheDoor);
        var authorization = Authorization(parsed, user);

        // A region's address can require a certificate. The operator's is not for registries elsewhere.
        var handler = named is null ? OperatorToken.NewHandler() : new();
        CredentialClients.Trust(handler, authority);
        return new(address, authorization, handler);
    }

    /// <summary>The header for name:password.</summary>
    public static AuthenticationHeaderValue Basic(string user) => new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(user)));

    /// <summary>The address that the user names; null if it is that of the region.</summary>
    private static string? AddressOf(ParseResult parsed) =>
        parsed.GetValue(Address) ?? (Environment.GetEnvironmentVariable(AddressVariable) is { Length: > 0 } url ? url : null);

    private static AuthenticationHeaderValue? Authorization(ParseResult parsed, string? otherwise)
    {
        // No defaults of the options: --help shows those. What the command line says goes before what the environment says.
        var user = parsed.GetValue(User);
        var token = parsed.GetValue(Token) ?? (user is null ? Environment.GetEnvironmentVariable(TokenVariable)?.Trim() : null);
        if (!string.IsNullOrEmpty(token))
        {
            return new("Bearer", token);
        }

        user ??= Environment.GetEnvironmentVariable(UserVariable)?.TrimEnd('\r', '\n') is { Length: > 0 } set ? set : otherwise;
        return string.IsNullOrEmpty(user) ? null
            : user.Contains(':') ? Basic(user)
            : throw new CliException("--user: name:password is expected", ExitCode.Usage);
    }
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
