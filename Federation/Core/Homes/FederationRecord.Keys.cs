namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>Some ids of a tenant's encryption keys have this fingerprint from now on.</summary>
    /// <param name="Fingerprint">Null: they have none.</param>
    public sealed record KeyFingerprintsChanged(string Tenant, IReadOnlyList<string> Ids, string? Fingerprint) : FederationRecord;
}
