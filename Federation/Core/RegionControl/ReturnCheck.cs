using Federation.Core.Homes;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures that tell the ledger when a region returns from a failover with an old disk. They run before the region rejoins a topic, because that ends the loss report otherwise.
/// </summary>
internal sealed class ReturnCheck(RegionMachine machine)
{
    /// <summary>All topics rejoin at about the same time. One question to the cluster serves those that do so within this time.</summary>
    private static readonly TimeSpan ValidFor = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    private Instant? _checkedAt;
    private bool _isChecking;

    /// <summary>Checks a topic, and then the region's other topics: a topic that got no records after a backup does not show the age of its disk, but another one may.</summary>
    /// <param name="ends">For each partition, up to which offset the region has the topic's records.</param>
    public IEnumerable<RegionCall> Run(FederatedTopic topic, IReadOnlyList<long> ends)
    {
        yield return All.One(Check(topic, ends));
        while (_isChecking)
        {
            yield return new Pause(Poll);
        }

        if (!IsAwaited(topic) || machine.Now - _checkedAt < ValidFor)
        {
            yield break;
        }

        var others = All.One(CheckOthers(topic)) with { MayFail = true };
        _isChecking = true;
        yield return others;
        _isChecking = false;
        if (others.Failure is { } failure)
        {
            yield return new Fail(failure.Message);
        }

        _checkedAt = machine.Now;
    }

    private bool IsAwaited(FederatedTopic topic) => topic.HomeId is not null && LossRules.IsAwaited(machine.Image, topic, machine.Region);

    private IEnumerable<RegionCall> CheckOthers(FederatedTopic topic)
    {
        if (machine.Image.Topics.Values.Where(other => other.HomeId != topic.HomeId && IsAwaited(other)).ToList() is not { Count: > 0 } others)
        {
            yield break;
        }

        var read = new ReadReplicas(null, [.. others.Select(static other => other.HomeId!.Value)]);
        yield return read;
        if (read.Result?.ToDictionary(static replica => replica.TopicId) is { } replicas)
        {
            yield return new All(others.Select(other => Check(other, replicas.GetValueOrDefault(other.HomeId!.Value)?.Ends ?? [])), AtOnce: 1);
        }
    }

    private IEnumerable<RegionCall> Check(FederatedTopic topic, IReadOnlyList<long> ends)
    {
        var region = machine.Region;
        var returned = new FederationCommand.NoteReturned(topic.Tenant.Name, topic.Name, topic.HomeId!.Value, topic.CutOf(region)!.FencingEpoch, region, ends);
        if (!LossRules.ShowsLostData(machine.Image, topic, returned))
        {
            yield break;
        }

        var note = new Execute(returned);
        yield return note;
        if (note.Result.Error is not (FederationError.None or FederationError.NotFound))
        {
            yield return new Fail($"the control ledger cannot note that {region} has lost records of topic {topic.Name}: {note.Result.Message}");
        }
    }
}
