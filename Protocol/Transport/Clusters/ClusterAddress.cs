using System.Net;
using Kernel.Ids;

namespace Protocol.Transport.Clusters;

/// <summary>
/// How to reach a cluster: its addresses, its TLS settings and credential, and how names are written there. All connections to a cluster are made from it. Two
/// values are equal if all of that is, so a host can notice a change. Immutable.
/// </summary>
/// <param name="Bootstrap">Some of the cluster's brokers. They name the others.</param>
public sealed record ClusterAddress(IReadOnlyList<DnsEndPoint> Bootstrap)
{
    /// <summary>The TLS settings and the credential that the brokers need; null: they need neither.</summary>
    public BrokerAccess? Access { get; init; }

    /// <summary>The only tenant of an imported cluster, whose names have no prefix there; null: the cluster has qualified names.</summary>
    public TenantId? ImportedTenant
    {
        get => Names?.Tenant;
        init => Names = value is { } tenant ? new(tenant) { Excluded = Excluded } : null;
    }

    /// <inheritdoc cref="ImportedNames.Excluded"/>
    public string? Excluded
    {
        get;
        init => (field, Names) = (value, Names is null ? null : new(Names.Tenant) { Excluded = value, Foreign = Names.Foreign });
    }

    /// <summary>Translates the names of an imported cluster; null for any other cluster.</summary>
    public ImportedNames? Names { get; private init; }

    /// <summary>See <see cref="ClusterConnector.ReusesConnections"/>. Copies of this value share them.</summary>
    internal IdleConnections Idle { get; } = new();

    /// <summary>A cluster with qualified names that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    public static ClusterAddress OfProcess(IReadOnlyList<DnsEndPoint> bootstrap) => new(bootstrap) { Access = BrokerAccess.OfProcess };

    /// <summary>The same cluster, with only this bootstrap broker.</summary>
    public ClusterAddress At(DnsEndPoint broker) => this with { Bootstrap = [broker] };

    /// <summary>The same imported cluster, on which these topics and groups are not the tenant's.</summary>
    public ClusterAddress Without(IEnumerable<string> topics, IEnumerable<string> groups) =>
        Names is null ? this : this with { Names = new(Names.Tenant) { Excluded = Excluded, Foreign = ([.. topics], [.. groups]) } };

    /// <summary>The options of a <see cref="FrameClient"/> for one of the cluster's brokers.</summary>
    public FrameClientOptions OptionsFor(string clientId) => new() { ClientId = clientId, Access = Access, Names = Names };

    /// <summary>A connection to one of the cluster's brokers, which its first call opens. See <see cref="ClusterConnection"/> for the parameters.</summary>
    public ClusterConnection Connect(DnsEndPoint broker, string clientId, bool hasFixedVersions = false, TimeSpan? answerLimit = null, TimeProvider? time = null) =>
        new(broker.Host, broker.Port, clientId, hasFixedVersions, answerLimit, time) { Cluster = this };

    public bool Equals(ClusterAddress? other) =>
        other is not null && Bootstrap.SequenceEqual(other.Bootstrap) && Access == other.Access && ImportedTenant == other.ImportedTenant
        && Names?.Foreign == other.Names?.Foreign && Excluded == other.Excluded;

    public override int GetHashCode() => HashCode.Combine(Bootstrap.Count > 0 ? Bootstrap[0] : null, Access, ImportedTenant);

    /// <summary>The bootstrap brokers, for messages.</summary>
    public override string ToString() => string.Join(", ", Bootstrap.Select(static broker => $"{broker.Host}:{broker.Port}"));
}
