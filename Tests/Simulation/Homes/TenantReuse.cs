using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;

namespace Tests.Simulation.Homes;

/// <summary>
/// The regions remove a deleted tenant, and an operator creates one with its name as soon as the ledger allows that. The production sweeper speaks the Kafka protocol, so only the
/// ledger's decisions are production code. N6: the new tenant can use no region that has not removed the old one.
/// </summary>
internal sealed class TenantReuse(HomeSimulation world)
{
    private TenantAccount Account => world.Control.Image.Tenants.Find(HomeSimulation.Tenant)!;

    /// <summary>Takes the next steps. Returns true if the tenant can have topics in all regions.</summary>
    /// <param name="running">The regions whose control node and broker run.</param>
    public bool Continue(List<RegionHost> running)
    {
        if (!world.Control.HasLeader)
        {
            return false;
        }

        foreach (var host in running.Where(host => Account.IsSweepDue(host.Id) && world.Control.Image.Regions.ContainsKey(host.Id.Name) && world.IsConnected(host.Address, world.Control.Leader)))
        {
            host.Broker.Partitions.Topics.ToList().ForEach(topic => host.Broker.DeleteTopic(topic.Id));
            host.Broker.IsSwept = true;
            world.Control.TryExecute(new FederationCommand.NoteTenantRemoved(HomeSimulation.Tenant, host.Id.Name, 0, 0));
        }

        if (Account.State == TenantState.Deleted && world.Control.TryExecute(new FederationCommand.CreateTenant(HomeSimulation.Tenant, [], null)) is { Error: FederationError.None })
        {
            world.Events.Add(Account.Unswept.IsEmpty ? "tenant's name used again" : "tenant's name used again while a region is removed");
            foreach (var broker in world.Brokers.Where(broker => Account.WhyRefused(broker.Id) is null))
            {
                Invariant.Require("N6", broker.IsSwept, $"the new tenant can use {broker.Id}, which has not removed the old one");
            }

            Array.ForEach(world.Brokers, static broker => broker.IsSwept = false);
        }

        return Account is { State: not TenantState.Deleted, Unswept.IsEmpty: true };
    }
}
