using System.Diagnostics;
using System.Text.Json;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Xunit;

namespace Tests.Registry.Serdes;

/// <summary>The patterns of JSON Schema follow ECMA-262.</summary>
public class PatternTests
{
    [Theory]
    [InlineData("^.{1,2048}$", "a", "a\r")]
    [InlineData(@"^[a-z\_]+$", "a_b", "ab\n")]
    [InlineData(@"^\d{3}$", "123", "１２３")]
    [InlineData(@"^[\w-.]+$", "a-b.c", "é")]
    [InlineData(@"^(?!^[-+.]*$)[+-]?0*(?:\d{0,3}|(?=[\d.]{1,6}0*$)\d{0,3}\.\d{0,2}0*$)$", "10.67", "-.")]
    [InlineData("^.$", "😀", "ab")]
    [InlineData(@"^[\uD83D\uDE00-\u{1F602}]\cJ\x41$", "😁\nA", "a\nA")]
    [InlineData(@"^\p{Letter}\P{Lu}\p{gc=Nd}$", "éa３", "éA3")]
    [InlineData(@"^(?<q>['#]+)a\k<q>$", "'#a'#", "'#a#'")]
    [InlineData(@"^(?!.*(.)\1)", "abab", "abba")]
    [InlineData("^{a}]$", "{a}]", "a")]
    [InlineData(@"(?i)\Aab\z", "AB", "abc")]
    [InlineData(@"(?i)^\d{3}$", "123", "１２３")]
    [InlineData(@"\A\w+\Z", "a\n", "é")]
    [InlineData("(?i)^(?!x)[a-zé]{1,2048}$", "aBÉ", "Xa")]
    [InlineData("(?i)^[^a]$", "b", "A")]
    [InlineData("^(?i:a(?-i:b)c)d$", "AbCd", "AbCD")]
    [InlineData("^((?i)a(?-i)b)$", "Ab", "AB")]
    [InlineData("^((?i)a)b$", "Ab", "AB")]
    [InlineData(@"(?ms)^a.\d$", "x\na\n1\ny", "xa\n1")]
    [InlineData(@"^(?P<n>\d)$", "1", "１")]
    [InlineData("(?x)^a b$", "ab", "a b")]
    public void A_pattern_accepts_and_refuses(string pattern, string valid, string invalid) =>
        Assert.Equal((true, false), (Matches(pattern, valid), Matches(pattern, invalid)));

    [Fact]
    public void Work_is_enough_for_long_texts_and_is_bounded()
    {
        Assert.True(Matches("^(?:[A-Za-z0-9+/]{4})*$", new('a', 200_000)));
        Assert.False(Matches("^.{1,2048}$", new('a', 2049)));
        Assert.All(
            ["((a{0,999}){0,999}){0,999}b", "(?=(?=(?=.*b).*b|.*c).*b|.*c)", @"(a*)(a*)(a*)\1\2\3b"],
            static pattern => Assert.Contains(
                "more work", Assert.Throws<ConversionException>(() => Matches(pattern, new('a', 3000))).Message, StringComparison.Ordinal));
    }

    [Fact]
    public void A_damaged_pattern_gives_a_verdict_or_an_error()
    {
        var random = new Random(RandomSeed.Choose());
        for (var run = 0; run < 1000; run++)
        {
            var pattern = random.GetString(@"\\\(())[]{}?*<>=!^-,|019ukpcxa", random.Next(1, 9));
            var error = Record.Exception(() => Matches(pattern, "a1"));
            Assert.True(error is null or ConversionException or SchemaLookupException, $"{pattern}: {error}");
        }
    }

    [Fact]
    public async Task Verdicts_are_those_of_JavaScript()
    {
        const string Script = """
            const cases = JSON.parse(require('fs').readFileSync(0));
            console.log(JSON.stringify(cases.map(([pattern, text]) => new RegExp(`^[^]*?(?:${pattern})`, 'u').test(text))));
            """;
        var random = new Random(RandomSeed.Choose());
        var cases = Enumerable.Range(0, 5000).Select(_ => new[] { Pick("", "^") + Pattern(3) + Pick("", "$"), Text() }).ToList();
        var start = new ProcessStartInfo(RealParts.Program("node"), ["-e", Script])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        };
        using var node = Process.Start(start)!;
        await node.StandardInput.WriteAsync(JsonSerializer.Serialize(cases));
        node.StandardInput.Close();
        var verdicts = JsonSerializer.Deserialize<bool[]>(await node.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken))!;
        Assert.Empty(cases.Where((one, index) => Matches(one[0], one[1]) != verdicts[index]).Take(5));

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];

        string Text() => string.Concat(random.GetItems(["a", "a", "b", "1", "３", " ", "\n", "\u0085", "é", "😀"], random.Next(6)));

        string Pattern(int depth) => random.Next(depth == 0 ? 1 : 6) switch
        {
            0 => Pick("a", "b", ".", @"\d", @"\W", @"\s", @"[^a\d]", "[a-é]", @"\p{L}", "😀", @"\b", @"\B", "^", "$", "[]", ""),
            1 => $"{Pattern(depth - 1)}|{Pattern(depth - 1)}",
            2 => $"({Pattern(depth - 1)}){Pick("*", "+", "?", "{2}", "{0}", "{1,2}", "{2,}", "*?")}",
            3 => $"(?{Pick("=", "!", "<=", "<!")}{Pattern(depth - 1)})",
            _ => Pattern(depth - 1) + Pattern(depth - 1),
        };
    }

    private static bool Matches(string pattern, string text)
    {
        try
        {
            Converting.SchemaOf(SchemaType.Json, JsonSerializer.Serialize(new { pattern })).BytesFor(JsonSerializer.Serialize(text));
            return true;
        }
        catch (ConversionException e) when (!e.IsLimit)
        {
            return false;
        }
    }
}
