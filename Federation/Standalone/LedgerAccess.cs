using Federation.Control.Audit;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Standalone.Regions;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone;

/// <summary>The ledger and the federation's secret. The ledger is either stored by this process or replicated from a control node.</summary>
internal sealed class LedgerAccess : IAsyncDisposable
{
    private PeerServer? _server;

    private LedgerAccess(IControlLedger ledger, byte[] secret)
    {
        Ledger = ledger;
        Secret = secret;
    }

    public IControlLedger Ledger { get; }

    public byte[] Secret { get; private set; }

    /// <summary>Returns when a state of the ledger is available. A process that starts for the first time waits for its control node, and logs that it does.</summary>
    public static async Task<LedgerAccess> OpenAsync(FederationOptions options, MachineTls? tls, Clock clock, ILogger logger, CancellationToken cancel, AuditLog? audit = null)
    {
        var folder = Path.Combine(options.DataFolder, "control");
        if (options.ControlQuorum.Count > 0)
        {
            return await OpenQuorumAsync(folder, options, tls, audit, clock, logger, cancel).ConfigureAwait(false);
        }

        if (options.ControlNode is not { } control)
        {
            return await OpenStoreAsync(folder, options, tls, clock, logger, cancel).ConfigureAwait(false);
        }

        var follower = LedgerFollower.Open(
            folder, control, options.Regions[0].Region.Name, options.Node ?? "", clock, logger, tls is null ? null : tls.Connect,
            options.MaxRoundTrip);
        try
        {
            await follower.WaitForStateAsync(cancel).ConfigureAwait(false);
            return new(follower, follower.Secret!);
        }
        catch
        {
            await follower.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>This process's region, for requests from other control nodes that arrive before the region has started.</summary>
    public Func<IRegionPeer?> Region { get; set; } = static () => null;

    /// <summary>Whether the listener for other control nodes is already open. In a quorum, it must be open before a ledger is available.</summary>
    public bool IsServing => _server is not null;

    /// <summary>The HTTP address of a region, which this or another process of the region serves; null if none does.</summary>
    public static Uri? HttpOf(RegionOptions region, IFederationView ledger) =>
        region.Http?.Listener.LocalUrl
            ?? RegionAddresses.Of(ledger.Image).Where(known => known.Region == region.Region).Select(static known => known.HttpInside ?? known.Http).FirstOrDefault();

    private static async Task<LedgerAccess> OpenStoreAsync(
        string folder, FederationOptions options, MachineTls? tls, Clock clock, ILogger logger, CancellationToken cancel)
    {
        var hasFollowers = options.Regions.Any(static region => region.Control?.Peers is not null);
        ControlStore Open() => ControlStore.Open(folder, options.ControlName, clock, logger, options.HoldsFeatureLevel, hasFollowers);
        PeerChannel Connect(Uri address) => new(address, tls is null ? null : tls.Connect, new(options.MaxRoundTrip));

        var store = Open();
        try
        {
            var secret = FederationSecret.ReadOrCreate(folder);
            var self = RegionNode.KeyOf(options.Regions[0].Region.Name, options.Node ?? "");
            if (await NewerCopies.FindAsync(store.Image, secret, self, Connect, clock, cancel).ConfigureAwait(false) is { } copy)
            {
                var lacking = copy.Version - store.Image.Version;
                store.Dispose();
                var backup = new ControlBackup(ControlBackup.KnownFormat, options.ControlName, clock.WallMs, copy.Version, 0, secret, copy);
                var before = ControlRecovery.Begin(folder, options.ControlName, address: null, backup, clock);
                logger.LogWarning(
                    "the control ledger lacked {Count} records, and continues with another node's copy. It was moved to {Folder}",
                    lacking, before);
                store = Open();
            }

            return new(store, secret);
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    private static async Task<LedgerAccess> OpenQuorumAsync(
        string folder, FederationOptions options, MachineTls? tls, AuditLog? audit, Clock clock, ILogger logger, CancellationToken cancel)
    {
        var region = options.Regions[0];
        var listener = options.Witness ?? region.Control?.Peers;
        var isVoter = listener is not null && options.ControlQuorum.Any(v => v.Key == options.ControlName);
        var quorum = new QuorumLedger(
            new QuorumOptions
            {
                Folder = folder,
                Node = isVoter ? options.ControlName : RegionNode.KeyOf(region.Region.Name, options.Node!),
                Voters = options.ControlQuorum,
                MaxRoundTrip = options.MaxRoundTrip,
                Raft = QuorumOptions.TimeoutsFor(options.MaxRoundTrip) with { RaisesLevel = !options.HoldsFeatureLevel },
                Secure = tls is null ? null : tls.Connect,
            },
            clock,
            logger);
        var access = new LedgerAccess(quorum, []);
        try
        {
            if (listener is not null)
            {
                var peers = new PeerOptions { Ledger = quorum, Region = () => access.Region(), Secret = default, Http = () => HttpOf(region, quorum), Audit = audit, Logger = logger };
                access._server = await PeerServer.StartAsync(listener.Bind, peers, tls is null ? null : tls.Listen, cancel).ConfigureAwait(false);
            }

            await quorum.StartAsync(cancel).ConfigureAwait(false);
            access.Secret = quorum.Secret!;
            return access;
        }
        catch
        {
            await access.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync().ConfigureAwait(false);
        }

        if (Ledger is IAsyncDisposable follower)
        {
            await follower.DisposeAsync().ConfigureAwait(false);
        }
        else
        {
            (Ledger as IDisposable)?.Dispose();
        }
    }
}
