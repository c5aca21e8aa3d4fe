using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Wishes;

/// <summary>The steps that bring a tenant to the state that a file describes. Repeating them is harmless.</summary>
/// <param name="Start">Creates the tenant; null if it exists.</param>
/// <param name="Commands">Commands for the ledger, in this order.</param>
/// <param name="Topics">Topics to create, except those that <paramref name="Start"/> creates.</param>
/// <param name="Credentials">Credentials to create.</param>
/// <param name="NewRegions">Regions that an existing tenant may use from now on, for a test.</param>
internal sealed record PlannedTenant(
    string Name, FederationCommand.StartOnboarding? Start, IReadOnlyList<FederationCommand> Commands, IReadOnlyList<FederationCommand.CreateTopic> Topics,
    IReadOnlyList<string> Credentials, IReadOnlyList<string> NewRegions)
{
    /// <summary>The tenant's position in the request.</summary>
    public int Index { get; init; }

    /// <summary>Whether a new tenant does not keep the credential with which it is tested, because its file says that it has none.</summary>
    public bool HasNoCredentials { get; init; }

    /// <summary>Settings to change on the clusters, when the topics and their mirrors exist.</summary>
    public IReadOnlyList<PlannedSettings> Settings { get; init; } = [];

    public StandbyPlan Standbys { get; init; } = new();

    /// <summary>Bundles to create or change, in this order and before the topics.</summary>
    public IReadOnlyList<PlannedBundle> Bundles { get; init; } = [];

    /// <summary>The principals of credentials that do not sign in with their own name.</summary>
    public IReadOnlyDictionary<string, string>? Principals { get; init; }
}

/// <summary>A new bundle, or the changes of an existing one.</summary>
/// <param name="Create">Null if it exists.</param>
internal sealed record PlannedBundle(string Name, FederationCommand.CreateBundle? Create, AlterBundleBody Changes, FailoverMode? Failover);

/// <summary>Changes of one topic's settings.</summary>
internal sealed record PlannedSettings(string Topic, SettingChanges Changes)
{
    /// <summary>The topic, or one of its regional topics, if the plan creates it; null if it exists.</summary>
    public FederatedTopic? NewTopic { get; init; }

    /// <summary>The regions that have the topic when the settings are changed.</summary>
    public IReadOnlyList<string> Regions { get; init; } = [];
}
