using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Protocol.Wire.Messages;

namespace Tests.Unit.KafkaReplicas;

public sealed class CommittedEpochsTests
{
    [Theory]
    [InlineData("eu", false)]
    [InlineData("us", true)]
    [InlineData("ap", false)]
    public void Only_a_mirror_on_Apache_Kafka_has_other_epochs_than_the_home(string region, bool differs)
    {
        var settings = ImmutableSortedDictionary<string, string>.Empty;
        var log = new FederatedTopic(new("demo"), "__bundle_commits.app-", 1, new("eu"), [new("us"), new("ap")], 1, settings)
        {
            KafkaReplicas = [new(new("eu"), Guid.AllBitsSet, IsFilling: false), new(new("us"), Guid.AllBitsSet, IsFilling: false)],
        };

        Assert.Equal(differs, CommittedEpochs.Differ(log, new(region)));
    }

    [Theory]
    [InlineData("us", true, 3, -1)]
    [InlineData("us", true, 131_072, 131_072)]
    [InlineData("us", false, 3, 3)]
    [InlineData("eu", true, 3, 3)]
    public void The_home_gets_no_epoch_that_a_mirror_has_brought_from_Apache_Kafka(string region, bool isRebuilt, int read, int sent)
    {
        var log = new FederatedTopic(new("demo"), "log", 1, new("eu"), [new("us")], 2, ImmutableSortedDictionary<string, string>.Empty);
        var commit = new TxnOffsetCommitRequest { Topics = [new() { Partitions = [new() { CommittedLeaderEpoch = read }] }] };
        CommittedEpochs.RemoveCopied(commit, log with { IsRebuilt = isRebuilt }, new(region));
        Assert.Equal(sent, commit.Topics[0].Partitions[0].CommittedLeaderEpoch);
    }

    [Fact]
    public void Groups_outside_the_bundle_keep_their_epochs()
    {
        var answer = new OffsetFetchResponse { Groups = [new() { GroupId = "app-group" }, new() { GroupId = "other" }] };
        answer.Groups.ForEach(static group => group.Topics.Add(new() { Partitions = [new() { CommittedLeaderEpoch = 7 }] }));

        CommittedEpochs.Remove(answer, static group => group == "app-group");

        Assert.Equal([-1, 7], answer.Groups.Select(static group => group.Topics[0].Partitions[0].CommittedLeaderEpoch));
    }
}
