using System.Text.Json.Serialization;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>The settings of a topic changed in its home.</summary>
    public sealed record SettingsChanged(string Tenant, string Name, IReadOnlyDictionary<string, string> Configs)
        : FederationRecord
    {
        /// <summary>See <see cref="FederatedTopic.Defaults"/>; null if they were not read.</summary>
        public IReadOnlyDictionary<string, string>? Defaults { get; init; }

        /// <summary>See <see cref="FederatedTopic.SettingsVersion"/>; null if it stays.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public SettingsVersion? Version { get; init; }
    }
}
