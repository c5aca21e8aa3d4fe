using Federation.Core.Groups;
using Federation.Mirror.Groups;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

public sealed class SavedProgressTests
{
    private const string Log = "__consumer_offsets";

    [Fact]
    public async Task A_mirror_that_was_deleted_with_its_offsets_is_reported_once()
    {
        await using var broker = new FakeBroker();
        List<string> present = ["demo.orders", "demo.notes"];
        Answer(broker, present, () => Fetched(present));
        await using var client = new ClusterClient(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        var saved = new SavedProgress(client, "us");
        await saved.SaveAsync(new(Guid.AllBitsSet, [], present, TakenAt: default));
        Assert.Empty((await saved.TakeDeletedAsync())!);

        present.Remove("demo.orders");
        Assert.Equal("demo.orders", Assert.Single((await saved.TakeDeletedAsync())!));
        Assert.Empty((await saved.TakeDeletedAsync())!);
    }

    [Fact]
    public async Task A_mirror_that_is_deleted_before_its_first_checkpoint_is_reported()
    {
        await using var broker = new FakeBroker();
        List<string> present = ["demo.orders"];
        Answer(broker, present, () => Fetched(present));
        await using var client = new ClusterClient(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        var saved = new SavedProgress(client, "us");
        await saved.WatchAsync(["demo.orders", "demo.orders"]);

        present.Clear();
        Assert.Equal("demo.orders", Assert.Single((await saved.TakeDeletedAsync())!));
    }

    [Fact]
    public void A_waiting_checkpoint_does_not_save_a_deleted_mirror_as_copied()
    {
        var (progress, pending) = (new FollowProgress(Guid.AllBitsSet, [new(0, new(20, 0))], []), new PendingCommits());
        progress.AddTopics(["demo.orders", "demo.notes"]);
        pending.Add(new("demo.group", "demo.orders", 0, 7, -1, "", 0));
        Assert.Null(progress.FindCheckpoint(pending, default));

        progress.Forget(static topic => topic == "demo.orders");
        Assert.Equal(["demo.notes"], progress.FindCheckpoint(new(), default)!.Topics);
    }

    [Theory]
    [InlineData(20, true, false)]
    [InlineData(10, true, true)]
    [InlineData(-1, true, false)]
    [InlineData(-1, false, true)]
    public async Task An_earlier_position_shows_an_old_disk_also_where_positions_expire(long stored, bool expires, bool isLost)
    {
        await using var broker = new FakeBroker();
        var fetched = Fetched([Log]);
        fetched.Groups[0].Topics[0].Partitions[0].CommittedOffset = stored;
        Answer(broker, [Log], () => fetched);
        await using var client = new ClusterClient(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        var saved = new SavedProgress(client, "us");
        await saved.SaveAsync(new(Guid.AllBitsSet, [new(0, new(20, 0))], [], TakenAt: default));
        Assert.Equal(isLost, await saved.TakeDeletedAsync(expires) is null);
    }

    private static void Answer(FakeBroker broker, List<string> present, Func<OffsetFetchResponse> fetched) =>
        broker.Answer = received => new(received.Message switch
        {
            FindCoordinatorRequest find => new FindCoordinatorResponse
            {
                Host = "127.0.0.1",
                Port = broker.EndPoint.Port,
                Coordinators = [.. find.CoordinatorKeys.Select(key =>
                    new FindCoordinatorResponse.Coordinator { Key = key, Host = "127.0.0.1", Port = broker.EndPoint.Port })],
            },
            OffsetCommitRequest => new OffsetCommitResponse
            {
                Topics = present.ConvertAll(
                    static name => new OffsetCommitResponse.OffsetCommitResponseTopic { Name = name, Partitions = [new()] }),
            },
            OffsetFetchRequest => fetched(),
            _ => broker.DefaultMetadata(),
        });

    private static OffsetFetchResponse Fetched(List<string> topics)
    {
        var answer = new OffsetFetchResponse { Groups = [new()] };
        topics.ForEach(name => answer.Groups[0].Topics.Add(new() { Name = name, Partitions = [new()] }));
        return answer;
    }
}
