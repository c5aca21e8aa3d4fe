using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>The attempt to give one topic another home. That of a commit log is for all members of its bundle.</summary>
/// <param name="topic">The topic before the attempt.</param>
/// <param name="to">The name of the new home; empty if there is none.</param>
public sealed class TopicOutcome(FederatedTopic topic, string to)
{
    /// <summary>How long a region may take to say whether its cluster can have mirrors, or has a topic.</summary>
    internal static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(2);

    public FederatedTopic Topic => topic;

    public string To { get; internal set; } = to;

    /// <summary>Why the home does not move; null if it does.</summary>
    public string? Refusal { get; internal set; }

    /// <summary>The topics that need an attempt of their own: all but the members of the bundles whose commit logs are among them.</summary>
    internal static List<FederatedTopic> Leading(FederationImage image, IReadOnlyList<FederatedTopic> topics)
    {
        var logs = topics.Where(static topic => topic.IsCommitLog).Select(static topic => topic.ClusterName).ToHashSet(StringComparer.Ordinal);
        return [.. topics.Where(topic => topic.IsCommitLog || image.BundleOf(topic) is not { } bundle || !logs.Contains(bundle.LogClusterName))];
    }

    /// <summary>This outcome, and the same one for each further member if it is that of a bundle.</summary>
    /// <param name="before">The ledger before the attempt.</param>
    internal IEnumerable<TopicOutcome> WithMembers(FederationImage before) =>
        before.LedBy(topic).Skip(1).Select(member => new TopicOutcome(member, To) { Refusal = Refusal }).Prepend(this);

    /// <summary>Executes a command about the topic, and remembers whether the ledger refuses it.</summary>
    internal IEnumerable<RegionCall> Decide(FederationCommand command)
    {
        var execute = new Execute(command);
        yield return execute;
        Refusal = execute.Result.Error == FederationError.None ? null : execute.Result.Message;
    }

    /// <summary>
    /// Finds out whether the new home has a mirror of the topic; the result is null if it does not answer in time. The ledger knows only that the region should have one.
    /// </summary>
    /// <param name="present">The topic now.</param>
    internal IEnumerable<RegionCall> FindMirror(FederatedTopic present, MirrorReports reports, Action<bool?> result)
    {
        // A topic that its home has not created yet has no mirrors: the new home creates it. Regions that should have none are refused by the ledger.
        var region = new RegionId(To);
        if (present.HomeId is null || !present.Mirrors.Contains(region) || reports.Of(present, region).Any(static mirror => mirror.CopyLogEnd >= 0))
        {
            result(true);
            yield break;
        }

        var ask = new HasTopic(present, region) { Limit = AnswerLimit, MayFail = true };
        yield return ask;
        result(ask.Failure is null ? ask.Result : null);
    }

    /// <summary>The command that gives up the topic's home, with all that is known about its records.</summary>
    /// <param name="present">The topic now.</param>
    internal FederationCommand.FailOverTopic Failover(FederationImage image, FederatedTopic present, MirrorReports reports)
    {
        FailoverEvidence EvidenceOf(FederatedTopic member) => reports.EvidenceOf(member, new(To)) with { Gateways = reports.Gateways.Of(member) };

        return new(present.Tenant.Name, present.Name, present.Home.Name, To, EvidenceOf(present))
        {
            SeenTopicId = present.HomeId,
            SeenLastMove = present.LastMove?.FencingEpoch ?? 0,
            MembersAtRisk = present.IsCommitLog ? image.LedBy(present).Skip(1).ToDictionary(static member => member.Name, EvidenceOf) : null,
        };
    }
}
