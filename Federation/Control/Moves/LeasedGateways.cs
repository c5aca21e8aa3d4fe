using Federation.Clusters;
using Federation.Clusters.WriteGuards;
using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Hosting;

namespace Federation.Control.Moves;

/// <summary>Gives a cluster's lease to the gateways if the cluster is Apache Kafka, and otherwise to its brokers.</summary>
/// <param name="ledger">With only the cluster's tenants.</param>
internal sealed class LeasedGateways(
    MemberCluster cluster, IFederationView ledger, LeasedBrokers brokers, RenewedLeases leases, Clock clock) : ILeasedBrokers
{
    public async Task GrantAsync(Func<Task<IReadOnlyList<Guid>>> renew, TimeSpan duration, CancellationToken cancel)
    {
        if (!HomesOnKafka().Any())
        {
            await brokers.GrantAsync(renew, duration, cancel).ConfigureAwait(false);
            return;
        }

        // If no broker answers, the lease has to end, so that the topics get another home.
        await brokers.FindAsync(cancel).ConfigureAwait(false);
        var began = clock.Monotonic;
        var topics = (await renew().ConfigureAwait(false)).ToHashSet();
        var covered = HomesOnKafka().Where(topic => topics.Contains(topic.HomeId!.Value));
        leases.Grant(cluster.Name, began + duration, covered.Select(HomeTerm.Of).ToHashSet());
    }

    private IEnumerable<FederatedTopic> HomesOnKafka() =>
        ledger.Image.Topics.Values.Where(topic => topic.Home == cluster.Region && topic.IsOnKafka(topic.Home));
}
