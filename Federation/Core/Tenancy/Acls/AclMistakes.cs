using System.Globalization;
using System.Net;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using static Federation.Core.Tenancy.Acls.AclOperation;

namespace Federation.Core.Tenancy.Acls;

/// <summary>
/// Finds ACLs that are valid, but do not match what their author means, so that a denial would deny nothing. The ledger accepts them,
/// because imports and earlier releases have such ACLs: everything that takes a new ACL from a user asks here first. Pure.
/// </summary>
internal sealed class AclMistakes
{
    private readonly FederationImage _image;
    private readonly string _tenant;
    private readonly Dictionary<string, string> _principalsByCredential;
    private readonly HashSet<string> _principals;

    /// <param name="planned">The principals of credentials that are created together with the ACLs, by the credential's name.</param>
    public AclMistakes(FederationImage image, string tenant, IEnumerable<KeyValuePair<string, string>>? planned = null)
    {
        (_image, _tenant) = (image, tenant);
        var credentials = image.Tenants.Find(tenant)?.Credentials.Select(static one => KeyValuePair.Create(one.Key, one.Value.Principal));
        _principalsByCredential = (credentials ?? []).Concat(planned ?? []).DistinctBy(static one => one.Key).ToDictionary();

        // Principals of tokens have no credential.
        var seen = ((UseKind[])[UseKind.Other, UseKind.Read, UseKind.Write]).SelectMany(kind => UseRules.DaysOf(image, tenant, kind).Keys);
        _principals = [.. _principalsByCredential.Values, .. seen.Select(Bare)];
    }

    /// <summary>Why a valid ACL would not match, and what to write instead; null if nothing is wrong.</summary>
    public string? In(Acl acl) => InPrincipal(Bare(acl.Principal), "ACL") ?? InName(acl) ?? InHost(acl.Host) ?? InOperation(acl);

    /// <summary>The same for the principal of a quota. The quotas of an application that has some can still be changed.</summary>
    /// <param name="application">Empty for a quota of the whole tenant or of a client id.</param>
    public string? InQuota(string application, IEnumerable<FederationCommand.QuotaChange> changes)
    {
        if (application.Length == 0 || changes.All(static change => change.Rate is null)
            || _image.Quotas.Values.Any(quota => quota.Tenant == _tenant && quota.Application == application))
        {
            return null;
        }

        return Bare(application) != application ? "a quota names its principal without 'User:'" : InPrincipal(application, "quota");
    }

    /// <param name="name">Without "User:".</param>
    private string? InPrincipal(string name, string rule)
    {
        if (name == Acl.Wildcard || _principals.Contains(name))
        {
            return null;
        }

        if (name.Length == 0)
        {
            return "an ACL needs a principal";
        }

        if (Invisible(name) is { } character)
        {
            return $"the principal has {character}: remove it";
        }

        if (name.Split(':') is [var type, _, ..] && type.ToUpperInvariant() is "USER" or "GROUP")
        {
            return $"'{name}' is not a principal: write one name, with or without 'User:'";
        }

        // The subject of a certificate has commas.
        if (!name.Contains('=') && name.Any(static c => c is ',' or '*'))
        {
            return $"'{name}' is not one principal: write one {rule} for each principal, or * for all";
        }

        var bare = name.StartsWith($"{_tenant}.", StringComparison.Ordinal) ? name[(_tenant.Length + 1)..] : name;
        var meant = _principalsByCredential.GetValueOrDefault(bare)
            ?? _principals.FirstOrDefault(known => known.Equals(bare, StringComparison.OrdinalIgnoreCase)) ?? bare;
        return meant == name ? null
            : $"no client has the principal {name}: write {meant}, as `fed tenant show {_tenant}` prints it. "
                + $"If you do mean {name}, first create a credential with `--principal {name}`";
    }

    private static string Bare(string principal) =>
        principal.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) ? principal[Acl.UserPrefix.Length..] : principal;

    private string? InName(Acl acl)
    {
        var (name, isPrefix) = (acl.Name, acl.Pattern == AclPattern.Prefixed);
        if (name == Acl.Wildcard && !isPrefix)
        {
            return null;
        }

        if (Invisible(name) is { } character)
        {
            return $"the name of the resource has {character}: remove it, or end a prefixed ACL before it";
        }

        if (name.Contains('*'))
        {
            return $"'{name}' is not a pattern: write * alone for all names, or the beginning of the names in a prefixed ACL";
        }

        if (name.Contains(','))
        {
            return $"'{name}' is not one name: write one ACL for each name, or end a prefixed ACL before the comma";
        }

        return acl.Resource == AclResource.Topic ? InTopic(name, isPrefix) : null;
    }

    private string? InTopic(string name, bool isPrefix)
    {
        // ACLs for topics also apply to the registry's subjects, and those of referenced schemas are paths, as common/money.proto.
        var isPath = isPrefix || name[(name.LastIndexOf('/') + 1)..].Contains('.');
        bool IsLegal(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' || (c == '/' && isPath);
        if (name.FirstOrDefault(c => !IsLegal(c)) is > '\0' and var bad)
        {
            return $"no topic can have the name '{name}', because of '{bad}' (U+{(int)bad:X4}). Names have a-z, A-Z, 0-9, '.', '_' and '-'";
        }

        var isQualified = !isPrefix && name.StartsWith($"{_tenant}.", StringComparison.Ordinal) && _image.Topics.ContainsKey(name)
            && !_image.Topics.ContainsKey($"{_tenant}.{name}");
        return isQualified ? $"clients name this topic without the tenant: write {name[(_tenant.Length + 1)..]}" : null;
    }

    private static string? InHost(string host)
    {
        // The parser also takes 10.1 and 010.0.0.1, but gateways compare IPv4 addresses as texts.
        var isAddress = IPAddress.TryParse(host, out var address) && !host.Contains('[')
            && (host.Contains(':') || address.ToString() == host);
        return isAddress || host == Acl.Wildcard ? null : "the host of an ACL is one IP address or *, and neither a name nor a range";
    }

    /// <summary>Tools allow more operations than gateways check, which does no harm.</summary>
    private static string? InOperation(Acl acl)
    {
        AclOperation[] known = acl.Resource switch
        {
            AclResource.Topic => [All, Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
            AclResource.Group => [All, Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            AclResource.TransactionalId => [All, Write, Describe],
            AclResource.Cluster => [All, Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs],
            _ => [],
        };
        return acl.Permission == AclPermission.Allow || known.Contains(acl.Operation) ? null
            : $"no request needs {acl.Operation} on {acl.Resource}, so this ACL would deny nothing"
                + (known.Length > 0 ? $". Its operations are {string.Join(", ", known)}" : "");
    }

    /// <summary>The first character that a reader cannot see, as U+00A0; null if there is none. A space between words is visible.</summary>
    private static string? Invisible(string name)
    {
        foreach (var rune in name.EnumerateRunes())
        {
            var isHidden = rune.Value == ' ' ? name[0] == ' ' || name[^1] == ' '
                : Rune.IsWhiteSpace(rune) || Rune.IsControl(rune) || Rune.GetUnicodeCategory(rune) == UnicodeCategory.Format;
            if (isHidden)
            {
                return rune.Value == ' ' ? "a space (U+0020) at an end" : $"the invisible character U+{rune.Value:X4}";
            }
        }

        return null;
    }
}
