namespace Federation.Cli.Records.Input;

/// <summary>Finds names as people vary them: `Order ID` is order_id or orderId. Pure.</summary>
internal static class FieldNames
{
    /// <summary>The equal name, or else the only one that differs just in letter case, spaces, - and _; null if there is none.</summary>
    public static string? Find(string name, string[] known)
    {
        if (known.Contains(name))
        {
            return name;
        }

        var letters = LettersOf(name);
        return Array.FindAll(known, other => LettersOf(other) == letters) is [var only] ? only : null;
    }

    private static string LettersOf(string name) => string.Concat(name.Split([' ', '-', '_'])).ToUpperInvariant();
}
