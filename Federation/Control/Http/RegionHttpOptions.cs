using System.Net;
using Federation.Clusters;
using Federation.Control.Clusters;
using Hosting;
using Kernel.Ids;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Http;

/// <summary>A region's control API over HTTP.</summary>
public sealed record RegionHttpOptions
{
    public required RegionId Region { get; init; }

    /// <summary>The address on which to listen.</summary>
    public required IPEndPoint Bind { get; init; }

    /// <summary>Sets up TLS for the address; null: it has none.</summary>
    public Action<ListenOptions>? Secure { get; init; }

    public required ControlNode Control { get; init; }

    /// <summary>Whether a tenant with this name exists. Called for each request, from any thread; must not block.</summary>
    public required Func<string, bool> IsTenant { get; init; }

    /// <summary>Whether the registries of all regions serve a tenant, whichever regions it may use, because their tenants file has it.</summary>
    public Func<string, bool> HasSchemasEverywhere { get; init; } = static _ => false;

    /// <summary>Writes the region's metrics in Prometheus' text format.</summary>
    public required Action<TextWriter> WriteMetrics { get; init; }

    /// <summary>Whether all parts of the region are serving.</summary>
    public required Func<bool> IsReady { get; init; }

    /// <summary>Returns why <see cref="IsReady"/> is false, in ASCII; null if it is true, or if the reason is unknown.</summary>
    public Func<string?> NotReadyReason { get; init; } = static () => null;

    /// <summary>Sets up new tenants; null: another process does.</summary>
    public Onboarding.TenantOnboarder? Onboarder { get; init; }

    /// <summary>The tenants' quotas; null: this process has none.</summary>
    public Quotas.QuotaControl? Quotas { get; init; }

    /// <summary>Returns what rebuilds a cluster's topics from its bucket; null if this process has no cluster.</summary>
    public Func<MemberCluster, Restoring.RegionRestore>? Restore { get; init; }

    /// <summary>This node's replica of the control ledger; null if a single node keeps the ledger.</summary>
    public Quorum.QuorumLedger? Quorum { get; init; }

    /// <summary>Describes the region's default cluster; null if this process has no cluster.</summary>
    public ClusterInspector? Cluster { get; init; }

    /// <summary>The region's clusters; null if it has only <see cref="Cluster"/>.</summary>
    public MemberClusters? Clusters { get; init; }

    /// <summary>The operators who may use the API; null: everyone who can connect.</summary>
    public Operators? Operators { get; init; }

    /// <summary>The identity providers of further operators.</summary>
    internal SignOn.SignOnOptions SignOn { get; init; } = new([]);

    /// <summary>The host names that browsers may use; null: all.</summary>
    public Kernel.TrustedHosts? TrustedHosts { get; init; }

    /// <summary>The audit log of this process; null: changes are only in the log of the process.</summary>
    public Audit.AuditLog? Audit { get; init; }

    /// <summary>Reads the audit logs of the other control nodes; null if there are none.</summary>
    public Audit.AuditPeers? AuditPeers { get; init; }

    /// <summary>The federation's secret, for operators' certificates and passes; empty: operators need tokens, and no pass is valid.</summary>
    public ReadOnlyMemory<byte> Secret { get; init; }

    public Clock Clock { get; init; } = Clock.System;

    public required ILoggerFactory Loggers { get; init; }
}
