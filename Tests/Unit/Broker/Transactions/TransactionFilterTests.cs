using Broker.Core.Transactions;
using Protocol.Wire.Messages;

namespace Tests.Unit.Transactions;

public class TransactionFilterTests
{
    private static readonly TransactionMetadata Ongoing = new(new(7, 0), 1000, TransactionState.Ongoing, 0) { StartedMs = 100 };

    [Theory]
    [InlineData("", true)]
    [InlineData(@"(?s)acme\..*", true)]
    [InlineData("acme", false)]
    [InlineData("acme|x", false)]
    [InlineData("(.*)*(.*)*(.*)*b", false)]
    [InlineData("(", null)]
    [InlineData("a)|(.*", null)]
    [InlineData(@"(a)\1", null)]
    [InlineData("(a{1000}){1000}", null)]
    public void A_pattern_matches_the_whole_id_in_linear_time_or_is_refused(string pattern, bool? matches)
        => Assert.Equal(matches, TransactionFilter.Of(new() { TransactionalIdPattern = pattern })?.Matches("acme." + new string('a', 1000), Ongoing, 0));

    [Fact]
    public void All_filters_must_match()
    {
        Assert.True(Matches(new() { StateFilters = ["Ongoing", "Dead"], ProducerIdFilters = [7], DurationFilter = 49 }));
        Assert.False(Matches(new() { StateFilters = ["ongoing"] }));
        Assert.False(Matches(new() { ProducerIdFilters = [8] }));
        Assert.False(Matches(new() { DurationFilter = 50 }));
        Assert.Equal(["ongoing"], TransactionFilter.Of(new() { StateFilters = ["Dead", "ongoing", "Empty"] })!.UnknownStates);

        static bool Matches(ListTransactionsRequest request) => TransactionFilter.Of(request)!.Matches("id", Ongoing, 150);
    }
}
