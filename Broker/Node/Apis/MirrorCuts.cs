using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Protocol.Wire;

namespace Broker.Node.Apis;

/// <summary>
/// Removes records from mirrors because their home has other records there. If a partition has several replicas, it first has the followers remove the records;
/// for this, all brokers with a replica must run. Thread-safe.
/// <para>
/// Consumers check their position only when the leader epoch changes (KIP-320). So each removal begins a leader epoch above all that consumers may know, and they wait
/// from before its start until the records are gone. Otherwise they would get OFFSET_OUT_OF_RANGE, or continue after records that they have never read.
/// </para>
/// </summary>
internal sealed class MirrorCuts(MetadataStore metadata, PartitionTable partitions)
{
    private static readonly TimeSpan ConfirmationLimit = TimeSpan.FromSeconds(2);

    /// <summary>Removes all records from an offset on from a partition that this broker leads. Returns the refusal; null if no replica has such records now.</summary>
    public async Task<AppendOutcome?> RemoveAsync(Partition partition, long offset, long fencingEpoch)
    {
        if (partition.LogEndOffset <= offset)
        {
            return partition.CutMirror(offset, fencingEpoch);
        }

        // After an unclean election, each replica keeps a copy of what it removes. If their logs agree, the fork is enough.
        await ReplicaWait.UntilAsync(partitions.Options.Clock, () => !MayBeConfirmed(partition), ConfirmationLimit).ConfigureAwait(false);

        // While the store is down, consumers are not paused, and no leader epoch is used up.
        if (await ReadRemoteStateAsync(partition, offset).ConfigureAwait(false) is { } unread)
        {
            return unread;
        }

        partition.PauseConsumers();
        try
        {
            return partition.HasFollowers
                ? await RemoveFromAllAsync(partition, offset, fencingEpoch).ConfigureAwait(false)
                : await RaiseEpochAsync(partition, partition.LeaderEpoch + 1).ConfigureAwait(false)
                    ?? await ReadRemoteStateAsync(partition, offset).ConfigureAwait(false)
                    ?? partition.CutMirror(offset, fencingEpoch);
        }
        finally
        {
            partition.ResumeConsumers();
        }
    }

    private bool MayBeConfirmed(Partition partition) =>
        partition.Assignment is { IsUnconfirmed: true } assignment && assignment.Replicas.All(metadata.Image.IsActive);

    /// <summary>Waits for what a truncation needs from the object store. That is valid only in the present leader epoch.</summary>
    private async Task<AppendOutcome?> ReadRemoteStateAsync(Partition partition, long offset) =>
        await ReplicaWait.UntilAsync(partitions.Options.Clock, () => partition.History.CanTruncateAt(offset)).ConfigureAwait(false)
            ? null
            : AppendOutcome.Refused(
                ErrorCode.RequestTimedOut, $"The state of {partition.Name} at offset {offset} cannot be read from the object store now.");

    private async Task<AppendOutcome?> RemoveFromAllAsync(Partition partition, long offset, long fencingEpoch)
    {
        // The log's epochs may be above the metadata's, which then rises by one.
        if (await RaiseEpochAsync(partition, partition.LeaderEpoch).ConfigureAwait(false) is { } notRaised)
        {
            return notRaised;
        }

        if (partition.BeginCut(offset, fencingEpoch) is { } refused)
        {
            return refused;
        }

        try
        {
            return await LeadAloneAsync(partition).ConfigureAwait(false) ?? await CutAsync(partition, fencingEpoch).ConfigureAwait(false);
        }
        finally
        {
            partition.EndCut();
        }
    }

    /// <summary>Asks the controller to make this broker the only member of the ISR, so that no replica that still has the records can be elected.</summary>
    private async Task<AppendOutcome?> LeadAloneAsync(Partition partition)
    {
        var image = metadata.Image;
        var nodeId = partitions.Options.NodeId;
        if (partition.Assignment is not { } assignment || image.Brokers.GetValueOrDefault(nodeId) is not { } broker)
        {
            return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
        }

        if (assignment.Replicas.Where(id => !image.IsActive(id)).ToList() is [var stopped, ..])
        {
            return AppendOutcome.Refused(
                ErrorCode.OperationNotAttempted,
                $"{partition.Name} has records that its home does not have. They can be removed when all brokers with a replica run; broker {stopped} does not run.");
        }

        var change = new PartitionChange(
            partition.Topic.Id, partition.Index, assignment.LeaderEpoch, assignment.PartitionEpoch, [new InSyncReplica(nodeId, -1)], IsRecovering: true);
        return await AskControllerAsync(partition, new ClusterCommand.AlterPartitions(nodeId, broker.BrokerEpoch, [change])).ConfigureAwait(false);
    }

    /// <summary>Raises the leader epoch in the metadata, and waits until the partition has it.</summary>
    private async Task<AppendOutcome?> RaiseEpochAsync(Partition partition, int atLeast)
    {
        if (partition.AssignedEpoch >= atLeast)
        {
            return null;
        }

        var nodeId = partitions.Options.NodeId;
        var command = new ClusterCommand.RaiseLeaderEpochs(
            nodeId, metadata.Image.Brokers.GetValueOrDefault(nodeId)?.BrokerEpoch ?? -1, [new(partition.Topic.Id, partition.Index, atLeast)]);
        return await AskControllerAsync(partition, command).ConfigureAwait(false)
            ?? (await ReplicaWait.UntilAsync(partitions.Options.Clock, () => partition.AssignedEpoch >= atLeast).ConfigureAwait(false)
                ? null
                : AppendOutcome.Refused(ErrorCode.RequestTimedOut, $"This broker has not applied leader epoch {atLeast} of {partition.Name} yet."));
    }

    private async Task<AppendOutcome?> AskControllerAsync(Partition partition, ClusterCommand command)
    {
        try
        {
            var reply = (ClusterReply.Partitions)await metadata.ExecuteAsync(command).ConfigureAwait(false);
            var error = reply.Error == ErrorCode.None ? reply.Results[0].Error : reply.Error;
            return error == ErrorCode.None
                ? null
                : AppendOutcome.Refused(error, $"The controller does not let {partition.Name} remove the records that its home does not have: {error}.");
        }
        catch (IOException e)
        {
            return AppendOutcome.Refused(MetadataCommands.ErrorOf(e), e.Message);
        }
    }

    private async Task<AppendOutcome?> CutAsync(Partition partition, long fencingEpoch)
    {
        AppendOutcome? refused = null;
        return await ReplicaWait.UntilAsync(partitions.Options.Clock, () => partition.TryCut(fencingEpoch, out refused)).ConfigureAwait(false)
            ? refused
            : AppendOutcome.Refused(ErrorCode.RequestTimedOut, $"A replica of {partition.Name} has not yet removed the records that the home does not have.");
    }
}
