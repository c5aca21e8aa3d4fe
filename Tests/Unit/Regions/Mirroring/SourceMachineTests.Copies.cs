using System.Collections.Immutable;
using Federation.Core.Mirroring;
using Protocol.Wire;

namespace Tests.Unit.Mirroring;

// What the source's brokers are told of the destination's copies.
public partial class SourceMachineTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Leaders_are_told_how_far_the_destination_is_if_the_topic_has_rpo_max(bool hasRpo)
    {
        FollowWith(hasRpo ? "rpo.max" : "retention.ms");
        Assert.Empty(_effects.OfType<SourceEffect.NoteCopies>());
        Step(new SourceInput.EndsAcked([new AckedEnd(1, 1, 7)]));
        Check();

        // Again, for brokers that have started since.
        _effects.Clear();
        Wait(_settings.HeartbeatInterval);
        Check();

        void Check()
        {
            var told = _effects.OfType<SourceEffect.NoteCopies>().ToList();
            int[] brokers = hasRpo ? [2] : [];
            Assert.Equal(brokers, told.Select(note => note.Broker));
            Assert.All(told, note => Assert.Equal([new CopiedEnd(Id, 1, 7)], note.Ends));
        }
    }

    /// <summary>If the last message was lost, producers wait for the next one.</summary>
    [Fact]
    public void Leaders_are_told_again_every_second_also_while_other_news_is_sent_more_often()
    {
        FollowWith("rpo.max");
        Step(new SourceInput.EndsAcked([new AckedEnd(1, 0, 7)]));
        Step(new SourceInput.CreditsGranted(5000));
        var fetch = _effects.OfType<SourceEffect.Fetch>().Last(f => f.Broker == 1);
        _effects.Clear();
        for (var news = 1; news <= 10; news++)
        {
            Wait(0.3 * _settings.HeartbeatInterval);
            Fetched(fetch, new FetchedPartition(Id, 0, ErrorCode.None, 7 + news, 0, null));
            fetch = _effects.OfType<SourceEffect.Fetch>().Last(f => f.Broker == 1);
        }

        Assert.Equal(3, _effects.OfType<SourceEffect.NoteCopies>().Count());
    }

    private void FollowWith(string setting)
    {
        var configs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).Add(setting, "0");
        Step(new SourceInput.FollowAsked(1, "demo.orders", 1));
        var ask = Take<SourceEffect.ResolveTopics>();
        Step(new SourceInput.TopicsResolved(ask.Attempt, [new("demo.orders", ErrorCode.None, Id, [1, 2], configs)], null));
        Resume(offset: 7, partitions: 2);
    }
}
