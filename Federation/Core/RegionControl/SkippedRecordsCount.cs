using Federation.Core.Homes;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// After a failover to this region, and until the lost home returns: the procedure that asks the region's cluster regularly how many records producers have left out, and
/// notes it in the ledger for the loss report.
/// </summary>
public static class SkippedRecordsCount
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // A lost home may never return. With many topics, the questions must not keep the brokers busy.
    private const int PausesPerReading = 20;
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(10);

    /// <summary>Adds the procedure to a machine.</summary>
    public static void Start(RegionMachine machine) => machine.Repeat(() => ReadAll(machine), Interval);

    private static IEnumerable<RegionCall> ReadAll(RegionMachine machine)
    {
        var began = machine.Now;
        foreach (var topic in SkippedRules.Due(machine.Image, machine.Region))
        {
            // If the cluster or the ledger does not answer, the next run asks again.
            yield return All.One(Read(topic)) with { MayFail = true };
        }

        yield return new Pause(TimeSpan.FromTicks(Math.Clamp((machine.Now - began).Ticks * PausesPerReading, Interval.Ticks, LongestPause.Ticks)));
    }

    private static IEnumerable<RegionCall> Read(FederatedTopic topic)
    {
        // The question would make a cluster with an old disk the home. That one has to be repaired first.
        var own = new ReadReplicas(null, [topic.HomeId!.Value]);
        yield return own;
        if (own.Result is [var replica] && (replica.Source is not null || replica.FencingEpoch != topic.FencingEpoch))
        {
            yield break;
        }

        var ask = new AlterHome(topic.HomeId!.Value, HomeTask.OfHome(topic), []);
        yield return ask;
        if (SkippedRules.AreNew(topic.LastMove!, ask.Result.Skipped))
        {
            var note = new FederationCommand.NoteSkipped(topic.Tenant.Name, topic.Name, topic.LastMove!.FencingEpoch, ask.Result.Skipped);
            yield return new Execute(note.About(topic));
        }
    }
}
