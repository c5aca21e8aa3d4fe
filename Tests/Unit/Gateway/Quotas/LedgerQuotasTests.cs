using Federation.Control.Quotas;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;
using QuotaService.Core.Quotas;
using Tests.Unit.Gateway;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Quotas;

/// <summary>The table of limits follows the control ledger.</summary>
public class LedgerQuotasTests
{
    private readonly FederationLedger _ledger = Accounts.Ledger();
    private readonly LedgerView _view;

    public LedgerQuotasTests() => _view = new(_ledger);

    [Fact]
    public void A_change_leaves_the_limits_of_other_tenants_as_they_are()
    {
        _view.Do(Set("acme", "", 1));
        _view.Do(Set("other", "", 1));
        using var quotas = new LedgerQuotas(_view);
        var before = RuleOf("other");
        _view.Do(Set("acme", "", 2));
        Assert.Equal(2, RuleOf("acme").Rate);

        // If the whole table were built again, this would be another object.
        Assert.Same(before, RuleOf("other"));

        QuotaRule RuleOf(string tenant) => Assert.Single(quotas.Table.Rules, rule => rule.Key.Entity.Tenant == tenant);
    }

    [Fact]
    public void The_table_equals_the_ledger_whatever_has_changed()
    {
        const int Tenants = 3;
        for (var tenant = 0; tenant < Tenants; tenant++)
        {
            _view.Do(new FederationCommand.CreateTenant($"t{tenant}", [], Plan: null));
        }

        using var quotas = new LedgerQuotas(_view);
        var prng = new Prng(1);
        var earlier = _ledger.Image;
        for (var step = 0; step < 300; step++)
        {
            switch (prng.Next(30))
            {
                case 0:
                    earlier = _ledger.Image;
                    break;
                case 1:
                    _ledger.Return(earlier);
                    break;
                case 2:
                    _ledger.Apply(new FederationRecord.TenantStateChanged($"t{prng.Next(Tenants)}", TenantState.Deleted));
                    break;
            }

            // The table learns of several changes at once, and sometimes of more than an image remembers.
            for (var changes = prng.Next(prng.Chance(0.1) ? 300 : 5); changes > 0; changes--)
            {
                _ledger.Do(Next());
            }

            _view.Do(Next());
            using var fresh = new LedgerQuotas(_view);
            Assert.Equal(Sorted(fresh.Table), Sorted(quotas.Table));
            Assert.Equal(fresh.Table.IsEmpty, quotas.Table.IsEmpty);
            Assert.All(Enumerable.Range(0, Tenants), tenant => Assert.Equal(fresh.Table.Limits($"t{tenant}"), quotas.Table.Limits($"t{tenant}")));
        }

        FederationCommand Next() => Set($"t{prng.Next(Tenants)}", prng.Chance(0.5) ? "" : "billing", prng.Chance(0.4) ? null : 1 + prng.Next(5));
    }

    private static List<QuotaRule> Sorted(QuotaTable table) => [.. table.Rules.OrderBy(static rule => rule.Key.ToString(), StringComparer.Ordinal)];

    private static FederationCommand.SetQuotas Set(string tenant, string application, long? rate) => new(tenant, application, "", [new("produce", rate)]);
}
