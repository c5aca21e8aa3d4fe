using System.Globalization;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Procedures for the leader of the control quorum: when the lease of a region has ended, they give its topics with automatic failover another home. It does not matter if two
/// nodes believe that they lead: the ledger refuses a failover if the region has renewed its lease meanwhile.
/// </summary>
public sealed class LostRegions
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(250);
    private readonly RegionMachine _machine;
    private readonly LeaseWatch _watch = new();
    private volatile IReadOnlyList<string> _problems = [];

    public LostRegions(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, CheckEvery);
    }

    /// <summary>Topics whose home is lost and that have no other home yet, each with the reason. Thread-safe.</summary>
    public IReadOnlyList<string> Problems => _problems;

    /// <summary>The procedure that gives each topic of a region the home with the most complete mirror.</summary>
    /// <param name="outcomes">Gets each topic with its new home, or with the reason why it has none.</param>
    public static IEnumerable<RegionCall> FailOver(RegionMachine machine, EndedLease ended, List<TopicOutcome> outcomes)
    {
        var image = machine.Image;
        var lost = image.Topics.Values.Where(topic => topic.Home == ended.Region && image.PlacementOf(ended.Region, topic.Tenant.Name) == ended.Cluster);
        var leading = TopicOutcome.Leading(image, [.. lost]).FindAll(image.FailsOverByItself);
        var topics = leading.SelectMany(image.LedBy).ToList();
        MirrorReports reports = null!;
        yield return All.One(MirrorReports.Read(image, topics, read => reports = read));
        var readiness = new FailoverReadiness(reports);
        yield return All.One(readiness.Read(image, topics));
        var attempts = leading.ConvertAll(topic => new TopicOutcome(topic, reports.MostComplete(image.LedBy(topic))?.Name ?? ""));
        yield return new All(attempts.Select(attempt => FailOver(image, attempt, ended, reports, readiness)));
        outcomes.AddRange(attempts.SelectMany(attempt => attempt.WithMembers(image)));
    }

    private static IEnumerable<RegionCall> FailOver(
        FederationImage image, TopicOutcome outcome, EndedLease ended, MirrorReports reports, FailoverReadiness readiness)
    {
        var (topic, hasMirror) = (outcome.Topic, (bool?)false);
        if (outcome.To.Length > 0 && reports.IsUsable(topic, new(outcome.To)))
        {
            yield return All.One(outcome.FindMirror(topic, reports, found => hasMirror = found));
        }

        if (hasMirror != true)
        {
            (outcome.To, outcome.Refusal) = ("", "no other region with a replica answers");
            yield break;
        }

        if (image.LedBy(topic).Select(readiness.WhyNot).FirstOrDefault(static why => why is not null) is { } risk)
        {
            (outcome.To, outcome.Refusal) = ("", $"{risk}; `fed failover --region {topic.Home} --accept-loss` moves it all the same");
            yield break;
        }

        var cause = $"{ended.Cluster} had not renewed its lease for {ended.Silent.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture)} s";
        yield return All.One(outcome.Decide(outcome.Failover(image, topic, reports) with { Lease = ended.Lease, Cause = cause }));
        if (outcome.Refusal is null)
        {
            yield return new Log($"{topic.ClusterName}: {outcome.To} becomes the home, because {cause}", IsWarning: true);
        }
    }

    private IEnumerable<RegionCall> Watch()
    {
        var outcomes = new List<TopicOutcome>();
        foreach (var ended in _watch.Ended(_machine.Image, _machine.LeadingEpoch, _machine.Now))
        {
            yield return All.One(FailOver(_machine, ended, outcomes));
        }

        _problems =
        [
            .. outcomes.Where(static outcome => outcome.Refusal is not null)
                .Select(static outcome => $"{outcome.Topic.Name} accepts no writes: the lease of its home {outcome.Topic.Home} has ended, and {outcome.Refusal}"),
        ];
        yield return new Pause(CheckEvery);
    }
}
