using System.Security.Cryptography;
using System.Text;

namespace Federation.Core.Tenancy.Authentication;

/// <summary>
/// The bearer token with which gateways read the schemas of a tenant at the schema registries. It is derived from the federation's secret, so all machines of the federation
/// know it.
/// </summary>
public static class GatewayToken
{
    private const string Bearer = "Bearer ";

    /// <summary>The value of the Authorization header.</summary>
    /// <param name="secret">The federation's secret.</param>
    public static string HeaderOf(ReadOnlySpan<byte> secret, string tenant) =>
        Bearer + Convert.ToHexString(HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"schema-reader/{tenant}")));

    /// <summary>The header with which a gateway acts for a client that has signed in. The registry allows what the tenant's ACLs allow the principal.</summary>
    public static string HeaderOf(ReadOnlySpan<byte> secret, string tenant, string principal) =>
        $"{Bearer}{Convert.ToHexString(Encoding.UTF8.GetBytes(principal))}.{Convert.ToHexString(HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes($"schema-user/{tenant}/{principal}")))}";

    /// <summary>The principal for which a gateway acts; null if the header is not from a gateway, or not for this tenant.</summary>
    public static string? PrincipalOf(ReadOnlySpan<byte> secret, string tenant, string header)
    {
        var end = header.IndexOf('.', StringComparison.Ordinal);
        if (end < Bearer.Length || !header.StartsWith(Bearer, StringComparison.Ordinal))
        {
            return null;
        }

        // A text that is not hexadecimal gives another header below.
        var name = new byte[(end - Bearer.Length) / 2];
        _ = Convert.FromHexString(header.AsSpan(Bearer.Length..end), name, out _, out _);
        var principal = Encoding.UTF8.GetString(name);
        return CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(header), Encoding.UTF8.GetBytes(HeaderOf(secret, tenant, principal))) ? principal : null;
    }

    /// <summary>Whether an Authorization header has the token for this tenant.</summary>
    public static bool IsValid(ReadOnlySpan<byte> secret, string tenant, string header) =>
        header.StartsWith(Bearer, StringComparison.Ordinal)
        && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(header), Encoding.UTF8.GetBytes(HeaderOf(secret, tenant)));
}
