using Consensus;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.Regions;
using Google.Protobuf;
using Grpc.Core;
using Hosting.Ledgers;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Quorum;

namespace Federation.Control.Quorum;

using Host = LedgerHost<FederationCommand, FederationRecord, FederationReply, FederationImage>;

// How a node gets its replica: from its own folder, from the other nodes, or, on the first node of a new federation, by creating a new ledger.
public sealed partial class QuorumLedger
{
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CheckDelay = TimeSpan.FromMilliseconds(500);

    // Nodes that run fetch several times a second.
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(2);

    private bool IsFirst => _options.Voters[0].Key == _options.Node;

    private RoundTrip RoundTrip => new(_options.MaxRoundTrip);

    private IEnumerable<(int Id, string Endpoint)> Relays => Endpoints(LedgerRelays.Of(Image, _options.Node, _options.Voters));

    /// <summary>Whether this node had the ledger, and its files are missing.</summary>
    private bool HasLostLedger => !_hadReplica && MovedLog.Read(Path.Combine(_options.Folder, ControlLog.Name)) is not null;

    /// <summary>
    /// Returns when this node has a state to start from: immediately if it has a replica, else when it has joined or created the ledger. Throws
    /// <see cref="InvalidDataException"/> when the replica cannot be used.
    /// </summary>
    public async Task StartAsync(CancellationToken cancel)
    {
        var joined = _hadReplica ? default(Guid?) : await JoinAsync(cancel).ConfigureAwait(false);
        var forms = !_hadReplica && joined is null;
        var first = new FederationLedger { Generation = Guid.NewGuid(), HasSafeDefaults = () => HasSafeDefaults };
        if (forms)
        {
            first.Return(ReadCopy());
            Secret = FederationSecret.ReadOrCreate(_options.Folder);
        }

        var self = _options.Voters.FirstOrDefault(v => v.Key == _options.Node).Value;
        var host = Host.Open(
            new LedgerOptions
            {
                Folder = _options.Folder,
                Name = "control ledger",
                NodeId = QuorumOptions.IdOf(_options.Node),
                NameOf = NameOf,
                Endpoint = self?.ToString() ?? "",
                Forms = forms,
                QuorumId = joined,
                Raft = _options.Raft with
                {
                    IsDistant = true,
                    Contacts = [.. Endpoints(_options.Voters.Where(v => v.Key != _options.Node))],
                    Relays = [.. Relays],
                },
            },
            first,
            new ControlCodec(),
            _peers,
            _clock,
            _logger);
        _peers.SetQuorum(host.QuorumId);
        host.Changed += () => Changed?.Invoke();
        _host = host;

        // A node that was stopped while it joined has a replica, but no state in it yet.
        if (joined is not null || host.Status.Voters.Count == 0)
        {
            LogWaiting(_logger, "this node has no copy of it yet");
            await host.Ready.WaitAsync(cancel).ConfigureAwait(false);
        }

        _keepingVoters.Start(KeepVotersAsync);
        _reportingOldCopy.Start(ReportOldCopyAsync);
    }

    /// <summary>Gives a recovered ledger the revocations in this node's renamed replica of the former quorum.</summary>
    private async Task<TimeSpan> ReportOldCopyAsync(CancellationToken cancel)
    {
        if (ControlRecovery.ReadIfAny(_options.Folder + ControlRecovery.OldSuffix, Secret!, _clock) is { } copy
            && LostChanges.Report(copy, Image) is { } lost)
        {
            await ExecuteAsync(lost, cancel).ConfigureAwait(false);
        }

        return Timeout.InfiniteTimeSpan;
    }

    private static IEnumerable<(int Id, string Endpoint)> Endpoints(IEnumerable<KeyValuePair<string, Uri>> nodes) =>
        nodes.Select(static node => (QuorumOptions.IdOf(node.Key), node.Value.ToString()));

    /// <summary>The state with which the first node begins the ledger: its copy of a single control node's ledger, if it has one.</summary>
    private FederationImage ReadCopy()
    {
        if (HasLostLedger)
        {
            throw MovedLog.Lost(_options.Folder);
        }

        if (StoredCopy.Read(_options.Folder) is not { } copy)
        {
            return FederationImage.Empty;
        }

        LogTakenOver(_logger, _options.Folder, copy.Version);
        return copy;
    }

