using Protocol.Wire;

namespace Broker.Core.Metadata;

public abstract partial record ClusterCommand
{
    /// <summary>Changes the homes of different topics with one entry. Reply: <see cref="ClusterReply.HomesAltered"/>.</summary>
    public sealed record AlterHomes(IReadOnlyList<AlterHome> Changes) : ClusterCommand;

    /// <summary>
    /// Makes this cluster the home of a federated topic, which accepts producers' writes, or a mirror of it. Refused if the epoch is below the topic's current
    /// one. Reply: <see cref="ClusterReply.HomeAltered"/>.
    /// </summary>
    /// <param name="Region">The home region; null: this cluster's region.</param>
    /// <param name="LogEpochs">The last leader epoch in each partition's log, by partition index; -1 if the caller does not know it.</param>
    public sealed record AlterHome(Guid TopicId, string? Region, long FencingEpoch, IReadOnlyList<int> LogEpochs) : ClusterCommand
    {
        /// <summary>If this cluster is the home: its brokers accept writes only while they have a lease.</summary>
        public bool NeedsLease { get; init; }

        /// <summary>If this cluster is the home: the fencing epoch of the last home, this one or an earlier one, that took over from a lost home; 0 if there was none.</summary>
        public long LastFailover { get; init; }

        /// <summary>Deletes the topic instead, unless this cluster is its home. The reply then has UNKNOWN_TOPIC_ID.</summary>
        public bool DeletesMirror { get; init; }
    }
}
