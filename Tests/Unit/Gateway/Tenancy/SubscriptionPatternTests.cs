using CsCheck;
using Federation.Core.Tenancy;
using Kernel;
using Protocol.Wire;

namespace Tests.Unit.Tenancy;

public class SubscriptionPatternTests
{
    private static readonly string[] Pieces =
        ["a", "b", ".", "*", "+", "?", "|", "(", ")", "[", "]", "^", "$", "\\", "{", "}", "2", ",", "-", "(?", "i", ":", "P<", ">", "[:alpha:]", "\\Q", "\\E", "\\x{", "\\p", "L", "\ud800"];

    [Theory]
    [InlineData("orders-.*", "orders-eu", "old-orders-eu")]
    [InlineData("a|b", "b", "ab")]
    [InlineData("^(?i)ORDERS$", "orders", "orders2")]
    [InlineData(@"(?P<name>[[:digit:]_]+)\.\pL", "1_2.x", "1_2.3")]
    [InlineData(@"\Qa.b\E+", "a.bb", "axb")]
    [InlineData(@"\x{61}\_[]a]", "a_a", "a_b")]
    [InlineData("(a+)+b", "aab", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")]
    public void An_expression_matches_whole_names(string text, string matched, string other)
    {
        Assert.True(SubscriptionPattern.TryParse(text, out var pattern, out var problem), problem);
        Assert.Equal((true, false), (pattern.Matches(matched), pattern.Matches(other)));
    }

    [Theory]
    [InlineData("a)|(b", "insufficient opening parentheses")]
    [InlineData(@"(a)\1", "backreference")]
    [InlineData("(?!secret).*", "lookahead")]
    [InlineData("[[:nothing:]]", "POSIX")]
    [InlineData("((a{1000}){1000}){1000}", "too complex")]
    public void What_RE2_refuses_is_refused_with_a_reason(string text, string reason)
    {
        Assert.False(SubscriptionPattern.TryParse(text, out _, out var problem));
        Assert.Contains(reason, problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_text_is_an_expression_or_has_a_problem() => Gen.Int[0, Pieces.Length - 1].Select(static i => Pieces[i]).Array[0, 8].Select(static pieces => string.Concat(pieces)).Sample(
        static text => Assert.True(SubscriptionPattern.TryParse(text, out var pattern, out var problem) ? !pattern.Matches("ö\nö\nö\nö\nö") || text.Any("*+{".Contains) : problem.Length > 0), iter: 1000);

    [Fact]
    public void The_stored_form_of_the_longest_expression_is_valid_and_matches_no_topic()
    {
        var text = $"{new string('a', Limits.MaxSubscriptionPatternBytes - 3)}|.*";
        Assert.Equal(text, StoredPattern.Read(StoredPattern.Write(text)));
        Assert.True(SubscriptionPattern.TryParse(StoredPattern.Write(text), out var pattern, out var problem), problem);
        Assert.False(pattern.Matches("orders"));
        Assert.False(SubscriptionPattern.TryParse(new string('a', Limits.MaxBrokerPatternChars + 1), out _, out _));
    }
}
