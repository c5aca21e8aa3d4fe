namespace Federation.Core.Homes;

/// <summary>
/// The keys of the last changes of a dictionary in the ledger, so that a reader need not compare all entries. It refers to no values, so old images can be collected. A new
/// one describes a dictionary whose changes are unknown. Only in memory. Immutable.
/// </summary>
internal sealed class ChangeSteps
{
    private const int MinRemembered = 1000;

    private readonly string _key = "";
    private readonly ChangeSteps? _previous;
    private readonly int _count;

    public ChangeSteps()
    {
    }

    private ChangeSteps(string key, ChangeSteps previous) => (_key, _previous, _count) = (key, previous, previous._count + 1);

    /// <summary>Adds a change. The steps begin again when there are as many as entries. So they take little memory, and the comparison of all entries that follows is rare.</summary>
    public ChangeSteps With(string key, int entries) => _count < Math.Max(MinRemembered, entries) ? new(key, this) : new();

    /// <summary>The keys that were changed since earlier steps, sorted; null if these steps do not continue those.</summary>
    public IEnumerable<string>? Since(ChangeSteps earlier)
    {
        var (keys, step) = (new List<string>(), this);
        for (; step._count > earlier._count; step = step._previous!)
        {
            keys.Add(step._key);
        }

        return ReferenceEquals(step, earlier) ? keys.Distinct().Order(StringComparer.Ordinal) : null;
    }
}
