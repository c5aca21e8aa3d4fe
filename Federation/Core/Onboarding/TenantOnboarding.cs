using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

namespace Federation.Core.Onboarding;

/// <summary>A topic that an onboarding creates.</summary>
public sealed record OnboardingTopic(string Name, int Partitions, string Home, IReadOnlyList<string> Mirrors)
{
    /// <summary>Maximum number of topics in one onboarding.</summary>
    public const int MaxPerOnboarding = 100;
}

/// <summary>
/// The progress of a tenant's onboarding. The ledger holds the wanted state and the finished steps. If the control node that carries it out fails, another one
/// continues. Immutable.
/// </summary>
/// <param name="Coordinator">The region whose control node carries it out; region/node if the region has several.</param>
/// <param name="Topics">The topics to create.</param>
public sealed record TenantOnboarding(string Tenant, string Coordinator, ImmutableArray<OnboardingTopic> Topics)
{
    /// <summary>Regions in which a test record was produced and consumed through the gateway.</summary>
    public ImmutableSortedSet<string> Verified { get; init; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The message that has asked for the tenant; null if none has.</summary>
    public Guid? Request { get; init; }

    /// <summary>Whether all steps are done.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The next step; null if all steps are done, or if the tenant is not active.</summary>
    public OnboardingStep? Next(FederationImage image)
    {
        if (IsComplete || image.Tenants.Find(Tenant) is not { State: TenantState.Active } account)
        {
            return null;
        }

        var missing = Topics.Where(topic => !image.Topics.ContainsKey(QualifiedName.Of(Tenant, topic.Name))).ToImmutableArray();
        var unverified = (account.Regions.IsEmpty ? image.Regions.Keys : account.Regions).Where(region => !Verified.Contains(region)).ToImmutableArray();
        return missing.IsEmpty && unverified.IsEmpty ? new OnboardingStep.Complete() : new OnboardingStep.Build(missing, unverified);
    }
}

/// <summary>One step of an onboarding. Repeating a step is harmless. A closed hierarchy.</summary>
public abstract record OnboardingStep
{
    private OnboardingStep()
    {
    }

    /// <summary>Create topics with their mirrors, and verify regions: sign in as the tenant, produce a test record and consume it. All of it at the same time.</summary>
    public sealed record Build(ImmutableArray<OnboardingTopic> Topics, ImmutableArray<string> Regions) : OnboardingStep;

    /// <summary>Mark the onboarding as complete.</summary>
    public sealed record Complete : OnboardingStep;
}
