using Federation.Core.Onboarding;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A tenant is being set up.</summary>
    /// <param name="Coordinator">The region whose control node carries out the onboarding.</param>
    public sealed record OnboardingStarted(string Tenant, string Coordinator, IReadOnlyList<OnboardingTopic> Topics) : FederationRecord
    {
        /// <summary>See <see cref="FederationCommand.StartOnboarding.Request"/>. Null keeps that of an earlier record.</summary>
        public Guid? Request { get; init; }
    }

    /// <summary>A test record was produced and consumed through the gateway of a region as this tenant.</summary>
    public sealed record RegionVerified(string Tenant, string Region) : FederationRecord;

    /// <summary>The onboarding is complete.</summary>
    public sealed record OnboardingCompleted(string Tenant) : FederationRecord;
}