    /// <summary>
    /// Asks the control nodes until one of them has the ledger, and returns its quorum's id. Returns null when it is certain that this node has to create the
    /// ledger.
    /// </summary>
    private async Task<Guid?> JoinAsync(CancellationToken cancel)
    {
        var others = _options.Voters.Where(v => v.Key != _options.Node).ToList();
        var hasLost = HasLostLedger;
        var reported = "";
        while (true)
        {
            var answers = await Task.WhenAll(others.Select(v => AskToJoinAsync(v.Value, cancel))).ConfigureAwait(false);
            if (answers.FirstOrDefault(static a => a?.Quorum.Length == 16) is { } ledger)
            {
                Secret ??= FederationSecret.Write(_options.Folder, ledger.Secret.ToByteArray());
                return new Guid(ledger.Quorum.Span);
            }

            // A node that lost its disk looks like a new node. So create a ledger only when no other node has one.
            if (IsFirst && answers.All(static a => a is { HasLedger: false }))
            {
                return null;
            }

            var silent = others.Where((_, i) => answers[i] is null).Select(static v => v.Key).ToList();
            var waiting = hasLost ? $"{MovedLog.Lost(_options.Folder).Message}. Or start the other control nodes, if one of them has the ledger"
                : !IsFirst ? $"{_options.Voters[0].Key} has to create the ledger of the new federation"
                : silent.Count > 0 ? $"a new ledger needs all control nodes, and {string.Join(", ", silent)} cannot be reached"
                : "the control nodes that have the ledger are starting";
            if (waiting != reported)
            {
                LogWaiting(_logger, reported = waiting);
            }

            await Task.Delay(CheckDelay, _clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    private async Task<JoinReply?> AskToJoinAsync(Uri address, CancellationToken cancel)
    {
        var request = new JoinRequest { Node = _options.Node };
        if (Secret is { } secret)
        {
            request.Federation = ByteString.CopyFrom(FederationIdentity.Of(secret));
        }

        try
        {
            var deadline = _clock.Provider.GetUtcNow().UtcDateTime + RoundTrip.Extend(JoinLimit);
            return await _peers.ClientOf(address).JoinAsync(request, deadline: deadline, cancellationToken: cancel).ConfigureAwait(false);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.PermissionDenied)
        {
            throw new InvalidDataException(e.Status.Detail, e);
        }
        catch (RpcException)
        {
            cancel.ThrowIfCancellationRequested();
            return null;
        }
    }

    /// <summary>
    /// On the leader: makes one of the configured nodes a voter if it follows the ledger and is none yet. Removes the old voter of a node that returned with another disk, and
    /// voters that were taken out of the configuration or whose region was removed. Returns the pause before the next check.
    /// On an observer: keeps its relays up to date.
    /// </summary>
    private async Task<TimeSpan> KeepVotersAsync(CancellationToken cancel)
    {
        _host!.UseRelays(Relays);
        if (_host.Status is not { Role: RaftRole.Leader } status)
        {
            return CheckDelay;
        }

        var removed = Core.Removal.RegionRemovalRules.RemovedNodes(Image).Select(QuorumOptions.IdOf).ToHashSet();
        if (status.Voters.Any(v => removed.Contains(v.Key.Id)) && status.Voters.First(v => removed.Contains(v.Key.Id)) is var former
            && await _host.RemoveVoterAsync(former.Key, cancel).ConfigureAwait(false) is null)
        {
            LogVoter(_logger, NameOf(former.Key.Id), "belongs to a removed region: its vote is removed");
            return CheckDelay;
        }

        var configured = _options.Voters.Where(v => !removed.Contains(QuorumOptions.IdOf(v.Key))).ToDictionary(static v => QuorumOptions.IdOf(v.Key), static v => v.Value.ToString());
        if (VoterChange.Next(status, configured, RoundTrip.Scale(SilenceLimit), _options.FormerVoterLimit) is { } change
            && await _host.ChangeVoterAsync(change, cancel).ConfigureAwait(false) is null)
        {
            var name = NameOf(change.Voter.Key.Id);
            switch (change.Reason)
            {
                case VoterChangeReason.IsFormer:
                    LogVoter(_logger, change.Voter.Endpoint, "does not run and is not among the control-nodes: its vote is removed");
                    break;
                case VoterChangeReason.LostItsDisk:
                    LogVoter(_logger, name, "returned with another disk; its old voter is removed");
                    break;
                default:
                    LogVoter(_logger, name, "is a voter of the control quorum");
                    break;
            }
        }

        return CheckDelay;
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "waiting for the control ledger: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "the quorum starts with the control ledger {Path}, {Version} records")]
    private static partial void LogTakenOver(ILogger logger, string path, long version);

    [LoggerMessage(Level = LogLevel.Information, Message = "control node {Node} {What}")]
    private static partial void LogVoter(ILogger logger, string node, string what);
}
