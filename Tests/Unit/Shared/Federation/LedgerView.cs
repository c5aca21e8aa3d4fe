using Federation.Core.Homes;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>A gateway's view of a ledger that the test changes.</summary>
internal sealed class LedgerView(FederationLedger ledger) : IFederationView
{
    public FederationImage Image => ledger.Image;

    public string? Trouble { get; set; }

    public bool HasSafeDefaults { get; set; } = true;

    public event Action? Changed;

    public void Do(FederationCommand command)
    {
        ledger.Do(command);
        Changed?.Invoke();
    }
}
