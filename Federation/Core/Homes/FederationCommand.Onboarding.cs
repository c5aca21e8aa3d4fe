using Federation.Core.Onboarding;
using Federation.Core.Tenancy.Acls;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>
    /// Adds a tenant with its limits, and records which topics to create for it, in one decision. If an earlier onboarding was interrupted, this region continues it.
    /// If it was completed but the tenant has no credential, this region repeats the tests with a new credential.
    /// </summary>
    /// <param name="Coordinator">The region whose control node carries out the onboarding.</param>
    public sealed record StartOnboarding(
        string Tenant, IReadOnlyList<string> Regions, string? Plan, IReadOnlyList<QuotaChange> Quotas, IReadOnlyList<OnboardingTopic> Topics, string Coordinator)
        : FederationCommand
    {
        /// <inheritdoc cref="CreateTenant.Clusters"/>
        public IReadOnlyList<string> Clusters { get; init; } = [];

        /// <summary>ACLs that the tenant has from the beginning.</summary>
        public IReadOnlyList<Acl> Acls { get; init; } = [];

        /// <summary>
        /// Identifies the message that asks for the tenant; null for a request that waits for a credential. With it, the command only creates a tenant: it changes nothing if
        /// this message has created the tenant already, and is refused if the tenant exists otherwise.
        /// </summary>
        public Guid? Request { get; init; }
    }

    /// <summary>A test record was produced and consumed through the gateway of a region as this tenant.</summary>
    public sealed record NoteVerified(string Tenant, string Region) : FederationCommand;

    /// <summary>
    /// Revokes a credential whose password no operator has received. Refused if the onboarding is complete or another region carries it out by now. A rotated credential
    /// stays, because an operator has its password.
    /// </summary>
    /// <param name="Coordinator">The region that asks.</param>
    public sealed record WithdrawCredential(string Tenant, string Name, string Coordinator) : FederationCommand;

    /// <summary>Marks the onboarding as complete. Refused if steps are left.</summary>
    public sealed record CompleteOnboarding(string Tenant) : FederationCommand;
}
