namespace Federation.Cli;

/// <summary>Whom `fed quota set` limits.</summary>
/// <param name="Application">The principal; null for the whole tenant.</param>
/// <param name="Client">The client id; null for all clients.</param>
internal sealed record QuotaTarget(string Tenant, string? Application, string? Client)
{
    /// <summary>Whether TENANT/APPLICATION/CLIENT could also be a tenant and a principal with slashes.</summary>
    public static bool NeedsPrincipals(string text) => text.Count(static c => c == '/') > 1;

    /// <summary>
    /// Reads TENANT[/APPLICATION[/CLIENT]]. Principals and client ids may have slashes too, so the tenant's principals decide where the principal ends. Throws
    /// <see cref="CliException"/> if they do not. Pure.
    /// </summary>
    /// <param name="principals">The principals that the tenant is known to have, without "User:".</param>
    public static QuotaTarget Read(string text, IEnumerable<string> principals)
    {
        var parts = text.Split('/', 3);
        if (parts is not [var tenant, var first, var last])
        {
            return new(parts[0], parts.ElementAtOrDefault(1), null);
        }

        var rest = $"{first}/{last}";
        var known = principals.Append("*").Append("").Distinct().Where(principal => $"{rest}/".StartsWith($"{principal}/", StringComparison.Ordinal)).ToList();
        return known switch
        {
            [var principal] => new(tenant, principal, rest.Length > principal.Length ? rest[(principal.Length + 1)..] : null),

            // An application may get a limit before its first use. Names in certificates (CN=a/O=b) and of Kerberos (a/host@REALM) look the same, though.
            [] when !last.Contains('/', StringComparison.Ordinal) && rest.IndexOfAny(['=', '@', ':']) < 0 => new(tenant, first, last),
            _ => throw new CliException(
                $"'{rest}' can be a principal, or a principal and a client id; write `fed quota set {tenant} --principal PRINCIPAL`, and add `--client-id CLIENT` for one client id",
                ExitCode.Usage),
        };
    }

    /// <summary>The target for tables. A principal with slashes is in quotes.</summary>
    public override string ToString() =>
        string.Join('/', new[] { Tenant, Application?.Contains('/', StringComparison.Ordinal) == true ? $"\"{Application}\"" : Application ?? (Client is null ? null : ""), Client }.OfType<string>());
}
