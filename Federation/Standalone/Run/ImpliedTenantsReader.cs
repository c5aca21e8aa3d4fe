using Federation.Gateway.SignIn;
using Federation.Standalone.Regions;
using Kernel.Ids;

namespace Federation.Standalone.Run;

/// <summary>Reads which tenants a gateway's listener implies.</summary>
internal static class ImpliedTenantsReader
{
    /// <summary>Each tenant takes one of the addresses that a process can announce.</summary>
    private const int MaxTenants = 64;
    private const string Hosts = "tenant-hosts";
    private const string Rules = "principal-rules";
    private const string NoTenant = "is not a tenant's name: 1 to 32 of a-z, 0-9 and '-', beginning with a letter";

    public static ImpliedTenants Read(ConfigNode section, ListenerOptions listener)
    {
        var tenant = section.Text("tenant");
        if (tenant is not null && !TenantId.IsLegal(tenant))
        {
            section.Mistake("tenant", $"'{tenant}' {NoTenant}");
        }

        if (tenant is not null && !section.HasText("security"))
        {
            section.Mistake("security", "is missing; write what the tenant's clients use: sasl, sasl-plaintext, mtls, tls or open");
        }

        var hosts = ReadHosts(section.Section(Hosts), listener);
        if (hosts.Count > 0 && (tenant is not null || listener.Security != ListenerSecurity.Sasl))
        {
            section.Mistake(Hosts, "needs `security: sasl` and no `tenant`: clients choose the host name, so only a password keeps them "
                + "from other tenants. Give other clients a listener with `tenant`");
        }

        if (hosts.Count > MaxTenants)
        {
            section.Mistake(Hosts, $"has more than {MaxTenants} tenants");
        }

        var rules = ReadRules(section, isPossible: tenant is not null && listener.Security == ListenerSecurity.Mtls);
        return tenant is null && hosts.Count == 0 ? ImpliedTenants.None : new() { Only = tenant, Hosts = hosts, Rules = rules };
    }

    private static Dictionary<string, IReadOnlyList<string>> ReadHosts(ConfigNode section, ListenerOptions listener)
    {
        var hosts = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        var taken = new HashSet<string>(StringComparer.OrdinalIgnoreCase) { listener.Advertised.Host };
        foreach (var tenant in section.Names)
        {
            if (section.List(tenant) is not { } names)
            {
                continue;
            }

            hosts[tenant] = names;
            if (!TenantId.IsLegal(tenant) || names.Count == 0)
            {
                section.Mistake(tenant, names.Count == 0 ? "has no host name" : NoTenant);
            }

            foreach (var host in names)
            {
                if (Uri.CheckHostName(host) != UriHostNameType.Dns || host.EndsWith('.'))
                {
                    section.Mistake(tenant, $"'{host}' is not a host name; write it without a port. Clients send none for an IP address");
                }
                else if (!taken.Add(host))
                {
                    section.Mistake(tenant, $"has {host}, which the listener uses already; give each tenant names of its own");
                }
                else if (listener.Certificate is { } certificates && !CertificateReader.IsValidFor(certificates, host))
                {
                    section.Mistake(tenant, $"has {host}, but no certificate of the listener is valid for it; add one to `certificates`");
                }
            }
        }

        return hosts;
    }

    private static PrincipalRules? ReadRules(ConfigNode section, bool isPossible)
    {
        if (section.Text(Rules) is not { } text)
        {
            return null;
        }

        if (!isPossible)
        {
            section.Mistake(Rules, "is only for listeners with `security: mtls` and `tenant`; remove the line");
        }

        try
        {
            return PrincipalRules.Parse(text);
        }
        catch (FormatException e)
        {
            section.Mistake(Rules, $"cannot be used: {e.Message}");
            return null;
        }
    }
}
