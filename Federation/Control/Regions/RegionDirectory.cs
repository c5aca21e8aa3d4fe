using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Ids;

namespace Federation.Control.Regions;

/// <summary>
/// The regions for the gateways' HTTP endpoints: their addresses, and which of them have a schema registry. Those are the regions that have a schema log; it
/// checks the log of the first tenant that has one. Follows the ledger until it is disposed.
/// </summary>
public sealed class RegionDirectory : IRegionView, IDisposable
{
    private readonly IFederationView _ledger;
    private readonly Func<IReadOnlyList<RegionAddresses>> _regions;
    private readonly Func<IReadOnlyCollection<string>> _tenants;
    private readonly Lock _gate = new();
    private volatile RegionTable _table = RegionTable.Empty;

    /// <param name="regions">Returns the present regions with their addresses.</param>
    /// <param name="tenants">Returns the present tenants of the schema registry.</param>
    public RegionDirectory(IFederationView ledger, Func<IReadOnlyList<RegionAddresses>> regions, Func<IReadOnlyCollection<string>> tenants)
    {
        _ledger = ledger;
        _regions = regions;
        _tenants = tenants;
        _ledger.Changed += OnLedgerChanged;
        OnLedgerChanged();
    }

    public event Action? Changed;

    public RegionTable Table => _table;

    public void Dispose() => _ledger.Changed -= OnLedgerChanged;

    private void OnLedgerChanged()
    {
        lock (_gate)
        {
            var table = Describe();
            if (table.Equals(_table))
            {
                return;
            }

            _table = table;
        }

        Changed?.Invoke();
    }

    private RegionTable Describe()
    {
        var topics = _ledger.Image.Topics;
        var log = _tenants().Select(tenant => topics.GetValueOrDefault(QualifiedName.Of(tenant, FederatedTopic.SchemaLogName))).FirstOrDefault(static topic => topic is not null);
        return new RegionTable(
            [.. _regions().Where(static region => region.Control is not null).Select(region =>
                new RegionEntry(region.Region, region.Control!, log?.IsIn(region.Region) == true ? region.Registry : null) { Schemas = region.Schemas })],
            log?.Home);
    }
}
