using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for forks: records that only one region has, because a failover lost them. An operator can have them appended to the topic, or delete them. The records of
/// a reconciled fork can still be deleted from the fork's own topic. A part of <see cref="MoveRules"/>. Pure.
/// </summary>
public static class ForkRules
{
    /// <summary>The forks that a region has to reconcile, because it is the topic's home, or to delete, because it keeps them.</summary>
    public static IReadOnlyList<(FederatedTopic Topic, TopicFork Fork)> Due(FederationImage image, RegionId region) =>
    [
        .. image.Topics.Values.SelectMany(topic => topic.Forks.Where(fork => fork.State switch
        {
            ForkState.Reconciling => topic.Home == region && topic.Move is null,
            ForkState.Discarding => fork.Region == region,
            _ => false,
        }).Select(fork => (topic, fork))),
    ];

    /// <summary>A topic's fork, by its <see cref="KeyOf"/>; null if there is none.</summary>
    public static TopicFork? Find(FederatedTopic topic, string name) =>
        topic.Forks.FirstOrDefault(fork => fork.Ranges.Count > 0 && (fork.Topic == name || $"{fork.Topic}@{fork.Region}" == name));

    /// <summary>
    /// The name by which operators refer to a fork: that of the fork's own topic. Older versions gave the same name to forks in several regions. All but the first of them are
    /// NAME@REGION.
    /// </summary>
    public static string KeyOf(FederatedTopic topic, TopicFork fork) =>
        Find(topic, fork.Topic) is { } first && first.Region != fork.Region ? $"{fork.Topic}@{fork.Region}" : fork.Topic;

    internal static Decision<FederationRecord, FederationReply> Decide(FederatedTopic topic, FederationCommand.OfMove command) => command switch
    {
        FederationCommand.SettleFork settle => Settle(topic, settle),
        FederationCommand.NoteReconciled note
            => Find(topic, note.Fork) is { State: ForkState.Reconciling } fork && fork.Reconciled.All(range => range.Partition != note.Range.Partition)
            ? Decided(topic, new FederationRecord.ForkReconciled(topic.Tenant.Name, topic.Name, note.Fork, note.Range)) : Unchanged(topic),
        FederationCommand.NoteDiscarded note => Find(topic, note.Fork) is { State: ForkState.Discarding }
            ? Decided(topic, new FederationRecord.ForkSettled(topic.Tenant.Name, topic.Name, note.Fork, ForkState.Discarded)) : Unchanged(topic),
        _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not about a fork"),
    };

    internal static FederatedTopic Apply(FederatedTopic topic, FederationRecord.OfMove record) => record switch
    {
        FederationRecord.ForkSettled settled => With(topic, settled.Fork, fork => fork with { State = settled.State }),
        FederationRecord.ForkReconciled reconciled => With(topic, reconciled.Fork, fork => fork with
        {
            Reconciled = [.. fork.Reconciled, reconciled.Range],
            State = fork.Reconciled.Count + 1 < fork.Ranges.Count ? fork.State : ForkState.Reconciled,
        }),
        _ => topic,
    };

    private static Decision<FederationRecord, FederationReply> Settle(FederatedTopic topic, FederationCommand.SettleFork settle)
    {
        if (Find(topic, settle.Fork) is not { } fork)
        {
            return Refuse(FederationError.NotFound, $"topic {topic.Name} has no fork {settle.Fork}");
        }

        if (topic.Cuts.Any(cut => cut.Region == fork.Region && cut.FencingEpoch == fork.FencingEpoch))
        {
            return Refuse(FederationError.Conflict, $"{fork.Region} is still moving records to {fork.Topic}; try again later");
        }

        var (tenant, name) = (topic.Tenant.Name, topic.Name);
        return (fork.State, settle.Discard) switch
        {
            (ForkState.Kept, false) => Decided(topic, new FederationRecord.ForkSettled(tenant, name, settle.Fork, ForkState.Reconciling)),

            // If the region has lost the fork with its disk, the reconciliation never ends.
            (ForkState.Kept or ForkState.Reconciling or ForkState.Reconciled, true) => Decided(topic, new FederationRecord.ForkSettled(tenant, name, settle.Fork, ForkState.Discarding)),
            (ForkState.Discarding or ForkState.Discarded, false) => Refuse(FederationError.Conflict, $"the records of {fork.Topic} are deleted"),
            _ => Unchanged(topic),
        };
    }

    private static FederatedTopic With(FederatedTopic topic, string name, Func<TopicFork, TopicFork> change) =>
        Find(topic, name) is { } fork ? topic with { Forks = topic.Forks.Replace(fork, change(fork)) } : topic;
}
