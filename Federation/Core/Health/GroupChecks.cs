using Federation.Core.Consumers;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>The findings about consumer groups. Pure.</summary>
public static class GroupChecks
{
    private const int MaxNamedPartitions = 5;

    /// <summary>The finding about a group's crash loops; null if it has none.</summary>
    public static Finding? Of(GroupLag group)
    {
        if (group.CrashLoops is not [var first, ..] loops)
        {
            return null;
        }

        var (tenant, name) = QualifiedName.Parse(group.Name);
        var ranges = string.Join(", ", loops.Take(MaxNamedPartitions)
            .Select(loop => $"{PlaceOf(loop)}:{loop.From}{(loop.To > loop.From ? $"-{loop.To}" : "")}"));
        var evidence = $"group {Shown(group.Name)} is probably in a crash loop. Suspect offsets: {ranges}{(loops.Count > MaxNamedPartitions ? ", …" : "")}. "
            + $"{first.Members} members in a row had {PlaceOf(first)} and ended without committing, within {Math.Ceiling(first.Span.TotalSeconds):0} s; "
            + $"the last one had the client id '{Shown(first.ClientId)}'. "
            + (first.OthersAdvanced
                ? "Other partitions of the group have advanced meanwhile."
                : "No other partition of the group has advanced meanwhile, so a bad release or a failed dependency is as likely as a bad record.")
            + (first.HasCommitted ? "" : " The group has no offset there: consumers that start at the end, or store their offsets elsewhere, look the same when they restart.");
        var arguments = $"{AsArgument(name, "GROUP")} {PlaceOf(first)}:OFFSET{(tenant == TenantId.Development.Name ? "" : $" --tenant {tenant}")}";
        var remedy = $"Find the record in the consumer's log: it is often not the first suspect one. `fed group park {arguments}` stores it as a dead letter, and moves the group past it.";
        return FindingKind.GroupCrashLoop.About(FindingSubject.Group(Shown(group.Name)), evidence, remedy) with { Partitions = loops.Count };

        string PlaceOf(CrashLoop loop) => $"{group.NameOf(loop.Partition.Topic)}:{loop.Partition.Partition}";
    }
}
