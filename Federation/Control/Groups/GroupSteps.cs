using Federation.Control.DeadLetters;
using Federation.Control.Regions;
using Federation.Core.Consumers;
using Hosting;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.Groups;

/// <summary>Carries out <see cref="GroupCall"/>s on a region's cluster, with Kafka's public requests alone. Thread-safe.</summary>
/// <param name="open">Returns new connections to the cluster.</param>
internal sealed class GroupSteps(Func<ClusterClient> open, ReportedVersions versions, RecordAppender appender, Clock clock)
{
    private const int PageBytes = 4 * 1024 * 1024;

    /// <summary>How long a step waits for a coordinator, for members to leave, or for a mirror to catch up.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>Does not throw when the cluster refuses or does not answer: the answer says so.</summary>
    public async Task<GroupAnswer> RunAsync(GroupCall call, CancellationToken cancel)
    {
        var stored = new List<StoredRecord>();
        var calls = open();
        await using (calls.ConfigureAwait(false))
        {
            try
            {
                var answer = new GroupAnswer { Stored = stored };
                switch (call)
                {
                    case GroupCall.ReadLogs read:
                        return answer with { Logs = await ReadLogsAsync(calls, read, cancel).ConfigureAwait(false) };
                    case GroupCall.ReadRecords read:
                        var logs = await ClusterLogs.OpenAsync(calls, [read.Partition.Topic], cancel).ConfigureAwait(false);
                        return answer with { Page = await logs.ReadAsync(read, PageBytes, cancel).ConfigureAwait(false) };
                    case GroupCall.Append append:
                        await appender.AppendAsync(calls, append.Partition, append.Records, stored, cancel).ConfigureAwait(false);
                        return answer;
                    case GroupCall.StoreDeadLetters store:
                        return answer with { Stored = await appender.StoreOnceAsync(calls, store, cancel).ConfigureAwait(false) };
                    case GroupCall.SetOffsets set:
                        await UntilLogsHaveAsync(calls, set.Offsets, cancel).ConfigureAwait(false);
                        await ChangeAsync(calls, set.Group, group => group.SetOffsetsAsync(set.IsShare, set.Offsets, cancel), cancel).ConfigureAwait(false);
                        return answer;
                    case GroupCall.Advance advance:
                        return answer with { Offset = await AdvanceAsync(calls, advance, cancel).ConfigureAwait(false) };
                    case GroupCall.RemoveMembers remove:
                        await ChangeAsync(calls, remove.Group, group => RemoveMembersAsync(group, cancel), cancel).ConfigureAwait(false);
                        return answer;
                    case GroupCall.Delete delete:
                        await DeleteAsync(calls, delete, cancel).ConfigureAwait(false);
                        return answer;
                    default:
                        throw RefusedException.Invalid($"{call.GetType().Name} is not known here");
                }
            }
            catch (Exception e) when (e is RefusedException || (BrokerFailure.Is(e) && !cancel.IsCancellationRequested))
            {
                return new() { Stored = stored, Refusal = (e as RefusedException ?? RefusedException.Unavailable(e.Message)).Refusal };
            }
        }
    }

    private static async Task<List<PartitionLog>> ReadLogsAsync(ClusterClient calls, GroupCall.ReadLogs read, CancellationToken cancel)
    {
        var logs = await ClusterLogs.OpenAsync(calls, read.Topics, cancel).ConfigureAwait(false);

        // The ends come first. Otherwise a record with the time could be written between the two requests, and the end would be after it.
        var bounds = await logs.BoundsAsync(logs.Partitions, cancel).ConfigureAwait(false);
        var atTime = read.TimeMs is { } time ? await logs.OffsetsAsync(bounds.Keys, time, cancel).ConfigureAwait(false) : null;
        return
        [
            .. logs.Partitions.OrderBy(static partition => partition.Topic, StringComparer.Ordinal).ThenBy(static partition => partition.Partition).Select(partition => new PartitionLog(
                partition, atTime?.ContainsKey(partition) == false ? null : bounds.GetValueOrDefault(partition), atTime?.GetValueOrDefault(partition, -1) ?? -1)),
        ];
    }

    private static async Task<ErrorCode> RemoveMembersAsync(GroupCoordinatorCalls coordinator, CancellationToken cancel)
    {
        var (groups, unreadable) = await coordinator.ReadAsync(cancel).ConfigureAwait(false);
        await coordinator.RemoveAsync([.. groups.SelectMany(static group => group.Members)], cancel).ConfigureAwait(false);
        return unreadable.Values.FirstOrDefault();
    }

