using Consensus;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Hosting;
using Hosting.Durability;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Federation.Control.Ledger;

using Host = LedgerHost<FederationCommand, FederationRecord, FederationReply, FederationImage>;

/// <summary>
/// The ledger of a federation with a single control node: a Raft quorum with one voter. Other processes are its observers (<see cref="Peers.LedgerFollower"/>). If more
/// control nodes are configured later, they join the same ledger (<see cref="QuorumLedger"/>). Thread-safe.
/// </summary>
public sealed class ControlStore : IControlLedger, IDisposable
{
    /// <summary>No election depends on these fetches, so they can be rare.</summary>
    internal static readonly RaftSettings Fetches = new() { MaxFetchWait = TimeSpan.FromSeconds(3), RequestTimeout = TimeSpan.FromSeconds(10) };

    // Followers can connect only when this process has started its region.
    private static readonly TimeSpan FollowerWait = TimeSpan.FromMinutes(1);

    private readonly Host _host;
    private readonly string _node;

    private ControlStore(Host host, string node)
    {
        (_host, _node) = (host, node);
        host.Changed += () => Changed?.Invoke();
    }

    public FederationImage Image => _host.Image;

    /// <inheritdoc/>
    public bool HasSafeDefaults => field = field || _host.Status.Level >= ControlCodec.SafeDefaults;

    public event Action? Changed;

    /// <summary>Why the ledger cannot be changed, for example because the disk is full; null if it can. A later change succeeds when the reason is gone.</summary>
    public string? Trouble => _host.Status.Trouble;

    /// <summary>Always null: this node decides all changes, so its image is the newest, also while the disk refuses further changes.</summary>
    string? IFederationView.Trouble => null;

    /// <summary>
    /// The quorum's id for observers. It is new at each start, so that they begin with new replicas: this node may have returned with an old disk, a backup or another
    /// node's copy, and no other voter would notice. So no observer depends on the epochs of an earlier start, and this node can start on a full disk, without writing one.
    /// </summary>
    internal Guid RunId { get; } = Guid.NewGuid();

    /// <summary>Opens the ledger in a folder, which is made when it is missing. Throws <see cref="InvalidDataException"/> when its log is damaged.</summary>
    public static ControlStore Open(string folder, Clock clock) => Open(folder, "", clock, NullLogger.Instance);

    /// <summary>
    /// Opens or creates the ledger in a folder. Takes over the state that version 0.1.0, or a process that followed a lost control node, has stored there. Throws
    /// <see cref="InvalidDataException"/> if the ledger is damaged or has other voters.
    /// </summary>
    /// <param name="node">The node's name, if it creates the ledger.</param>
    public static ControlStore Open(string folder, string node, Clock clock, ILogger logger) =>
        Open(folder, node, clock, logger, holdsLevel: false, hasFollowers: false);

    /// <inheritdoc cref="Open(string, string, Clock, ILogger)"/>
    /// <param name="holdsLevel">Whether an existing ledger keeps its feature level, so that the previous version can still read it.</param>
    /// <param name="hasFollowers">Whether other processes may follow the ledger. A new level would lock out those that are not upgraded.</param>
    public static ControlStore Open(string folder, string node, Clock clock, ILogger logger, bool holdsLevel, bool hasFollowers)
    {
        Disk.CreateDirectory(folder);
        var log = Path.Combine(Path.GetFullPath(folder), ControlLog.Name);
        var moved = MovedLog.Read(log);
        Host? host = null;
        var ledger = new FederationLedger
        {
            Generation = Guid.NewGuid(), HasSafeDefaults = () => host?.Status.Level >= ControlCodec.SafeDefaults,
        };
        if (!LedgerFolder.Exists(folder))
        {
            if (moved is not null)
            {
                throw MovedLog.Lost(folder);
            }

            ledger.Return(StoredCopy.Read(folder) ?? ledger.Image);
        }

        var raft = Fetches with { RaisesLevel = !holdsLevel, ObserverWait = hasFollowers ? FollowerWait : default };

        // `fed up` may name its regions in another order than before, so the id of the first start counts.
        var id = moved ?? QuorumOptions.IdOf(node);
        var options = new LedgerOptions { Folder = folder, Name = "control ledger", NodeId = id, Raft = raft };
        host = Host.Open(options, ledger, new ControlCodec(), NoPeers.Instance, clock, logger);
        try
        {
            if (host.Status.Voters.Count > 1)
            {
                throw new InvalidDataException(
                    $"{folder} has the ledger of a control quorum, and the configuration has fewer than three control-nodes: name them, also those that are lost. "
                    + "If this node is the only one left, run `fed control recover` before you start it");
            }

            if (moved is null)
            {
                // The host has the ledger on disk. If this write is lost, the next start repeats it.
                File.WriteAllBytes(log, MovedLog.Of(options.NodeId));
                StoredCopy.DeleteReplicas(folder);
            }

            return new ControlStore(host, node);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    /// <summary>As <see cref="ExecuteAsync"/>, and waits on the caller's thread. Handlers of <see cref="Changed"/> must not call it.</summary>
    public FederationReply Execute(FederationCommand command) => ExecuteAsync(command).AsTask().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default) =>
        command is FederationCommand.RemoveRegion { Region: var region } && (region == _node || Image.Nodes.ContainsKey(Core.Regions.RegionNode.KeyOf(region, _node)))
            ? new(FederationError.Conflict, $"{region} keeps the control ledger: name another region first in the `control-nodes` of all configurations, and restart the processes")
            : (await _host.ExecuteAsync(command, cancel).ConfigureAwait(false)).Value;

    public void Dispose() => _host.Dispose();

    internal Task<RaftMessage> AnswerAsync(RaftMessage request, CancellationToken cancel) => _host.AnswerAsync(request, cancel);
}
