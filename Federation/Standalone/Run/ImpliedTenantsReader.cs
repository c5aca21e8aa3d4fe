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
    private const string NoTenant = $"is not a tenant's name: {NumberedTenant.Form}";

    public static ImpliedTenants Read(ConfigNode section, ListenerOptions listener)
    {
        var tenant = section.Text("tenant");
        if (tenant is not null && NumberedTenant.Parse(tenant) is null)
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
        if (hosts.Keys.CountBy(NameOf).FirstOrDefault(static name => name.Value > 1).Key is { } twice)
        {
            section.Mistake(Hosts, $"names {twice} twice; keep the tenant that has this name now");
        }

        return tenant is null && hosts.Count == 0 ? ImpliedTenants.None : new()
        {
            Only = tenant is null ? null : NameOf(tenant),
            Hosts = hosts.DistinctBy(static one => NameOf(one.Key)).ToDictionary(static one => NameOf(one.Key), static one => one.Value),
            Numbered = hosts.Keys.Append(tenant ?? "").Where(static text => text != NameOf(text)).DistinctBy(NameOf).ToDictionary(NameOf),
            Rules = rules,
        };
    }

    private static string NameOf(string tenant) => NumberedTenant.Parse(tenant)?.Name ?? tenant;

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
            if (NumberedTenant.Parse(tenant) is null || names.Count == 0)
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
