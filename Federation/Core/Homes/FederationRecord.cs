using System.Text.Json.Serialization;

namespace Federation.Core.Homes;

/// <summary>What happened to the federation: the entries of the control log. A closed hierarchy; entries are never changed, new ones are added.</summary>
public abstract partial record FederationRecord
{
    private FederationRecord()
    {
    }

    /// <summary>The command that this record completes; null if the command has no id or more records follow.</summary>
    public CompletedCommand? Completes { get; init; }

    /// <summary>The generation that begins with this record; null for none. See <see cref="Recovery.LedgerHistory"/>.</summary>
    public Guid? Begins { get; init; }

    /// <summary>Whether a process of release d0d43aa would refuse or misread this record. It only decides the feature level, and is not stored.</summary>
    internal virtual bool NeedsSafeDefaults => false;

    /// <summary>A region has its slot: the high bits of its producer ids.</summary>
    public sealed record RegionJoined(string Region, int Slot) : FederationRecord;

    /// <summary>A cluster lacks records that it has had, and continues in another incarnation.</summary>
    public sealed record ClusterLostData(string Cluster, string Region, int Incarnation) : FederationRecord;

    /// <summary>The ledger has lost generations up to these ends. See <see cref="Recovery.LostChanges"/>.</summary>
    public sealed record LostChangesNoted(
        IReadOnlyList<Recovery.LedgerStamp> Ends,
        IReadOnlyList<Recovery.AccessChange> Changes,
        IReadOnlyList<SignOn.EndedSession> Sessions,
        IReadOnlyDictionary<string, Recovery.RememberedStamps> Stamps) : FederationRecord
    {
        internal override bool NeedsSafeDefaults => true;
    }

    /// <summary>A cluster has a new stamp. With a rollback, the topics with their homes there get loss reports.</summary>
    public sealed record StampNoted(string Cluster, string Region, Recovery.ClusterStamp Stamp, Recovery.Rollback? Rollback)
        : FederationRecord
    {
        /// <inheritdoc cref="Recovery.RememberedStamps.IsOnKafka"/>
        public bool IsOnKafka { get; init; }

        internal override bool NeedsSafeDefaults => true;
    }

    /// <inheritdoc cref="FederationCommand.NoteLocalLosses"/>
    public sealed record LocalLossesNoted(
        string Cluster, string Region, Recovery.Rollback Rollback, IReadOnlyList<string> Topics, bool IsLast) : FederationRecord
    {
        internal override bool NeedsSafeDefaults => true;
    }

    /// <summary>A federated topic exists. It replaces a topic with the same name.</summary>
    public sealed record TopicCreated(
        string Tenant, string Name, int Partitions, string Home, IReadOnlyList<string> Mirrors, long FencingEpoch,
        IReadOnlyDictionary<string, string> Configs) : FederationRecord
    {
        /// <inheritdoc cref="FederatedTopic.ClientsMayDelete"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool ClientsMayDelete { get; init; }
    }

    /// <summary>The home's cluster created a federated topic with this id. Logs of older versions lack this record: it is added when the home next reports the topic.</summary>
    public sealed record HomeMade(string Tenant, string Name, Guid TopicId) : FederationRecord;

    /// <summary>A federated topic got more partitions. <c>Partitions</c> is the new total.</summary>
    public sealed record PartitionsAdded(string Tenant, string Name, int Partitions) : FederationRecord;

    /// <summary>A federated topic was deleted by its tenant, and the regions are removing it from their clusters.</summary>
    public sealed record TopicLeaving(string Tenant, string Name) : FederationRecord
    {
        /// <summary>The regions that keep the topic, because their cluster is released; null for none.</summary>
        public IReadOnlyList<string>? KeptIn { get; init; }
    }

    /// <summary>A deleted topic is removed from all clusters, and its name is free.</summary>
    public sealed record TopicDeleted(string Tenant, string Name) : FederationRecord;
}
