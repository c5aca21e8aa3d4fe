using Federation.Core.Health;
using Kernel.Machines;

namespace Federation.Mirror.Groups;

/// <summary>Why a link cannot read or store committed offsets. A problem is a finding while it keeps being reported. Thread-safe.</summary>
internal sealed class OffsetProblems
{
    private const int MaxProblems = 100;
    private static readonly TimeSpan ShownAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ForgottenAfter = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly List<Problem> _problems = [];

    /// <param name="group">Null for all groups.</param>
    public void Report(string? group, string why, Instant now) => Add(new(group, why, Remedy: null, now, now));

    /// <summary>Apache Kafka takes no offsets from outside a group that has members.</summary>
    public void ReportMembers(string group, string cluster, Instant now) => Add(new(
        group,
        $"the group has members on {cluster}, so Apache Kafka refuses the commits of other regions",
        "Run the group in one region at a time. The offsets are stored when it has no members here.",
        now,
        now));

    public List<Finding> Findings(Instant now)
    {
        lock (_gate)
        {
            return _problems.FindAll(problem => problem.Last - problem.First >= ShownAfter && now - problem.Last <= ForgottenAfter)
                .ConvertAll(static problem => FindingKind.OffsetsNotCopied.About(
                    FindingSubject.OwnRegion,
                    $"the committed offsets of {problem.Group ?? "all groups"} are not copied: {problem.Why}",
                    problem.Remedy));
        }
    }

    private void Add(Problem added)
    {
        lock (_gate)
        {
            _problems.RemoveAll(problem => added.Last - problem.Last > ForgottenAfter);
            if (_problems.FindIndex(problem => problem.Group == added.Group) is >= 0 and var known)
            {
                _problems[known] = added with { First = _problems[known].First };
            }
            else if (_problems.Count < MaxProblems)
            {
                _problems.Add(added);
            }
        }
    }

    private sealed record Problem(string? Group, string Why, string? Remedy, Instant First, Instant Last);
}
