using System.Text.Json.Serialization;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>What can be asked of the federation's control ledger. A closed hierarchy.</summary>
public abstract partial record FederationCommand
{
    private FederationCommand()
    {
    }

    /// <summary>
    /// Identifies the command when it is sent again; null if it is sent once. The ledger carries out the same id only once. It ignores the ids of
    /// <see cref="OfMove"/>.
    /// </summary>
    public Guid? CommandId { get; init; }

    /// <summary>A region takes part. Its slot number is given once and for ever; asking again changes nothing.</summary>
    public sealed record JoinRegion(RegionId Region) : FederationCommand;

    /// <summary>Makes a federated topic.</summary>
    /// <param name="Configs">Topic settings; the clusters judge them.</param>
    public sealed record CreateTopic(
        string Tenant, string Name, int Partitions, string Home, IReadOnlyList<string> Mirrors, IReadOnlyDictionary<string, string> Configs) : FederationCommand
    {
        /// <summary>Who decides that the home is lost.</summary>
        public FailoverMode Failover { get; init; }

        /// <summary>
        /// The id of a topic with this name that the ledger has, and no cluster: it was deleted after the backup from which the ledger is. The new topic takes its place, and the
        /// clusters remove nothing. Null for none.
        /// </summary>
        public Guid? Replaces { get; init; }

        /// <summary>The home's cluster has the topic already.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool ExistsInHome { get; init; }

        /// <inheritdoc cref="FederatedTopic.ClientsMayDelete"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool ClientsMayDelete { get; init; }
    }

    /// <summary>Gives a topic more partitions, in all regions.</summary>
    /// <param name="Partitions">The new total.</param>
    public sealed record AddPartitions(string Tenant, string Name, int Partitions) : FederationCommand;

    /// <summary>Gives a topic up: from now on it is no topic of the tenant's. The host that obeys the ledger removes it from the clusters.</summary>
    public sealed record DeleteTopic(string Tenant, string Name) : FederationCommand
    {
        /// <summary>The topic is deleted although other tenants read it.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool EndsGrants { get; init; }
    }

    /// <summary>The topic stands in its home, under this id of the home's cluster.</summary>
    public sealed record NoteHome(string Tenant, string Name, Guid TopicId) : FederationCommand
    {
        /// <summary>Also records that the home is on Apache Kafka, so that gateways guard its writes from the same moment on.</summary>
        public bool IsOnKafka { get; init; }

        /// <summary>Also records the topic's settings and its home's defaults, because it can fail over from the same moment on.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public NoteSettings? Settings { get; init; }
    }

    /// <summary>The topic is gone from all clusters; its name is free.</summary>
    public sealed record ForgetTopic(string Tenant, string Name) : FederationCommand;
}
