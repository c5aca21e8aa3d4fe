namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A bundle exists with this prefix and these topics. Its commit log was created before, and the bundle ends when that is deleted.</summary>
    public sealed record BundleSet(string Tenant, string Name, string Prefix, IReadOnlyList<string> Topics, long ChangedMs = 0) : FederationRecord;
}
