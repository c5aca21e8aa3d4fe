using System.Collections.Immutable;
using Federation.Control.Topics;
using Hosting;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

public class ClusterAdminTests
{
    [Fact]
    public async Task Trials_of_topics_that_wait_share_a_request_in_which_no_name_is_repeated()
    {
        var held = new TaskCompletionSource();
        await using var broker = new FakeBroker();
        broker.Answer = async asked =>
        {
            await held.Task;
            var topics = ((CreateTopicsRequest)asked.Message).Topics;
            return new CreateTopicsResponse { Topics = [.. topics.Select(ResultOf).Reverse()] };
        };
        await using var admin = new ClusterAdmin([new("127.0.0.1", broker.EndPoint.Port)], Clock.System);
        (string Name, int Partitions)[] wanted = [("a", 1), ("b", 2), ("c", 1), ("b", 1), ("large", 5000)];
        var trials = Array.ConvertAll(wanted, one => admin.Trials.TryAsync(
            new(new("demo"), one.Name, one.Partitions, new("eu"), [], 0, ImmutableSortedDictionary<string, string>.Empty), default));
        held.SetResult();

        var results = await Task.WhenAll(trials).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(wanted.Select(static one => $"demo.{one.Name} {one.Partitions}"), results.Select(static result => result.Message));
        var requests = broker.RequestsOf(ApiKey.CreateTopics).Select(static asked => (CreateTopicsRequest)asked.Message);
        Assert.Equal([1, 2, 1, 1], requests.Select(static request => request.Topics.Count));

        static CreateTopicsResponse.CreatableTopicResult ResultOf(CreateTopicsRequest.CreatableTopic topic) =>
            new() { Name = topic.Name, ErrorMessage = $"{topic.Name} {topic.NumPartitions}" };
    }

    [Fact]
    public async Task A_silent_cluster_is_given_up_and_the_next_call_goes_through()
    {
        var silent = new Guid("11111111-2222-3333-4444-555555555555");
        await using var broker = new FakeBroker();
        broker.Answer = r => new(((DeleteTopicsRequest)r.Message).Topics[0].TopicId == silent ? null : new DeleteTopicsResponse { Responses = [new() { Name = "demo.b" }] });
        var time = new HeldTimers();
        await using var admin = new ClusterAdmin([new("127.0.0.1", broker.EndPoint.Port)], new Clock(time));
        var first = admin.DeleteAsync(silent, CancellationToken.None);
        await Wait.UntilAsync(() => broker.RequestsOf(ApiKey.DeleteTopics).Any());
        var second = admin.DeleteAsync(Guid.AllBitsSet, CancellationToken.None);
        time.FireAll();
        var refused = await Assert.ThrowsAsync<IOException>(() => first.WaitAsync(TimeSpan.FromSeconds(60)));
        Assert.Contains("did not answer within 30 s", refused.Message, StringComparison.Ordinal);

        // The silence was the connection's: what waited behind the call goes over another one.
        Assert.Equal(ErrorCode.None, (await second.WaitAsync(TimeSpan.FromSeconds(60))).Error);
        Assert.Equal(2, broker.RequestsOf(ApiKey.DeleteTopics).Select(r => r.Connection).Distinct().Count());
    }
}
