using System.Security.Cryptography;
using System.Text;
using Kernel.Ids;

namespace Federation.Core.Tenancy;

/// <summary>The virtual cluster that one tenant sees through one gateway. Immutable.</summary>
/// <param name="Names">The tenant's names.</param>
/// <param name="ClusterId">What the tenant takes for the cluster's id: the same in all regions and for ever, since a tenant has one virtual cluster.</param>
/// <param name="NodeId">The virtual broker behind which everything stands; stable for this gateway.</param>
/// <param name="Host">Where clients reach the virtual broker.</param>
/// <param name="Port">Its port.</param>
/// <param name="Region">The gateway's region, shown to clients as the rack unless it has a zone.</param>
public sealed record TenantView(TenantNames Names, string ClusterId, int NodeId, string Host, int Port, RegionId Region)
{
    /// <summary>The gateway's zone; null for none.</summary>
    internal string? Zone { get; init; }

    /// <summary>
    /// The cluster id that a tenant's clients see. It is derived from the federation's secret, so that it is the same in all regions. In Kafka's format: 16 bytes
    /// as base64url.
    /// </summary>
    /// <param name="secret">The federation's secret.</param>
    public static string ClusterIdOf(ReadOnlySpan<byte> secret, TenantId tenant)
    {
        var id = new byte[16];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, id, salt: [], info: Encoding.UTF8.GetBytes("cluster-id/" + tenant.Name));
        return Convert.ToBase64String(id).TrimEnd('=').Replace('+', '-').Replace('/', '_');
    }
}
