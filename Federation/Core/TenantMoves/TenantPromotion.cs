using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantMovePhase;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The last step of a <see cref="TenantUnit"/>: the target accepts writes, and gateways send them there. It may run long after the
/// comparison, in another process. So it checks that neither cluster has got records since.
/// </summary>
internal sealed class TenantPromotion(MoveRun run, TopicCopies topics)
{
    private const int TopicsAtOnce = 16;

    // If this fails, all records have to be copied again. So it gets more time than the steps before it.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private IEnumerable<MovedTopic> Homes => run.Move.Topics.Values.Where(static topic => !topic.IsMirror);

    public IEnumerable<RegionCall> Run()
    {
        if (!run.IsSwitching)
        {
            run.IsSwitching = true;
            run.Limit(Timeout + TimeSpan.FromMilliseconds(run.Options.MaxPauseMs), Cancelling, Switching);
        }

        run.Awaited = $"{run.To} does not accept writes, or {run.From} does not answer";
        yield return new All(run.IsToKafka ? [] : Homes.Select(Promote), TopicsAtOnce);
        var (source, target) = (run.Source(), run.Target());
        yield return All.Calls([source.Read(), target.Read()]);
        source.RequireLeaders();
        target.RequireLeaders();
        var conflict = MoveConflicts.WhyNoSwitch(run.Machine.Image, run.Machine.Region, run.Tenant, run.Move);
        if ((conflict ?? WhyChanged(source, target)) is { } why)
        {
            yield return run.GoTo(Cancelling, reason: why);
            yield return new Log($"the move of tenant {run.Tenant} is cancelled: {why}", IsWarning: true);
            yield break;
        }

        yield return run.GoTo(Rejoining, run.Members is { Count: 0 } ? default : TimeSpan.FromMilliseconds(run.Options.CommitWaitMs));
        yield return new Log($"tenant {run.Tenant} is on cluster {run.To}");
    }

    private string? WhyChanged(ClusterTopics source, ClusterTopics target)
    {
        bool IsNoted(SampledTopic topic) => run.Move.Topics.GetValueOrDefault(topic.Name) is { } entry && entry.SourceId == topic.Id
            && (entry.IsMirror || entry.EndSum == topic.EndSum);
        bool IsCopied(MovedTopic entry) =>
            target.Topics.GetValueOrDefault(entry.Name) is { } copy && topics.IsKnown(copy) && copy.EndSum == entry.EndSum;

        if (run.Bug != MoveBug.DirectWritesIgnored && source.Topics.Values.FirstOrDefault(topic => !IsNoted(topic)) is { } written)
        {
            return $"a client has changed {written.Name} on {run.From} directly during the switch";
        }

        return run.Bug != MoveBug.CopyNotAwaited && Homes.FirstOrDefault(entry => !IsCopied(entry)) is { } changed
            ? $"{changed.Name} has changed on {run.To} during the switch" : null;
    }

    private IEnumerable<RegionCall> Promote(MovedTopic topic)
    {
        var known = run.Machine.Image.Topics.GetValueOrDefault(topic.Name);
        var isFederated = (known?.HomeId, known?.FencingEpoch) == (topic.Id, topic.FencingEpoch);
        var task = isFederated ? HomeTask.OfHome(known!) : new(null, topic.FencingEpoch, HomeStep.Promoted, []);
        var alter = new AlterHome(topic.Id, task, []) { Cluster = run.To };
        yield return alter;
        if (alter.Result is (not (ErrorCode.None or ErrorCode.UnknownTopicId) and var error, var message, _, _))
        {
            yield return new Fail(run.Awaited = $"{run.To} does not accept writes to {topic.Name}: {message ?? $"{error}"}");
        }
    }
}
