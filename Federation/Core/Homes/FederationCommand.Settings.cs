namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>Reports the topic settings on the home's cluster, where operators change them. Ignored if another region is the home by now.</summary>
    public sealed record NoteSettings(string Tenant, string Name, string Home, IReadOnlyDictionary<string, string> Configs)
        : FederationCommand
    {
        /// <summary>See <see cref="FederatedTopic.Defaults"/>; null if they were not read.</summary>
        public IReadOnlyDictionary<string, string>? Defaults { get; init; }

        /// <summary>What the cluster has reported after the settings were read; null if it was not asked, or does not tell.</summary>
        public SettingsVersion? Version { get; init; }
    }

    /// <summary>Changes rpo.max and rpo.regions of a topic whose home is on Apache Kafka, which cannot store them.</summary>
    public sealed record SetRpo(string Tenant, string Name, IReadOnlyDictionary<string, string> Values, IReadOnlyList<string> Deleted)
        : FederationCommand;
}
