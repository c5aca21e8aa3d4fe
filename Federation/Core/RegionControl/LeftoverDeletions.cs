using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Removal;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>Procedures with which a removed region that has joined again deletes the topics that operators have deleted meanwhile. See <see cref="Leftover"/>.</summary>
public sealed class LeftoverDeletions
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private readonly RegionMachine _machine;
    private volatile ImmutableDictionary<string, string> _problems = ImmutableDictionary<string, string>.Empty;

    public LeftoverDeletions(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, RetryAfter);
    }

    /// <summary>Why a topic is not deleted yet, by its name on the cluster. Thread-safe.</summary>
    public IReadOnlyDictionary<string, string> Problems => _problems;

    private IEnumerable<Leftover> Due(FederationImage image) => image.Regions.ContainsKey(_machine.Region.Name) ? image.Leftovers.Where(left => left.Region == _machine.Region) : [];

    private IEnumerable<RegionCall> Watch()
    {
        var due = Due(_machine.Image).ToList();
        _problems = _problems.RemoveRange(_problems.Keys.Except(due.Select(static left => left.Name)));
        foreach (var left in due)
        {
            var attempt = All.One(Delete(left)) with { MayFail = true };
            yield return attempt;
            _problems = attempt.Failure is { } failure ? _problems.SetItem(left.Name, failure.Message) : _problems.Remove(left.Name);
        }

        // The list may have many topics of regions that never return. So look at it only when it or the regions have changed.
        var seen = _machine.Image;
        yield return Due(seen).Any() ? new Pause(RetryAfter)
            : new Pause(null) { Until = image => image.Leftovers != seen.Leftovers || !ReferenceEquals(image.Regions, seen.Regions) };
    }

    private IEnumerable<RegionCall> Delete(Leftover left)
    {
        var delete = new DeleteTopic(left.Id);
        yield return delete;
        if (delete.Result is { } refusal)
        {
            yield return new Fail($"the cluster refuses to delete it: {refusal}");
        }

        yield return new Execute(new FederationCommand.NoteLeftoverDeleted(left.Region, left.Id));
        yield return new Log($"{left.Name} was deleted while {left.Region} was away, and is now deleted there too");
    }
}
