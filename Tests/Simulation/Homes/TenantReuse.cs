using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;

namespace Tests.Simulation.Homes;

/// <summary>An operator creates a tenant with a deleted one's name as soon as the ledger allows that. N6: the new tenant can use no region that has not removed the old one.</summary>
internal sealed class TenantReuse(HomeSimulation world)
{
    private TenantAccount Account => world.Control.Image.Tenants.Find(HomeSimulation.Tenant)!;

    /// <summary>Takes the next step. Returns true if the tenant can have topics in all regions.</summary>
    public bool Continue()
    {
        if (Account.State == TenantState.Deleted && world.Control.TryExecute(new FederationCommand.CreateTenant(HomeSimulation.Tenant, [], null)) is { Error: FederationError.None })
        {
            world.Events.Add(Account.Unswept.IsEmpty ? "tenant's name used again" : "tenant's name used again while a region is removed");
        }

        return Account is { State: not TenantState.Deleted, Unswept.IsEmpty: true };
    }

    /// <summary>The control ledger has changed a tenant.</summary>
    public void Changed(FederationRecord.OfTenant record)
    {
        foreach (var broker in world.Brokers)
        {
            broker.HasDeletedTenant |= record is FederationRecord.TenantStateChanged { State: TenantState.Deleted };
            Invariant.Require("N6", !broker.HasDeletedTenant || Account.WhyRefused(broker.Id) is not null, $"the new tenant can use {broker.Id}, which has not removed the old one");
        }
    }
}
