namespace Federation.Core.Homes;

/// <summary>The transactional ids whose open transactions a move has aborted, as the ledger keeps them. Pure.</summary>
internal static class AbortedIds
{
    private const int Max = 20;

    public static IReadOnlyList<string> Add(IReadOnlyList<string>? known, IEnumerable<string> ids) =>
        [.. (known ?? []).Union(ids).Take(Max)];

    public static bool AreNew(IReadOnlyList<string>? known, IEnumerable<string> ids) => Add(known, ids).Count > (known?.Count ?? 0);

    public static string? Describe(IReadOnlyList<string>? ids) =>
        ids is null ? null : $"aborted the open transactions of {string.Join(", ", ids)}{(ids.Count == Max ? ", and maybe more" : "")}";
}
