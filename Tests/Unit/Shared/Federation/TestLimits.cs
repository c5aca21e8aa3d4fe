using QuotaService.Core.Quotas;

namespace Tests.Unit.Quotas;

/// <summary>Quota limits that a test sets.</summary>
internal sealed class TestLimits : IQuotaTableSource
{
    public QuotaTable Table { get; private set; } = QuotaTable.Empty;

    public event Action? Changed;

    public void Set(params QuotaRule[] rules)
    {
        Table = new QuotaTable(Table.Version + 1, rules);
        Changed?.Invoke();
    }
}
