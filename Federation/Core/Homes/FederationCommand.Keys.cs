namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Records the fingerprint of an encryption key that survives the loss of its region. Repeating it changes nothing.</summary>
    /// <param name="Id">A hash of the key's name, subject, algorithm and version.</param>
    /// <param name="FencingEpoch">That of the tenant's schema log before the regions were asked.</param>
    /// <param name="Regions">The regions whose replica of the log has the key.</param>
    public sealed record ConfirmKey(string Tenant, string Id, string Fingerprint, long FencingEpoch, IReadOnlyList<string> Regions)
        : FederationCommand;

    /// <summary>Removes the fingerprints of encryption keys that are deleted permanently.</summary>
    public sealed record ForgetKeys(string Tenant, IReadOnlyList<string> Ids) : FederationCommand;
}
