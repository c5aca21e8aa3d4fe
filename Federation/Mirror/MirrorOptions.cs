using System.Net;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport.Clusters;

namespace Federation.Mirror;

/// <summary>What an operator, or the process that embeds it, says of a mirror node.</summary>
public sealed record MirrorOptions
{
    /// <summary>The region that the node stands in.</summary>
    public required RegionId Region { get; init; }

    /// <summary>The region's cluster. To hold mirrors, it must have our brokers (private APIs); a source can be any Kafka cluster.</summary>
    public ClusterAddress Cluster { get; init; } = ClusterAddress.OfProcess([]);

    /// <summary>The bootstrap brokers of <see cref="Cluster"/>, at least one.</summary>
    public IReadOnlyList<DnsEndPoint> Bootstrap { get => Cluster.Bootstrap; init => Cluster = Cluster with { Bootstrap = value }; }

    /// <summary>The federation's secret, with which the node proves to the brokers that it may write mirrors; empty if the brokers do not ask for it.</summary>
    public ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>Where other regions find this one's topics; port 0 takes a free one.</summary>
    public required IPEndPoint LinkBind { get; init; }

    /// <summary>Where another region's link server is, as http://host:port; null while it is not known.</summary>
    public required Func<RegionId, Uri?> LinkOf { get; init; }

    /// <summary>What the federation's topics are.</summary>
    public required IFederationView View { get; init; }

    /// <summary>Finds a cluster of the region by its name, or returns null. The answer may change only with <see cref="View"/>.</summary>
    public Func<string, ClusterAddress?> ClusterOf { get; init; } = static _ => null;

    /// <summary>
    /// Whether this process is the region's active control node. That one knows the mirrors of all link processes, and does all their work until they share it. The answer
    /// may change only with <see cref="View"/>.
    /// </summary>
    public Func<bool> IsActive { get; init; } = static () => true;

    /// <summary>The name under which this process announces its link; null if the region can have no other process.</summary>
    public string? Node { get; init; }

    /// <summary>Sends a command to the control ledger. A process with a <see cref="Node"/> needs it to share the mirrors.</summary>
    public Func<FederationCommand, CancellationToken, ValueTask<FederationReply>>? Execute { get; init; }

    /// <summary>Whether this process reaches the region's brokers. If not, it leaves its partitions to the others.</summary>
    public Func<bool> CanWork { get; init; } = static () => true;

    /// <summary>Configures TLS for the link's listener; null for no TLS.</summary>
    public Action<ListenOptions>? SecureListener { get; init; }

    /// <summary>Configures TLS for connections to other regions' links; null for no TLS.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    public Clock Clock { get; init; } = Clock.System;

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Copies of these options share them.</summary>
    internal Groups.OffsetProblems OffsetProblems { get; } = new();

    /// <inheritdoc cref="OffsetProblems"/>
    internal Groups.RecentImports RecentImports { get; } = new();

    /// <inheritdoc cref="Groups.FirstArrivals"/>
    internal Groups.FirstArrivals FirstArrivals { get; } = new();

    /// <inheritdoc cref="Groups.StoredStartOffsets"/>
    internal Groups.StoredStartOffsets StoredStartOffsets { get; } = new();

    /// <summary>Windows, intervals and back-offs.</summary>
    public MirrorSettings Settings { get; init; } = new();

    /// <summary>
    /// Gets a tenant and the bytes of its records that were sent to another region, after compression. Null: not counted.
    /// </summary>
    public Action<string, long>? CountLinkBytes { get; init; }

    /// <summary>Changes what the destination stores about a mirror; null leaves it as it is.</summary>
    internal Func<MirrorEffect.OpenCopy, MirrorEffect.OpenCopy>? Adjust { get; init; }

    /// <summary>Returns the only tenant whose groups' offsets are sent; null for all.</summary>
    internal Func<TenantId?> GroupsOf { get; init; } = static () => null;

    /// <summary>The leases that gateways fetch from this process; null if it renews none.</summary>
    internal Clusters.WriteGuards.RenewedLeases? Leases { get; init; }

    /// <summary>The name of this process in routes.</summary>
    internal string Process => Node ?? Region.Name;

    /// <summary>One of the region's clusters; null if it has none with this name.</summary>
    internal ClusterAddress? AddressOf(string cluster) => ClusterOf(cluster) ?? (cluster == Region.Name ? Cluster : null);

    /// <summary>The cluster that another region asks for. Throws <see cref="RpcException"/> if this region has none with this name.</summary>
    internal ClusterAddress AddressOf(LinkEnd asked) =>
        AddressOf(asked.Cluster) ?? throw new RpcException(new(StatusCode.FailedPrecondition, $"region {Region} knows no cluster {asked.Cluster}"));
}
