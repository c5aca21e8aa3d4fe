using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Kernel.Search;

/// <summary>
/// A condition on records, as docs/reference/search.md describes it. There are no scripts, so the work for a record grows only with its
/// size. Immutable.
/// </summary>
/// <param name="meaning">The condition with all its quotes and parentheses.</param>
internal sealed class RecordSearch(string meaning, Func<SearchedRecord, bool> matches)
{
    private bool IsJoined { get; init; }

    private string AsOperand => IsJoined ? $"({meaning})" : meaning;

    /// <param name="why">The position of the mistake, and what is wrong there.</param>
    public static bool TryParse(string text, [NotNullWhen(true)] out RecordSearch? search, [NotNullWhen(false)] out string? why)
    {
        try
        {
            // JSON cannot look for a name with half of a surrogate pair.
            (search, why) = (new SearchParser(Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text.TrimEnd()))).Parse(), null);
            return true;
        }
        catch (FormatException e)
        {
            (search, why) = (null, e.Message);
            return false;
        }
    }

    public static RecordSearch Not(RecordSearch operand) => new($"not {operand.AsOperand}", record => !operand.Matches(record));

    /// <param name="word">`and` or `or`.</param>
    public static RecordSearch Join(string word, List<RecordSearch> operands)
    {
        Func<SearchedRecord, bool> holds = word == "and"
            ? record => operands.TrueForAll(operand => operand.Matches(record))
            : record => operands.Exists(operand => operand.Matches(record));
        return operands is [var only]
            ? only
            : new(string.Join($" {word} ", operands.Select(static operand => operand.AsOperand)), holds) { IsJoined = true };
    }

    public bool Matches(SearchedRecord record) => matches(record);

    /// <summary>Shows the user how the search was understood.</summary>
    public override string ToString() => meaning;
}
