using Federation.Control.Groups;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>The parameters that all lists of the control API have. Without them, a list is complete.</summary>
/// <param name="Limit">The most items in the answer.</param>
/// <param name="Offset">How many items to skip.</param>
/// <param name="Search">A part of an item's name, in upper or lower case.</param>
internal sealed record ListQuery(int? Limit, int? Offset, string? Search)
{
    /// <summary>The requested part of a sorted list. Throws <see cref="RefusedException"/> if the parameters are invalid.</summary>
    /// <param name="nameOf">The text to search in: the item's name after that of its tenant and a dot.</param>
    /// <returns>The items, and their place in the list if the request has a limit.</returns>
    public (T[] Items, PageResource? Page) Take<T>(IEnumerable<T> all, Func<T, string> nameOf)
    {
        if (Limit is < 1 or > Limits.MaxPageItems || Offset < 0)
        {
            throw RefusedException.Invalid($"`limit` is 1 to {Limits.MaxPageItems}, and `offset` is not negative");
        }

        var found = (string.IsNullOrEmpty(Search) ? all : all.Where(item => nameOf(item).Contains(Search, StringComparison.OrdinalIgnoreCase))).ToList();
        return ([.. found.Skip(Offset ?? 0).Take(Limit ?? int.MaxValue)], Limit is null ? null : new(Offset ?? 0, found.Count));
    }
}
