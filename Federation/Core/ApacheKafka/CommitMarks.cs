using Federation.Core.Consumers;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.ApacheKafka;

/// <summary>Takes the times of <see cref="ImportedCommits"/> out of commits, for clients that will not use a gateway. Pure.</summary>
internal static class CommitMarks
{
    private const int GroupsAtOnce = 16;

    public static bool Has(SampledOffset offset) => ImportedCommits.Read(offset.Metadata ?? "").CommittedMs is not null;

    public static SampledOffset Without(SampledOffset offset) =>
        Has(offset) ? offset with { Metadata = ImportedCommits.Read(offset.Metadata!).Metadata } : offset;

    /// <summary>The procedure that commits the marked offsets of a whole cluster again. It can be repeated.</summary>
    /// <param name="left">Gets the groups that keep marks. Kafka refuses commits for a group with members.</param>
    public static IEnumerable<RegionCall> RemoveAll(List<string> left)
    {
        var all = new ReadNamedGroups(static name => !name.StartsWith("__federation", StringComparison.Ordinal));
        yield return all;
        var marked = all.Result.Where(static group => group.Offsets.Values.Any(Has)).Select(static group => group.Name);
        foreach (var names in marked.Chunk(GroupsAtOnce))
        {
            // A consumer may have committed since the first reading.
            var again = new ReadNamedGroups(names.ToHashSet().Contains);
            yield return again;
            var commits = again.Result.Select(CommitOf).Where(static commit => commit.Offsets.Count > 0).ToList();
            yield return All.Calls(commits);
            left.AddRange(commits.Where(static commit => commit.Failure is not null).Select(static commit => commit.Group));
        }
    }

    private static SetOffsets CommitOf(GroupSample group)
    {
        var marked = group.Offsets.Where(static at => Has(at.Value)).ToDictionary(static at => at.Key, static at => Without(at.Value));
        return new(group.Name, IsShare: false, marked) { MayFail = true };
    }
}
