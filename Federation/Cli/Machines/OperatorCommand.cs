using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Cli.Machines;

/// <summary>`fed operator`: creates an operator with a token for the control API, or with a certificate.</summary>
internal static class OperatorCommand
{
    private static readonly Argument<string> Name = new("name") { Description = "The operator's name, for the log of changes" };

    private static readonly Option<string> Role = new("--role") { Description = "viewer or admin", DefaultValueFactory = _ => "viewer" };

    private static readonly Option<string> File = new("--file") { Description = "The file of operators that the configuration names (control.operators)", Required = true };

    private static readonly Option<string?> Certificate = new("--certificate") { Description = "The operator's certificate, a PEM file, to use instead of a token" };

    private static readonly Option<string[]> Tenant = new("--tenant")
    {
        Description = "The operator manages only this tenant, within its quotas and policies. "
            + "Write acme@2 for the second tenant that has had this name. Repeatable (default: the whole federation)",
    };

    public static Command Build()
    {
        Role.OneOf("viewer", "admin");
        return new Command("operator", "Adds an operator to a file, and prints the token once. To revoke the token, remove the operator's line") { Name, Role, Tenant, File, Certificate }
            .Runs(async (parsed, cancel) =>
            {
                var tenants = TenantsOf(parsed);
                await CheckNumbersAsync(Invocation.Of(parsed), tenants, cancel).ConfigureAwait(false);
                return Add(parsed.GetValue(Name)!, parsed.GetValue(Role)!, tenants, parsed.GetValue(File)!, parsed.GetValue(Certificate));
            });
    }

    /// <summary>Throws <see cref="CliException"/> if an operator cannot have the name.</summary>
    public static void CheckName(string name)
    {
        if (name.Length is 0 or > 64 || name.StartsWith('#') || name.Any(char.IsWhiteSpace))
        {
            throw new CliException("an operator's name has 1 to 64 characters without blanks, and does not begin with #", ExitCode.Usage);
        }
    }

    public static string NewToken() => Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(24));

    /// <summary>The line of an operator with a token, for the file of operators.</summary>
    public static string LineOf(string name, string role, string token) => LineOf(name, role, SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    private static string LineOf(string name, string role, byte[] proof) => $"{name} {role} {Convert.ToHexStringLower(proof)}\n";

    /// <summary>An empty name, such as that of a variable that is not set, must not make an operator of the whole federation.</summary>
    private static string[] TenantsOf(ParseResult parsed)
    {
        string[] tenants = [.. (parsed.GetValue(Tenant) ?? []).SelectMany(static names => names.Split(',', StringSplitOptions.TrimEntries)).Distinct()];
        return Array.Find(tenants, static tenant => NumberedTenant.Parse(tenant) is null) is { } wrong
            ? throw new CliException($"'{wrong}' is not a tenant's name: {NumberedTenant.Form}", ExitCode.Usage)
            : tenants;
    }

    /// <summary>A name without a number means the first tenant that had it. Files are also written before a federation runs.</summary>
    private static async Task CheckNumbersAsync(Invocation run, string[] tenants, CancellationToken cancel)
    {
        foreach (var name in tenants.Where(name => TenantId.IsLegal(name) && (run.NamedUrl is not null || run.Profile is not null)))
        {
            int? number;
            try
            {
                using var client = run.OpenControl();
                number = (await client.SendAsync(TenantCalls.Describe(name), cancel).ConfigureAwait(false)).Value.Number;
            }
            catch (CliException e)
            {
                run.Say($"if a deleted tenant had the name {name}, write the new one's number, as {name}@2. Not checked: {e.Message}");
                continue;
            }

            if (number is not null)
            {
                throw new CliException($"a deleted tenant had the name {name}: write --tenant {name}@{number}", ExitCode.Usage);
            }
        }
    }

    private static int Add(string name, string role, string[] tenants, string file, string? certificate)
    {
        CheckName(name);
        var token = NewToken();
        var line = certificate is null ? LineOf(name, role, token) : LineOf(name, role, FingerprintOf(certificate));
        line = tenants.Length == 0 ? line : $"{line.TrimEnd()} {string.Join(',', tenants)}\n";
        try
        {
            // Some editors leave the last line without a line break.
            var isLineOpen = System.IO.File.Exists(file) && System.IO.File.ReadAllText(file) is { Length: > 0 } lines && !lines.EndsWith('\n');
            System.IO.File.AppendAllText(file, isLineOpen ? $"\n{line}" : line);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"{file} cannot be written: {e.Message}", ExitCode.Error);
        }

        if (certificate is not null)
        {
            Output.Say($"{name} can use this certificate at https addresses that ask for one: name its files in FED_CERTIFICATE and FED_KEY.");
            return ExitCode.Ok;
        }

        Console.Out.WriteLine(token);
        Output.Say($"This is the token of {name}. It is not stored: put it into FED_TOKEN, or into a file that FED_TOKEN_FILE names.");
        return ExitCode.Ok;
    }

    private static byte[] FingerprintOf(string file)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(System.IO.File.ReadAllText(file));
            return certificate.GetCertHash(HashAlgorithmName.SHA256);
        }
        catch (CryptographicException e)
        {
            throw new CliException($"{file} has no certificate: {e.Message}", ExitCode.Usage);
        }
    }
}
