using System.Text.Json.Serialization;
using Kernel.Ids;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>The home lacks records that it has had. It stops accepting writes, and copies them back from its mirrors.</summary>
    /// <param name="FencingEpoch">The topic's when this was found. A command about an earlier one is ignored.</param>
    /// <param name="IsHandingOver">Whether a planned move had begun then. A process that does not know of the move yet takes the fenced cluster for an old one.</param>
    /// <param name="Cause">How it was found, for operators.</param>
    public sealed record RestoreHome(string Tenant, string Name, Guid TopicId, long FencingEpoch, bool IsHandingOver, string Cause) : OfMove(Tenant, Name);

    /// <summary>A cluster has a fencing epoch that the ledger may not know, because the ledger is from a backup or an old disk. Ignored if the ledger knows it.</summary>
    /// <param name="Home">The home in that epoch.</param>
    public sealed record NoteNewerEpoch(string Tenant, string Name, Guid TopicId, long FencingEpoch, RegionId Home) : OfMove(Tenant, Name)
    {
        /// <summary>
        /// Whether this holds only until the ledger knows where the new home of a failover starts. A process whose copy of the ledger is behind takes the end of that very
        /// failover for an earlier use of its epoch.
        /// </summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsBeforeStart { get; init; }
    }

    /// <summary>A copy of the ledger has changes that the ledger has lost. Ignored if the ledger knows them.</summary>
    /// <param name="Changes">The last one for each subject.</param>
    public sealed record NoteLostChanges(
        Recovery.LedgerHistory History,
        IReadOnlyList<Recovery.AccessChange> Changes,
        IReadOnlyList<SignOn.EndedSession> Sessions,
        IReadOnlyDictionary<string, Recovery.RememberedStamps> Stamps) : FederationCommand;

    /// <summary>A cluster has a new stamp. Ignored if the ledger remembers other stamps than those that were checked.</summary>
    /// <param name="Rollback">Null if the cluster has them all.</param>
    public sealed record NoteStamp(
        string Cluster, IReadOnlyList<Recovery.ClusterStamp> Checked, Recovery.ClusterStamp Stamp, Recovery.Rollback? Rollback)
        : FederationCommand
    {
        /// <inheritdoc cref="Recovery.RememberedStamps.IsOnKafka"/>
        public bool IsOnKafka { get; init; }

        internal Recovery.StampBug Bug { get; init; }
    }

    /// <summary>Opens loss reports for the topics with these qualified names that are not federated.</summary>
    /// <param name="IsLast">All topics of the cluster were named.</param>
    public sealed record NoteLocalLosses(string Cluster, Recovery.Rollback Rollback, IReadOnlyList<string> Topics, bool IsLast)
        : FederationCommand;

    /// <summary>A mirror has other records than the home. It keeps them as a fork, and then follows the home again.</summary>
    /// <param name="FencingEpoch">The topic's when this was found. A command about an earlier one is ignored.</param>
    /// <param name="Partitions">How many the mirror has.</param>
    /// <param name="Ranges">The mirror's records from the first difference on.</param>
    public sealed record NoteDiverged(string Tenant, string Name, Guid TopicId, long FencingEpoch, RegionId Region, int Partitions, IReadOnlyList<OffsetRange> Ranges)
        : OfMove(Tenant, Name);

    /// <summary>A lost home has returned, and may lack records that it is known to have had. Ignored if it lacks none.</summary>
    /// <param name="FencingEpoch">That of the region's <see cref="ReplicaCut"/>. A command about an earlier one is ignored.</param>
    /// <param name="Ends">For each partition, up to which offset it has the topic's records; -1 if that is not known.</param>
    public sealed record NoteReturned(string Tenant, string Name, Guid TopicId, long FencingEpoch, RegionId Region, IReadOnlyList<long> Ends) : OfMove(Tenant, Name);

    /// <summary>The region that keeps a fork has other parts of it than the ledger says.</summary>
    /// <param name="Ends">The end offset of each partition of the fork's topic; -1 if it is not known. Empty if the cluster lacks the topic.</param>
    public sealed record NoteForkEnds(string Tenant, string Name, string Fork, IReadOnlyList<long> Ends) : OfMove(Tenant, Name);

    /// <summary>An operator accepts that the records in a topic's open loss reports about a region are lost. If the region returns with them, it still keeps them as a fork.</summary>
    public sealed record CloseLoss(string Tenant, string Name, string Region) : OfMove(Tenant, Name)
    {
        /// <summary>Who asks for it; null if that is not known.</summary>
        public string? Operator { get; init; }
    }

    /// <summary>Gives a topic a higher fencing epoch, and changes nothing else. Ignored while its home moves.</summary>
    /// <param name="FencingEpoch">The present one. A command about an earlier one is ignored.</param>
    /// <param name="Cause">For operators.</param>
    public sealed record RaiseEpoch(string Tenant, string Name, long FencingEpoch, string Cause) : OfMove(Tenant, Name);
}
