using Consensus;
using Federation.Control.Access;
using Federation.Control.Http;
using Hosting.Ledgers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Quorum;

/// <summary>GET /v1/control: the leader of the control quorum, and which nodes do not answer and since when.</summary>
internal static class QuorumEndpoint
{
    public static void Map(WebApplication app, QuorumLedger? ledger) => app.MapMethods("/v1/control", Reads.Methods, () =>
        Describe(ledger) is { } quorum
            ? Results.Json(quorum, QuorumJson.Default.QuorumResource)
            : Problems.Result(404, "One node keeps the control ledger. Name three or more control-nodes in the configuration for a quorum.")).Produces<QuorumResource>().For(Scope.Federation);

    /// <summary>The quorum as this node sees it; null where one node keeps the ledger, or while the ledger opens.</summary>
    public static QuorumResource? Describe(QuorumLedger? ledger) => ledger?.Status is { } status ? Describe(ledger, status) : null;

    /// <summary>A voter as this node sees it. Pure.</summary>
    internal static QuorumNode Describe(LedgerStatus status, Voter voter, string name)
    {
        if (voter.Key == status.Leader?.Key || status.Role != RaftRole.Leader)
        {
            return new(name, voter.Key == status.Leader?.Key ? "leader" : "voter", null, null);
        }

        // A voter that was lost before the election has never fetched from this leader. This is so for every former leader that is lost.
        var replica = status.Replicas.FirstOrDefault(r => r.NodeId == voter.Key.Id && r.Directory == voter.Key.Directory);
        return new(name, "voter", replica?.SilentMs is null ? null : replica.Lag, (long)status.SilenceOf(voter.Key).TotalMilliseconds);
    }

    private static QuorumResource Describe(QuorumLedger ledger, LedgerStatus status)
    {
        // A node that returned with another disk is listed twice until its old voter is removed.
        var voters = status.Voters.Select(v => Describe(status, v, ledger.NameOf(v.Key.Id)));
        var observers = status.Replicas.Where(static r => !r.IsVoter).Select(r => new QuorumNode(ledger.NameOf(r.NodeId), "observer", r.Lag, r.SilentMs));
        return new QuorumResource(
            ledger.NameOf(status.NodeId),
            status.Leader is { } leader ? ledger.NameOf(leader.Key.Id) : null,
            status.Epoch,
            DateTimeOffset.FromUnixTimeMilliseconds(status.SinceMs),
            status.HighWatermark,
            [.. voters, .. observers],
            ledger.Trouble);
    }
}
