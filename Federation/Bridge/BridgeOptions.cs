using System.Net;
using Federation.Core.Health;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Protocol.Transport;

namespace Federation.Bridge;

/// <summary>The listener for gRPC. Without TLS, one port cannot serve both gRPC and HTTP/1.1.</summary>
/// <param name="Bind">Port 0 takes a free one.</param>
public sealed record GrpcListener(IPEndPoint Bind)
{
    /// <summary>The address for clients; null: the bound one.</summary>
    public Uri? Advertised { get; init; }

    /// <summary>Sets up TLS; null for none.</summary>
    public Action<ListenOptions>? Encrypt { get; init; }

    /// <summary>After this time without a request, a connection is closed. Null: Kestrel's default of 130 s.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    /// <summary>Whether the certificates that this listener has verified are those of tenants' clients.</summary>
    public bool TakesCertificates { get; init; }

    /// <summary>The networks of the load balancers whose X-Forwarded-For this listener trusts.</summary>
    public IReadOnlyList<IPNetwork> ProxyNetworks { get; init; } = [];
}

/// <summary>The configuration of a <see cref="BridgeNode"/>. Clients can sign in only in those ways for which the gateway has a Kafka listener.</summary>
public sealed record BridgeOptions
{
    /// <summary>The gateway's open listener; null: requests need a credential.</summary>
    public MemoryListener? Open { get; init; }

    /// <summary>The addresses to which the gateway's open listeners are bound. At other addresses of this machine, requests need a credential.</summary>
    public IReadOnlyList<IPAddress> OpenAddresses { get; init; } = [];

    /// <summary>The gateway's listener for passwords and tokens; null if it has none.</summary>
    public MemoryListener? Sasl { get; init; }

    /// <summary>The gateway's listener for client certificates; null if it has none.</summary>
    public MemoryListener? Certificates { get; init; }

    /// <summary>Whether the certificates that the HTTPS listener has verified are those of tenants' clients, and not only those of operators.</summary>
    public bool HttpsTakesCertificates { get; init; }

    /// <summary>Null: gRPC is not served.</summary>
    public GrpcListener? Grpc { get; init; }

    /// <summary>The origins whose web pages may read and write records, such as `https://shop.example`.</summary>
    public IReadOnlyList<string> Origins { get; init; } = [];

    /// <summary>The advertised addresses of the HTTP listeners. Browsers need no credential under their names.</summary>
    public IReadOnlyList<string> Urls { get; init; } = [];

    /// <summary>The federation's secret, for cursors and tickets, and for the schema registry.</summary>
    public required ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>Whether an ACL of a tenant names a client's address. If none does, the clients of a principal share its schemas.</summary>
    public Func<string, bool> HasHostAcls { get; init; } = static _ => true;

    /// <summary>Returns the address of the region's schema registry; null if it has none.</summary>
    public Func<Uri?> Registry { get; init; } = static () => null;

    /// <summary>Sets up TLS for connections to the schema registry; null for none.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    /// <summary>Returns whether this region mirrors a tenant's topic. A cursor may then be ahead of it.</summary>
    public Func<string, string, bool> IsMirror { get; init; } = static (_, _) => false;

    /// <summary>Returns whether the sign-in of a pass has ended. The gateway closes its connections only a moment later.</summary>
    public Func<RecordPass, bool> IsRevoked { get; init; } = static _ => false;

    /// <summary>Returns whether a tenant's name for a topic is the plain name of one that several regions write to.</summary>
    public Func<string, string, bool> IsActiveActive { get; init; } = static (_, _) => false;

    /// <summary>Returns whether all gateways search a topic's home for an idempotency key.</summary>
    public Func<bool> FindsKeys { get; init; } = static () => false;

    /// <summary>Returns whether the home of a tenant's topic is Apache Kafka.</summary>
    public Func<string, string, bool> IsHomeOnKafka { get; init; } = static (_, _) => false;

    /// <summary>Reports that a tenant's topic gets an idempotency key that holds only until the topic grows.</summary>
    public Action<string, string> NoteKey { get; init; } = static (_, _) => { };

    /// <summary>Returns the doctor's findings that a tenant's client may see; null: the route is not served.</summary>
    public Func<Audience, CancellationToken, Task<DoctorReport>>? Examine { get; init; }

    /// <summary>Returns whether the gateway reaches its cluster, for gRPC's health checks.</summary>
    public Func<bool> IsReady { get; init; } = static () => true;

    /// <summary>How long the bridge repeats a request that the gateway cannot serve at present. The client then gets an error, and can try again.</summary>
    public TimeSpan RetryTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a client may take to read a part of an answer. Its request is then aborted, so that the memory is free again.</summary>
    public TimeSpan SendTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The memory for the requests and answers of one tenant. All tenants together get twice as much.</summary>
    public long TenantBytes { get; init; } = Math.Max(128 * 1024 * 1024, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16);

    /// <summary>The work that one request may cause by converting records with schemas, in the steps of <see cref="SchemaRegistry.Serdes.ConversionBudget"/>.</summary>
    public long ConversionSteps { get; init; } = 10_000_000;

    /// <summary>A stream gets <see cref="ConversionSteps"/> once in this time.</summary>
    public TimeSpan ConversionPeriod { get; init; } = TimeSpan.FromSeconds(5);

    public Clock Clock { get; init; } = Clock.System;

    /// <summary>The bridge's own log.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;
}
