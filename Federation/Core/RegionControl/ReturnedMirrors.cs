using Federation.Core.Homes;
using Federation.Core.Removal;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// The procedure that deletes the mirror of a deleted topic again, if an old disk has brought it back and a new topic needs its name.
/// Consumers would take its records for those of the new topic. A former home stays, because clients may have written to it since.
/// </summary>
internal static class ReturnedMirrors
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Adds the procedure to a machine.</summary>
    public static void Start(RegionMachine machine) => machine.Repeat(() => Check(machine), Interval);

    private static IEnumerable<RegionCall> Check(RegionMachine machine)
    {
        // A ledger from a backup may not know that an operator has taken the deleted topic over again.
        bool IsReplaced(DeletedTopic deleted) =>
            machine.Image.Topics.GetValueOrDefault(deleted.Name) is { HomeId: { } id, ReservedEpoch: 0 } successor
            && id != deleted.Id && successor.IsIn(machine.Region);

        var replaced = machine.Image.DeletedTopics.Where(IsReplaced).ToLookup(static deleted => deleted.Id);
        var read = new ReadReplicas(null, [.. replaced.Select(static same => same.Key)]) { MayFail = true };
        yield return All.Calls(replaced.Count == 0 ? [] : [read]);
        foreach (var replica in read.Result?.Where(found => found.Source is not null && replaced[found.TopicId].Any(IsReplaced)) ?? [])
        {
            // If the deleted topic is back in the home too, the link would copy it again and again. An operator decides then.
            var deleted = replaced[replica.TopicId].First(IsReplaced);
            var topic = machine.Image.Topics[deleted.Name];
            var inHome = new ReadReplicas(topic.Home, [topic.HomeId!.Value]) { MayFail = true };
            yield return All.Calls(topic.Home == machine.Region ? [] : [inHome]);
            if ((topic.Home != machine.Region && inHome.Result is not [_]) || !IsReplaced(deleted))
            {
                continue;
            }

            var task = new HomeTask(new Kernel.Ids.RegionId(replica.Source!), replica.FencingEpoch, HomeStep.None, []);
            var delete = new AlterHome(replica.TopicId, task with { DeletesMirror = true }, []);
            yield return delete;
            if (delete.Result.Error == ErrorCode.UnknownTopicId)
            {
                yield return new Log($"the deleted topic {deleted.Name} was back on an old disk, and is deleted again", IsWarning: true);
            }
        }

        yield return new Pause(Interval);
    }
}
