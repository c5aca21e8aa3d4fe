using System.Net;
using Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;
using QuotaService.Holder;
using QuotaService.Service.Regions;

namespace QuotaService.Service;

/// <summary>The options of one instance of a region's quota service.</summary>
public sealed record QuotaNodeOptions
{
    /// <summary>The instance's name, unique in the region and the same after a restart: letters, digits, '.', '-', '_' and '/'.</summary>
    public required string Name { get; init; }

    /// <summary>Where to listen for gRPC over HTTP/2.</summary>
    public required IPEndPoint Bind { get; init; }

    /// <summary>Sets up TLS for the listener; null: it has none.</summary>
    public Action<ListenOptions>? Secure { get; init; }

    /// <summary>The limits.</summary>
    public required IQuotaTableSource Limits { get; init; }

    /// <summary>
    /// The region's Redis, see <see cref="Service.Store.RedisAddress"/>. Null: a store inside this process, for a region with one instance.
    /// </summary>
    public string? Store { get; init; }

    /// <summary>How the region shares the limits with other regions. Null: this region has the whole limits.</summary>
    public RegionLink? Regions { get; init; }

    /// <summary>
    /// What the gateways in this process use of the limits without leases: connections, stored bytes and partitions. The service only reports it. Called from any
    /// thread; must not block.
    /// </summary>
    public Func<IEnumerable<(QuotaKey Key, long Used)>> Amounts { get; init; } = static () => [];

    /// <summary>The connections to the gateways in this process; null if it has none. All regions share the quotas for them, if <see cref="Regions"/> is set.</summary>
    public HeldConnections? Connections { get; init; }

    /// <summary>
    /// The number of the region's gateways. If the store is unreachable for minutes, each of them uses an equal part of the region's rates. Called from any thread; must
    /// not block.
    /// </summary>
    public Func<int> Gateways { get; init; } = static () => 1;

    /// <summary>Whether the region's parts of the limits are known.</summary>
    internal Func<bool> ArePartsKnown { get; init; } = static () => true;

    /// <summary>The region's part of a limit.</summary>
    internal Func<QuotaKey, BucketLimit, BucketLimit> RegionPart { get; init; } = static (_, limit) => limit;

    /// <summary>The rate that the region gets within a second if its clients wait.</summary>
    internal Func<BucketLimit, double> SoonRate { get; init; } = static limit => limit.Rate;

    public ShareTimes ShareTimes { get; init; } = ShareTimes.Default;

    public LeaseTimes Times { get; init; } = LeaseTimes.Default;

    public Clock Clock { get; init; } = Clock.System;

    public ILoggerFactory Loggers { get; init; } = NullLoggerFactory.Instance;
}
