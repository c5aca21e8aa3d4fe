using System.Security.Cryptography;
using System.Text;
using Protocol.Transport.Clusters;

namespace SchemaRegistry.Service.Importing;

/// <summary>Where the log of a tenant's old registry is. Only the registries of its cluster's region can read it.</summary>
/// <param name="Authorization">The header with which the regions' registries prove themselves to each other for this tenant.</param>
/// <param name="Cluster">The cluster, if it is in this region; else null.</param>
/// <param name="Follower">Otherwise the registry of the cluster's region; null if its address is unknown.</param>
internal sealed record OldRegistry(string Authorization, ClusterAddress? Cluster, Uri? Follower)
{
    public bool Admits(string? header) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(header ?? ""), Encoding.UTF8.GetBytes(Authorization));
}
