using System.Runtime.InteropServices;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using EpochEnd = Protocol.Wire.Messages.OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult.EpochEndOffset;
using Fetched = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse;

namespace Federation.Core.Terms;

/// <summary>
/// Translates the leader epochs in a client's requests and in their answers, while these have the cluster's names and ids. Leaders also get
/// the tenant's shift (see <see cref="EpochShifts"/>); records do not. Pure.
/// </summary>
internal readonly struct EpochTranslation(Arrival arrival, TenantEpochs topics)
{
    private bool IsNeeded => arrival.EpochShift > 0 || !topics.IsEmpty;

    /// <summary>
    /// The epochs of consumers' last records stay in Fetch and OffsetForLeaderEpoch, because their answers depend on them.
    /// </summary>
    public void ToCluster(IWireMessage request)
    {
        if (IsNeeded)
        {
            Lower(request);
        }
    }

    /// <summary>Call it once for each answer.</summary>
    public void ToTenant(IWireMessage answer)
    {
        if (IsNeeded)
        {
            Raise(answer);
        }
    }

    /// <summary>The epoch whose end the cluster is asked for, when a consumer asks for that of its last record.</summary>
    public int ToQuestion(string topic, int epoch)
    {
        var replica = topics.Find(topic, Guid.Empty);
        var known = ToRecord(replica, epoch);
        return known < 0 && epoch >= 0 && replica is not null ? replica.LedgerLabel : known;
    }

    /// <summary>Completes the cluster's successful answer about <see cref="ToQuestion"/>.</summary>
    /// <param name="epoch">What the consumer has asked about.</param>
    /// <param name="mayBeAhead">The consumer may have read on in another region, so the end of this log says nothing.</param>
    public void Complete(string topic, EpochEnd answer, int epoch, bool mayBeAhead)
    {
        var replica = topics.Find(topic, Guid.Empty);

        // Before the upgrade has ended, an epoch does not show which cluster it is from.
        var hasChangedCluster = arrival.EpochShift > 0;
        var counts = ToRecord(replica, epoch) >= 0 && !mayBeAhead && !(hasChangedCluster && replica?.Source == EpochSource.Unconverted);
        (int Epoch, long Offset) found = counts ? (answer.LeaderEpoch, answer.EndOffset) : (-1, -1);
        if (replica?.IsUndecided(epoch, isKnown: found.Offset >= 0) == true)
        {
            answer.ErrorCode = (short)ErrorCode.OffsetNotAvailable;
            return;
        }

        var end = replica?.EndOf(answer.Partition, epoch, found) ?? (found.Offset >= 0 ? found : (epoch, Term.NotTruncated));

        // Only a consumer from another cluster has a good reason to know an epoch that this one has never had.
        var isUnknown = counts && end.Offset == Term.NotTruncated && !hasChangedCluster;
        if (epoch >= 0 && !isUnknown)
        {
            (answer.LeaderEpoch, answer.EndOffset) = end;
        }
    }

    /// <summary>
    /// Translates the epochs with which a fetch asks the broker to check its positions. Returns the partitions whose position is beyond the
    /// end of its term, as a broker would answer them; null if there are none.
    /// </summary>
    public List<Fetched>? TakeLastEpochs(FetchRequest request)
    {
        List<Fetched>? diverged = null;
        foreach (var topic in request.Topics)
        {
            foreach (var asked in topic.Partitions)
            {
                if (asked.LastFetchedEpoch is var epoch and >= 0)
                {
                    var replica = topics.FindFor(topic.Topic, topic.TopicId, epoch);
                    asked.LastFetchedEpoch = ToRecord(replica, epoch);
                    var end = replica?.EndOf(asked.Partition, epoch, (-1, -1)).Offset ?? Term.NotTruncated;
                    if (end < asked.FetchOffset && (replica!.Labels || HomeEpochs.IsLabel(epoch)))
                    {
                        (diverged ??= []).Add(Diverged(topic, asked, epoch, end));
                    }
                }
            }
        }

        return diverged;
    }

    /// <summary>Whether a transaction commits offsets of records that the topic has lost.</summary>
    public bool HasLostInput(TxnOffsetCommitRequest commit, Func<string, string> clusterName)
    {
        var all = topics;
        return commit.Topics.Exists(topic => topic.Partitions.Exists(one =>
            one.CommittedOffset > all.FindFor(clusterName(topic.Name), Guid.Empty, one.CommittedLeaderEpoch)
                ?.HighestCommit(one.PartitionIndex, one.CommittedLeaderEpoch)));
    }

    private static Fetched Diverged(FetchRequest.FetchTopic topic, FetchRequest.FetchTopic.FetchPartition asked, int epoch, long end)
    {
        var answer = new Fetched.PartitionData
        {
            PartitionIndex = asked.Partition, HighWatermark = asked.FetchOffset, Records = WireRecords.Empty,
            DivergingEpoch = new() { Epoch = epoch, EndOffset = end },
        };
        return new() { Topic = topic.Topic, TopicId = topic.TopicId, Partitions = [answer] };
    }

    /// <summary>Checksums do not cover the epochs of batches.</summary>
    private static WireRecords Label(WireRecords records, ReplicaEpochs replica)
    {
        records = records.External is null ? records : new(records.Load());
        var batches = MemoryMarshal.AsMemory(records.Memory).Span;
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            // Older formats have their checksum in that place.
            if (walk.Header.Magic == RecordBatchHeader.CurrentMagic)
            {
                var epoch = replica.OfRecord(Math.Max(0, walk.Header.PartitionLeaderEpoch));
                RecordBatch.PatchOffsets(batches[walk.PositionBytes..], walk.Header.BaseOffset, epoch);
            }
        }

        return records;
    }

    /// <summary>Only after this error do all clients ask for the leader's epoch. See <see cref="ReplicaEpochs.Refused"/>.</summary>
    private static short AsFenced(ReplicaEpochs? replica, short error) =>
        replica?.Labels == true && error == (short)ErrorCode.UnknownLeaderEpoch ? (short)ErrorCode.FencedLeaderEpoch : error;

    /// <summary>The cluster's epoch for that of a consumer's last record; -1 if the cluster cannot know where it ends.</summary>
    private int ToRecord(ReplicaEpochs? replica, int epoch) => replica?.ToRecord(epoch) ?? (arrival.IsOnKafka ? -1 : epoch);

    /// <summary>An epoch from before a shift becomes the cluster's first. So the broker fences the client if it has had another.</summary>
    private int ToLeader(ReplicaEpochs? replica, int known) => known is < 0 or int.MaxValue ? -1
        : replica?.ToLeader(known - arrival.EpochShift) ?? Math.Max(0, known - arrival.EpochShift);

    private int OfLeader(ReplicaEpochs? replica, int epoch) =>
        epoch < 0 ? epoch : (int)Math.Min(int.MaxValue, (long)(replica?.OfLeader(epoch) ?? epoch) + arrival.EpochShift);

    private (long Offset, int Epoch) ToCommit(string name, Guid id, int partition, long offset, int epoch) =>
        topics.FindFor(name, id, epoch) is not { } replica ? (offset, ToRecord(null, epoch))
        : (Math.Min(offset, replica.HighestCommit(partition, epoch)), replica.Keeps(epoch) ? epoch : -1);

    private void Lower(IWireMessage request)
    {
        var (self, all) = (this, topics);
        switch (request)
        {
            case FetchRequest fetch:
                foreach (var topic in fetch.Topics)
                {
                    var replica = all.FindRebuilt(topic.Topic, topic.TopicId);
                    topic.Partitions.ForEach(one => one.CurrentLeaderEpoch = self.ToLeader(replica, one.CurrentLeaderEpoch));
                }

                break;
            case ListOffsetsRequest list:
                list.Topics.ForEach(topic => topic.Partitions.ForEach(one =>
                    one.CurrentLeaderEpoch = self.ToLeader(all.FindRebuilt(topic.Name, Guid.Empty), one.CurrentLeaderEpoch)));
                break;
            case OffsetForLeaderEpochRequest ends:
                ends.Topics.ForEach(topic => topic.Partitions.ForEach(one =>
                    one.CurrentLeaderEpoch = self.ToLeader(all.FindRebuilt(topic.Topic, Guid.Empty), one.CurrentLeaderEpoch)));
                break;
            case OffsetCommitRequest commit:
                commit.Topics.ForEach(topic => topic.Partitions.ForEach(one => (one.CommittedOffset, one.CommittedLeaderEpoch) =
                    self.ToCommit(topic.Name, topic.TopicId, one.PartitionIndex, one.CommittedOffset, one.CommittedLeaderEpoch)));
                break;
            case TxnOffsetCommitRequest commit:
                commit.Topics.ForEach(topic => topic.Partitions.ForEach(one => (one.CommittedOffset, one.CommittedLeaderEpoch) =
                    self.ToCommit(topic.Name, Guid.Empty, one.PartitionIndex, one.CommittedOffset, one.CommittedLeaderEpoch)));
                break;
        }
    }

    private void Raise(IWireMessage answer)
    {
        var (self, all) = (this, topics);
        int OfLeader(string? name, Guid id, int epoch) => epoch < 0 ? epoch : self.OfLeader(all.FindRebuilt(name, id), epoch);

        switch (answer)
        {
            case ProduceResponse produce:
                produce.Responses.ForEach(topic => topic.PartitionResponses.ForEach(one =>
                    one.CurrentLeader.LeaderEpoch = OfLeader(topic.Name, topic.TopicId, one.CurrentLeader.LeaderEpoch)));
                break;
            case FetchResponse fetch:
                fetch.Responses.ForEach(Raise);
                break;
            case MetadataResponse metadata:
                metadata.Topics.ForEach(topic =>
                    topic.Partitions.ForEach(one => one.LeaderEpoch = OfLeader(topic.Name, Guid.Empty, one.LeaderEpoch)));
                break;
            case DescribeTopicPartitionsResponse described:
                described.Topics.ForEach(topic =>
                    topic.Partitions.ForEach(one => one.LeaderEpoch = OfLeader(topic.Name, Guid.Empty, one.LeaderEpoch)));
                break;
            case ListOffsetsResponse list:
                foreach (var topic in list.Topics)
                {
                    var replica = all.FindRebuilt(topic.Name, Guid.Empty);
                    topic.Partitions.ForEach(one => (one.ErrorCode, one.LeaderEpoch) =
                        (AsFenced(replica, one.ErrorCode), replica?.OfRecord(one.LeaderEpoch) ?? one.LeaderEpoch));
                }

                break;
            case OffsetForLeaderEpochResponse ends:
                ends.Topics.ForEach(topic =>
                    topic.Partitions.ForEach(one => one.ErrorCode = AsFenced(all.FindRebuilt(topic.Topic, Guid.Empty), one.ErrorCode)));
                break;

            // These epochs are the cluster's own, or those of a bundle's home.
            case OffsetFetchResponse stored:
                stored.Topics.Where(topic => all.FindRebuilt(topic.Name, Guid.Empty) is not null)
                    .SelectMany(static topic => topic.Partitions).ToList().ForEach(static one => one.CommittedLeaderEpoch = -1);
                stored.Groups.SelectMany(static group => group.Topics)
                    .Where(topic => all.FindRebuilt(topic.Name, topic.TopicId) is not null)
                    .SelectMany(static topic => topic.Partitions).ToList().ForEach(static one => one.CommittedLeaderEpoch = -1);
                break;
        }
    }

    private void Raise(Fetched topic)
    {
        var replica = topics.FindRebuilt(topic.Topic, topic.TopicId);
        foreach (var one in topic.Partitions)
        {
            one.CurrentLeader.LeaderEpoch = OfLeader(replica, one.CurrentLeader.LeaderEpoch);
            if (replica is { Labels: true })
            {
                (one.ErrorCode, one.Records) = (AsFenced(replica, one.ErrorCode), Label(one.Records, replica));
                one.DivergingEpoch.Epoch = replica.OfRecord(one.DivergingEpoch.Epoch);
            }
        }
    }
}