    private async Task DeleteAsync(ClusterClient calls, GroupCall.Delete delete, CancellationToken cancel)
    {
        // A process that does not confirm the version is probably down. It has the version before it imports offsets again.
        await versions.AwaitWritersAsync(delete.LedgerVersion, cancel).ConfigureAwait(false);
        await ChangeAsync(
            calls, delete.Group, async group => await group.DeleteAsync(cancel).ConfigureAwait(false) is var error and not ErrorCode.GroupIdNotFound ? error : ErrorCode.None, cancel)
            .ConfigureAwait(false);
    }

    private async Task<long> AdvanceAsync(ClusterClient calls, GroupCall.Advance advance, CancellationToken cancel)
    {
        var (partition, to) = advance.To;
        var start = (await UntilLogsHaveAsync(calls, [advance.To], cancel).ConfigureAwait(false))[partition].Start;

        // If a gateway does not hold the group in time, or members do not use gateways, the attempts below race with them.
        await versions.AwaitAsync(advance.LedgerVersion, cancel).ConfigureAwait(false);
        var reached = to;
        await ChangeAsync(calls, advance.Group, AttemptAsync, cancel, removesMembers: true).ConfigureAwait(false);
        return reached;

        async Task<ErrorCode> AttemptAsync(GroupCoordinatorCalls coordinator)
        {
            // The offset is read again after the members are gone, because they can commit until then.
            for (var isEmptied = false; ; isEmptied = true)
            {
                var (groups, unreadable) = await coordinator.ReadAsync(cancel).ConfigureAwait(false);
                if (groups is not [var group])
                {
                    return unreadable.Values.FirstOrDefault(ErrorCode.GroupIdNotFound);
                }

                var next = Math.Max(start, group.Offsets.GetValueOrDefault(partition).Offset);
                if (next >= to)
                {
                    reached = next;
                    return ErrorCode.None;
                }

                if (next < advance.From)
                {
                    throw RefusedException.Conflict($"the group is at offset {next}, not at {advance.From}, so it would skip other records too");
                }

                if (group.Members.Count == 0 || isEmptied)
                {
                    return await coordinator.SetOffsetsAsync(isShare: false, [advance.To], cancel).ConfigureAwait(false);
                }

                await coordinator.RemoveAsync(group.Members, cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A consumer whose offset is beyond the end of a mirror would start again at its `auto.offset.reset`.</summary>
    private async Task<Dictionary<Kernel.Ids.TopicPartition, LogSample>> UntilLogsHaveAsync(ClusterClient calls, IReadOnlyList<PartitionOffset> offsets, CancellationToken cancel)
    {
        var end = clock.Monotonic + Timeout;
        while (true)
        {
            var logs = await ClusterLogs.OpenAsync(calls, offsets.Select(static at => at.Partition.Topic).Distinct(), cancel).ConfigureAwait(false);
            var bounds = await logs.BoundsAsync(offsets.Select(static at => at.Partition), cancel).ConfigureAwait(false);
            if (offsets.FirstOrDefault(at => !(bounds.GetValueOrDefault(at.Partition)?.End >= at.Offset)) is not var ((topic, partition), offset))
            {
                return bounds;
            }

            if (clock.Monotonic >= end)
            {
                throw RefusedException.Unavailable($"partition {partition} of {QualifiedName.Parse(topic).Name} has no leader, or has not reached offset {offset} yet");
            }

            await Task.Delay(RetryAfter, clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Repeats a change while the group has no coordinator that is ready.</summary>
    /// <param name="removesMembers">Also repeat it while the group has members.</param>
    private async Task ChangeAsync(ClusterClient calls, string group, Func<GroupCoordinatorCalls, Task<ErrorCode>> change, CancellationToken cancel, bool removesMembers = false)
    {
        var end = clock.Monotonic + Timeout;
        while (true)
        {
            var coordinator = await GroupCoordinatorCalls.FindAsync(calls, group, cancel).ConfigureAwait(false);
            var error = coordinator is null ? ErrorCode.CoordinatorNotAvailable : await change(coordinator).ConfigureAwait(false);
            var hasMembers = error is ErrorCode.NonEmptyGroup or ErrorCode.UnknownMemberId or ErrorCode.RebalanceInProgress or ErrorCode.IllegalGeneration or ErrorCode.StaleMemberEpoch;
            var isPassing = error is ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator or ErrorCode.RequestTimedOut;
            if (error == ErrorCode.None)
            {
                return;
            }

            if (clock.Monotonic >= end || !(isPassing || (hasMembers && removesMembers)))
            {
                throw hasMembers ? RefusedException.Conflict("members have joined the group meanwhile")
                    : isPassing ? RefusedException.Unavailable($"the group's coordinator is not ready: {error}")
                    : RefusedException.Conflict($"the group's coordinator refuses the change: {error}");
            }

            await Task.Delay(RetryAfter, clock.Provider, cancel).ConfigureAwait(false);
        }
    }
}
