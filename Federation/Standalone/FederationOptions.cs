using Federation.Control.Peers;
using Federation.Standalone.Regions;
using Federation.Standalone.Telemetry;

namespace Federation.Standalone;

/// <summary>What one process of a federation runs.</summary>
internal sealed record FederationOptions
{
    /// <summary>The folder of the ledger, the federation's secret and the process's lock file.</summary>
    public required string DataFolder { get; init; }

    /// <summary>The regions with their roles, in the operator's order.</summary>
    public required IReadOnlyList<RegionOptions> Regions { get; init; }

    /// <summary>
    /// The name under which this process writes its addresses to the ledger, for other machines. Null: this process runs the whole federation alone, and writes no
    /// addresses.
    /// </summary>
    public string? Node { get; init; }

    /// <summary>The control node that keeps the ledger; null: this process keeps it.</summary>
    public Uri? ControlNode { get; init; }

    /// <summary>The name of this process in the list of control nodes, which need not have it. By default, the name of its region.</summary>
    public string ControlName { get => field ?? Regions[0].Region.Name; init; }

    /// <summary>The address of <see cref="ControlName"/> in the list that all regions have; null if the list does not have that name.</summary>
    public Uri? OwnControlNode { get; init; }

    /// <summary>
    /// Three or more control nodes that replicate the ledger, by name. The federation tolerates the loss of a minority of them. Empty: one control node
    /// keeps the ledger.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, Uri>> ControlQuorum { get; init; } = [];

    /// <summary>
    /// If this process runs no region, and only votes as one of the <see cref="ControlQuorum"/>: its listener for the other control nodes. Then <see cref="Regions"/> has one entry
    /// without roles, with the name of this node.
    /// </summary>
    public ListenerOptions? Witness { get; init; }

    /// <summary>Certificates for mutual TLS between machines; null: connections between them are neither encrypted nor authenticated.</summary>
    public TlsFiles? Tls { get; init; }

    /// <summary>
    /// This process does not raise the feature levels of the control ledger and the brokers' metadata, so that the previous version can
    /// still read them.
    /// </summary>
    public bool HoldsFeatureLevel { get; init; }

    /// <summary>Whether the listener for metrics asks for the token of an operator of the whole federation.</summary>
    internal bool MetricsNeedOperator { get; init; }

    /// <summary>The largest round trip between regions, which leases and timeouts follow. Less than 300 ms counts as 300 ms.</summary>
    public TimeSpan MaxRoundTrip { get; init; }

    /// <summary>The size of the process, before a broker's properties are applied. `fed run` computes it from the machine.</summary>
    internal Kernel.ProcessSize Size { get; init; } = Kernel.ProcessSize.Small;

    /// <summary>`fed up`: `fed demo` may stop and start the regions, and the start logs only problems.</summary>
    internal bool IsDemo { get; init; }

    /// <summary>The form of the log lines of `fed run` and `fed up`.</summary>
    public LogFormat LogFormat { get; init; }

    /// <summary>Where this process sends traces; null: it records none.</summary>
    public TraceOptions? Traces { get; init; }

    /// <summary>File with the operators who may use the control API.</summary>
    public string? OperatorsFile { get; init; }

    /// <summary>Token of the operator "admin". If neither this token nor an operators file is set, everybody who can connect may use the control API.</summary>
    public string? AdminToken { get; init; }

    /// <summary>The identity providers of operators.</summary>
    internal Control.SignOn.SignOnOptions SignOn { get; init; } = new([]);

    /// <summary>File with the schema registry's tenants, credentials and permissions; null: only the development tenant, without authentication.</summary>
    public string? TenantsFile { get; init; }
}
