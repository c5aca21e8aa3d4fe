using Federation.Core.Homes;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>The procedure that precedes the truncation of a replica: it copies the records to a fork, which the ledger records.</summary>
internal static class ForkKeeping
{
    /// <summary>Fails unless the records are safe. Repeating it completes an interrupted attempt.</summary>
    public static IEnumerable<RegionCall> Keep(FederatedTopic topic, TopicFork fork)
    {
        if (topic.Bug != PlantedBug.ForkNotCopied)
        {
            var keep = new KeepFork(topic, fork);
            yield return keep;
            if (keep.Result is { } refusal)
            {
                yield return new Fail($"the cluster of {fork.Region} refuses: its own records cannot be kept as {fork.Topic}: {refusal}");
            }
        }

        var kept = new FederationCommand.NoteFork(topic.Tenant.Name, topic.Name, fork.Region, fork.FencingEpoch, fork.Ranges, fork.Topic);
        var note = new Execute(kept.About(topic));
        yield return note;
        if (note.Result.Error != FederationError.None)
        {
            yield return new Fail($"the control ledger refuses the fork {fork.Topic}: {note.Result.Message}");
        }
    }
}
