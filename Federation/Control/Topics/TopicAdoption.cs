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
            var answers = await Task.WhenAll(regions.Select(region => TakenNames.HasTopicAsync(options.PeerOf(region), id, cancel)))
                .ConfigureAwait(false);
            command = RepairRules.Adoption(command, known, answers);
            if (command.Replaces is null && !answers.Contains(true) && control.Preview(command) is { Error: FederationError.Conflict } exists)
            {
                return new(exists.Error, $"{exists.Message}. {regions[Array.IndexOf(answers, null)]} does not say whether it still has that topic", null, true);
            }
        }

        return await control.CreateTopicAsync(command, adopt: true, mustExist: true, isDryRun, cancel).ConfigureAwait(false);
    }
}
