using Federation.Clusters;
using Federation.Control.Groups;
using Federation.Core.Consumers;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Control.TenantMoves;

/// <summary>Carries out the calls that read and change the groups of one cluster. Thread-safe.</summary>
/// <param name="client">Owned by the caller.</param>
internal sealed class GroupCalls(ClusterClient client)
{
    public static bool Serves(RegionCall call) => call is ReadGroups or ReadNamedGroups or RemoveMembers or SetOffsets or DeleteGroup;

    /// <summary>Returns the result of a call. Throws <see cref="IOException"/> if it fails.</summary>
    public Task<object?> CarryOutAsync(RegionCall call, CancellationToken cancel) => call switch
    {
        ReadGroups read => ReadAsync(name => QualifiedName.IsOf(name, read.Tenant), cancel),
        ReadNamedGroups read => ReadAsync(read.IsWanted, cancel),
        RemoveMembers(var left) => ChangeAsync(left.Name, group => RemoveMembersAsync(group, left, cancel), cancel),
        SetOffsets set => ChangeAsync(set.Group, group => group.SetOffsetsAsync(set.IsShare, OffsetsOf(set), cancel), cancel),
        DeleteGroup delete => ChangeAsync(delete.Group.Name, group => DeleteAsync(group, delete.Group, cancel), cancel),
        _ => throw new ArgumentException($"{call.GetType().Name} is not about groups", nameof(call)),
    };

    private static IEnumerable<PartitionOffset> OffsetsOf(SetOffsets set) =>
        set.Offsets.Select(static at => new PartitionOffset(at.Key, at.Value.Offset) { Metadata = at.Value.Metadata });

    private static async Task<ErrorCode> DeleteAsync(GroupCoordinatorCalls calls, GroupSample group, CancellationToken cancel)
    {
        await calls.RemoveAsync(group.Members, cancel).ConfigureAwait(false);
        var error = await calls.DeleteAsync(cancel).ConfigureAwait(false);
        return error == ErrorCode.GroupIdNotFound ? ErrorCode.None : error;
    }

    private static async Task<ErrorCode> RemoveMembersAsync(GroupCoordinatorCalls calls, GroupSample group, CancellationToken cancel)
    {
        await calls.RemoveAsync(group.Members, cancel).ConfigureAwait(false);
        return ErrorCode.None;
    }

    private async Task<object?> ReadAsync(Func<string, bool> isWanted, CancellationToken cancel)
    {
        var layout = await client.CompleteLayoutAsync(["__consumer_offsets"], cancel).ConfigureAwait(false);
        var (groups, unreadable) = await ClusterGroups.ReadAsync(client, layout.Brokers, isWanted, cancel).ConfigureAwait(false);
        return unreadable.FirstOrDefault(static group => group.Value != ErrorCode.GroupIdNotFound) is { Key: not null } first
            ? throw new IOException($"group {first.Key} cannot be read: {first.Value}") : groups;
    }

    private async Task<object?> ChangeAsync(string group, Func<GroupCoordinatorCalls, Task<ErrorCode>> change, CancellationToken cancel)
    {
        async Task<ErrorCode> AttemptAsync() =>
            await client.FindCoordinatorsAsync([group], cancel).ConfigureAwait(false) is [var found] && found.Broker is { } broker
                ? await change(new(client, broker, group)).ConfigureAwait(false) : ErrorCode.CoordinatorNotAvailable;

        await client.RepeatAsync($"group {group} cannot be changed", AttemptAsync, cancel).ConfigureAwait(false);
        return null;
    }
}
