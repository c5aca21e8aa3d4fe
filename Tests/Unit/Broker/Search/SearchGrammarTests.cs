using System.Text;
using Kernel;
using Kernel.Search;

namespace Tests.Unit.Search;

public sealed class SearchGrammarTests
{
    private static readonly SearchedRecord Order = new(
        PartOf("OR"),
        PartOf("""{"customer":"c-47","cents":10500,"to":{"city":"New York","a.b c":[1,2]},"note":"Tom and \"Jerry\"","dir":"C:\\temp"}"""),
        [("error.text", PartOf("Not Found: run(x) did not call (555) 0123 :) for key=7, 5\" disk \u001b"))]);

    [Theory]
    [InlineData("\"customer\": \"c-47\"", true)]
    [InlineData("\"customer\": \"c-4\"", false)]
    [InlineData("\"customer\": \"c-4", true)]
    [InlineData("customer\": \"c-47\" and york", true)]
    [InlineData("\"cents\": 10500", true)]
    [InlineData("\"cents\": 105", false)]
    [InlineData("\"cents\": 10500,\n  \"to\": {\n    \"city\": \"New York\",", true)]
    [InlineData("\"city\": \"NewYork\"", false)]
    [InlineData("[ 1,  2 ]", true)]
    [InlineData("\"note\": \"Tom and \\\"Jerry\\\"\"", true)]
    [InlineData("value.note = \"Tom and \\\"Jerry\\\"\"", true)]
    [InlineData(@"disk \x1b", true)]
    [InlineData("value.cents > 10000 and value.cents < 11000", true)]
    [InlineData("value.cents > 10000 AND value.cents < 10500", false)]
    [InlineData("york or bonn and paris", true)]
    [InlineData("(york or bonn)and paris", false)]
    [InlineData("not\"bonn\"and(york)", true)]
    [InlineData("not value.missing = 1", true)]
    [InlineData("value.to.\"a.b c\" = 2", true)]
    [InlineData("value.cents < abc", false)]
    public void Conditions_are_combined_and_copied_text_is_found(string search, bool isFound) =>
        Assert.Equal(isFound, Parse(search).Matches(Order));

