using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>Makes a topic that a cluster has already a federated one. Thread-safe.</summary>
internal sealed class TopicAdoption(ControlNode control, IControlLedger ledger, ControlOptions options)
{
    /// <summary>See <see cref="ControlNode.AdoptTopicAsync"/>.</summary>
    /// <param name="isDryRun">Only ask the ledger and the clusters whether they would accept it.</param>
    public async Task<ControlOutcome> AdoptAsync(FederationCommand.CreateTopic command, bool isDryRun, CancellationToken cancel)
    {
        if (ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(command.Tenant, command.Name)) is { HomeId: { } id } known)
        {
            var regions = known.Replicas().Add(known.Home);
            var answers = await Task.WhenAll(regions.Select(region => HasTopicAsync(region, id, cancel))).ConfigureAwait(false);
            command = RepairRules.Adoption(command, known, answers);
            if (command.Replaces is null && !answers.Contains(true) && control.Preview(command) is { Error: FederationError.Conflict } exists)
            {
                return new(exists.Error, $"{exists.Message}. {regions[Array.IndexOf(answers, null)]} does not say whether it still has that topic", null, true);
            }
        }

        return await control.CreateTopicAsync(command, adopt: true, mustExist: true, isDryRun, cancel).ConfigureAwait(false);
    }

    /// <summary>Whether a region's cluster has the topic with this id; null if it does not answer, or cannot tell.</summary>
    private async Task<bool?> HasTopicAsync(RegionId region, Guid id, CancellationToken cancel)
    {
        try
        {
            return options.PeerOf(region) is { } peer && await peer.ReadReplicasAsync([id], cancel).ConfigureAwait(false) is { } replicas ? replicas.Count > 0 : null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }
}
