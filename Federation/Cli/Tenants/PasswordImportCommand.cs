using System.CommandLine;
using System.Globalization;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed credential import`: lets users keep the passwords of an earlier cluster.</summary>
internal static class PasswordImportCommand
{
    private const int MaxFileChars = 512 * 1024;

    public static Command Build(Option<string> tenant)
    {
        var users = new Argument<string[]>("users")
        {
            Description = "With --from-cluster: these users (default: all whose passwords were never imported or rotated)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var file = new Option<string?>("--file") { Description = "A file with a line USER=PASSWORD for each user" };
        var fromCluster = new Option<bool>("--from-cluster")
        {
            Description = "The imported cluster checks the passwords: with PLAIN at their first use, with SCRAM at each sign-in",
        };
        var literal = new Option<bool>("--literal")
        {
            Description = "With --file: quotes, comments and spaces after USER= belong to the password. Otherwise they are refused",
        };
        const string Description = "Lets users keep their present passwords at the tenant's own listeners. Creates missing credentials";
        var command = new Command("import", Description) { users, tenant, file, literal, fromCluster };
        return command.Does(async (client, parsed, format, cancel) =>
        {
            ImportPasswordsBody body = (parsed.GetValue(file), parsed.GetValue(fromCluster), parsed.GetValue(users) ?? []) switch
            {
                ({ Length: > 0 } path, false, []) => new() { Passwords = Parse(Read(path), parsed.GetValue(literal)) },
                (null, true, var names) => new() { FromCluster = names },
                _ => throw new CliException("give either --file, or --from-cluster with or without users", ExitCode.Usage),
            };
            var json = TenantJson.Default;
            var (changed, code) = await client.SendAsync(CredentialCalls.ImportPasswords(parsed.GetValue(tenant)!, body), cancel)
                .ConfigureAwait(false);
            var rows = changed.Select(static credential => new[] { credential.Name, StateOf(credential) });
            Output.Print(changed, json.CredentialResourceArray, format, ["USER", "PASSWORD"], rows, parsed.InvocationConfiguration.Output);
            if (body.FromCluster is not null)
            {
                Output.Say(changed.Length == 0
                    ? "Nothing was changed: all passwords were imported or rotated before. Name the users that the cluster should check."
                    : "SCRAM clients cannot sign in while that cluster is down, also after a failover. --file stores their passwords.");
            }
            else
            {
                parsed.InvocationConfiguration.Error.WriteLine(
                    "fed: these passwords work only at the tenant's own listeners: see docs/reference/tenant-listeners.md");
            }

            return code;
        });
    }

    public static string StateOf(CredentialResource credential) =>
        credential.ImportedPassword == "cluster" ? "checked by the imported cluster" : "stored";

    /// <summary>Throws <see cref="CliException"/>, whose message never has a part of the text.</summary>
    internal static Dictionary<string, string> Parse(string text, bool isLiteral = false)
    {
        var passwords = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (index, line) in text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None).Index())
        {
            if (line.TrimStart() is "" or ['#', ..])
            {
                continue;
            }

            // Spaces may belong to a password, so "user = password" would be ambiguous.
            if (line.Split('=', 2) is not [{ Length: > 0 } user, { Length: > 0 } password]
                || !user.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '@')
                || password.Any(static c => c is '\0' or '\uFFFD'))
            {
                throw new CliException($"line {index + 1} is not USER=PASSWORD in UTF-8, without spaces around USER", ExitCode.Usage);
            }

            if (!isLiteral && SuspectIn(password) is { } suspect)
            {
                throw new CliException(
                    $"line {index + 1} has {suspect}, which would become part of the password: correct it, or add --literal",
                    ExitCode.Usage);
            }

            if (!passwords.TryAdd(user, password))
            {
                throw new CliException($"line {index + 1} repeats the user of an earlier line", ExitCode.Usage);
            }
        }

        return passwords.Count > 0 ? passwords : throw new CliException("the file has no line USER=PASSWORD", ExitCode.Usage);
    }

    /// <summary>What a shell or a properties file would not take as part of a password; null if there is nothing.</summary>
    private static string? SuspectIn(string password)
    {
        if (password.Contains(" #", StringComparison.Ordinal) || password.Contains("\t#", StringComparison.Ordinal))
        {
            return "a comment";
        }

        if (password != password.Trim())
        {
            return "a space at an end of the password";
        }

        if (password.Any(static c => char.IsControl(c) || char.GetUnicodeCategory(c) == UnicodeCategory.Format))
        {
            return "an invisible character";
        }

        var unended = password.TrimEnd(';', ',');
        return unended is ['"', .., '"'] or ['\'', .., '\''] or ['\u201C', .., '\u201D'] ? "quotes" : null;
    }

    private static string Read(string path)
    {
        try
        {
            using var reader = new StreamReader(path);
            var text = new char[MaxFileChars + 1];
            var length = reader.ReadBlock(text);
            return length <= MaxFileChars ? new(text, 0, length) : throw new IOException($"it has more than {MaxFileChars} characters");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"--file {path} cannot be read: {e.Message}", ExitCode.Usage);
        }
    }
}