    [Theory]
    [InlineData("Not Found")]
    [InlineData("run(x) did not call")]
    [InlineData("(555) 0123")]
    [InlineData(":)")]
    [InlineData("for key=7")]
    [InlineData("5\" disk")]
    [InlineData("and")]
    [InlineData("key = OR")]
    [InlineData("value.to.city = New York")]
    [InlineData("value.dir = \"C:\\temp\"")]
    [InlineData("\"customer\":\"c-47\"")]
    [InlineData("header.error.text > 2026-12-29 10:00")]
    public void Texts_and_values_need_no_quotes(string search)
    {
        Assert.True(Parse(search).Matches(Order));
        Assert.False(Parse(search).Matches(new(PartOf("x"), RecordPart.Of(null), [])));
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("value.cents > 100 and", 22)]
    [InlineData("a or or b", 6)]
    [InlineData("a and (b or c", 7)]
    [InlineData("key = 1)", 8)]
    [InlineData("(key = 1) b", 11)]
    [InlineData("key = \"a", 7)]
    [InlineData("key = \"a\" b", 11)]
    [InlineData("key = 'a'", 7)]
    [InlineData("key >", 6)]
    [InlineData("key => 5", 5)]
    [InlineData("key <> 5", 5)]
    [InlineData("key > 10,000", 9)]
    [InlineData("key > 1 and < 5", 13)]
    [InlineData("key = a && key = b", 9)]
    [InlineData("key = a value.b = 1", 9)]
    [InlineData("jfk value.b = 1", 5)]
    [InlineData("cents > 100", 1)]
    [InlineData("value.a contains b", 9)]
    [InlineData("value.items[0].id = 1", 7)]
    [InlineData("header = 1", 1)]
    public void A_mistake_is_refused_with_its_position(string search, int position)
    {
        Assert.False(RecordSearch.TryParse(search, out _, out var why));
        Assert.Contains($"at position {position}:", why, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void Length_and_depth_are_limited(int excess, bool isAccepted)
    {
        var depth = Limits.MaxSearchDepth + excess;
        Assert.Equal(isAccepted, RecordSearch.TryParse($"{new string('(', depth)}a{new string(')', depth)}", out _, out _));
        Assert.Equal(isAccepted, RecordSearch.TryParse(new('a', Limits.MaxConsoleSearchChars + excess), out _, out _));
    }

    [Fact]
    public void A_search_and_its_description_find_what_a_plain_model_finds()
    {
        var records = Enumerable.Range(0, 24).Select(static n => new SearchedRecord(
            PartOf($"k{n % 3}"), PartOf($$"""{"n":{{n}},"customer":"c-{{n % 12}}"}"""), [("try", PartOf($"{n % 4}"))])).ToList();
        for (var seed = 0; seed < 1000; seed++)
        {
            var (text, holds) = Condition(new(seed), depth: 3, binding: 0);
            foreach (var search in new[] { Parse(text), Parse(Parse(text).ToString()) })
            {
                Assert.True(records.Index().All(record => search.Matches(record.Item) == holds(record.Index)), $"seed {seed}: {text}");
            }
        }
    }

    [Fact]
    public void Any_text_is_a_search_or_has_a_mistake_within_it()
    {
        string[] pieces = ["key", "value", "header", ".", "to", "=", "!", "<", "\"", "\\", " ", " and ", "or", "not ", "(", ")", ":", "1"];
        for (var seed = 0; seed < 5000; seed++)
        {
            var text = string.Concat(new Random(seed).GetItems(pieces, seed % 12));
            if (RecordSearch.TryParse(text, out var search, out var why))
            {
                _ = search.Matches(Order with { Key = PartOf("\"\\ud800\"") });
            }
            else
            {
                Assert.InRange(int.Parse(why.Split(':')[0].Split(' ')[^1]), 1, text.Length + 1);
            }
        }
    }

    /// <summary>A search, and whether it holds for record n. It has parentheses where it needs them, and sometimes elsewhere.</summary>
    private static (string Text, Func<int, bool> Holds) Condition(Random random, int depth, int binding)
    {
        var (kind, k) = (depth == 0 ? 3 : random.Next(4), random.Next(12));
        if (kind == 3)
        {
            (string, Func<int, bool>)[] terms =
            [
                ($"value.n > {k}", n => n > k), ($"value.n<={k}.0", n => n <= k), ($"key != k{k % 3}", n => n % 3 != k % 3),
                ($"header.try = \"{k % 4}\"", n => n % 4 == k % 4), ($"\"customer\": \"c-{k}\"", n => n % 12 == k),
                ($"\"n\": {k}", n => n == k), ($"K{k % 3}", n => n % 3 == k % 3), ("\"k1 or (k2\"", _ => false),
            ];
            return terms[random.Next(terms.Length)];
        }

        var (a, b) = (Condition(random, depth - 1, kind), Condition(random, depth - 1, kind));
        (string Text, Func<int, bool> Holds)[] joined =
        [
            ($"{a.Text} or {b.Text}", n => a.Holds(n) || b.Holds(n)),
            ($"{a.Text} and {b.Text}", n => a.Holds(n) && b.Holds(n)),
            ($"not {a.Text}", n => !a.Holds(n)),
        ];
        return kind < binding || k == 0 ? ($"({joined[kind].Text})", joined[kind].Holds) : joined[kind];
    }

    private static RecordSearch Parse(string text) =>
        RecordSearch.TryParse(text, out var search, out var why) ? search : throw new FormatException($"{text}: {why}");

    private static RecordPart PartOf(string text) => RecordPart.Of(Encoding.UTF8.GetBytes(text));
}
