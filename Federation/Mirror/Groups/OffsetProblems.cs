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
    private readonly List<(string? Group, string Why, Instant First, Instant Last)> _problems = [];

    /// <param name="group">Null for all groups.</param>
    public void Report(string? group, string why, Instant now)
    {
        lock (_gate)
        {
            _problems.RemoveAll(problem => now - problem.Last > ForgottenAfter);
            if (_problems.FindIndex(problem => problem.Group == group) is >= 0 and var known)
            {
                _problems[known] = (group, why, _problems[known].First, now);
            }
            else if (_problems.Count < MaxProblems)
            {
                _problems.Add((group, why, now, now));
            }
        }
    }

    public List<Finding> Findings(Instant now)
    {
        lock (_gate)
        {
            return _problems.FindAll(problem => problem.Last - problem.First >= ShownAfter && now - problem.Last <= ForgottenAfter)
                .ConvertAll(static problem => FindingKind.OffsetsNotCopied.About(
                    FindingSubject.OwnRegion, $"the committed offsets of {problem.Group ?? "all groups"} are not copied: {problem.Why}"));
        }
    }
}
