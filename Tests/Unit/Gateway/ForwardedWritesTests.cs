using System.Net;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>Writes that the gateway of eu forwards to the home of their topic in us.</summary>
public sealed class ForwardedWritesTests
{
    private static readonly Guid TopicId = new("11111111-2222-3333-4444-555555555555");

    [Fact]
    public async Task The_gateway_remembers_the_last_offset_that_the_home_has_acknowledged()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 2, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("demo", "orders", TopicId));

        // The home gives each write the offset that is its length in bytes, and refuses writes to partition 1.
        await using var home = new FakeBroker { Answer = static r => new(Answer((ProduceRequest)r.Message)) };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, directory: ledger, clusterOf: _ => [new DnsEndPoint("127.0.0.1", home.EndPoint.Port)]);
        await using var client = await door.ConnectAsync();

        // The gateway connects to the home at the first write. Until then, the client has to try again.
        await Wait.UntilAsync(async () => await WriteAsync(partition: 0, bytes: 41) == ErrorCode.None);
        Assert.Equal(ErrorCode.None, await WriteAsync(partition: 0, bytes: 17));
        Assert.Equal(ErrorCode.NotEnoughReplicas, await WriteAsync(partition: 1, bytes: 50));
        Assert.Equal([new AcknowledgedEnd(TopicId, 0, HomeSince: 0, End: 42)], door.Node.Acknowledged());

        ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "eu"));
        Assert.Empty(door.Node.Acknowledged());

        async Task<ErrorCode> WriteAsync(int partition, int bytes)
        {
            var answer = await Door.CallAsync<ProduceResponse>(client, 9, PassingTests.Produce(partition, new byte[bytes], topic: "orders"));
            return (ErrorCode)answer.Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    /// <summary>A machine without power does not close its connections.</summary>
    [Fact]
    public async Task A_write_that_waits_for_a_lost_home_ends_soon_after_the_failover()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("demo", "orders", TopicId));
        var time = new FakeTimeProvider();
        await using var home = new FakeBroker { Answer = static r => new(Answer((ProduceRequest)r.Message)) };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(
            broker, directory: ledger, clock: new Clock(time), clusterOf: _ => [new DnsEndPoint("127.0.0.1", home.EndPoint.Port)]);
        await using var client = await door.ConnectAsync();
        await Wait.UntilAsync(async () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return (ErrorCode)(await WriteAsync()).Responses[0].PartitionResponses[0].ErrorCode == ErrorCode.None;
        });

        home.Awake = new TaskCompletionSource().Task;
        var before = home.RequestsOf(ApiKey.Produce).Count();
        var write = WriteAsync();
        await Wait.UntilAsync(() => home.RequestsOf(ApiKey.Produce).Count() > before);
        ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "us", "eu"));
        ledger.Do(new FederationCommand.NoteFenced("demo", "orders", 2, [0]));
        ledger.Do(new FederationCommand.NotePromoted("demo", "orders", new("eu"), 2, [0]));
        time.Advance(TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<IOException>(() => write);

        Task<ProduceResponse> WriteAsync() => Door.CallAsync<ProduceResponse>(client, 9, PassingTests.Produce(0, new byte[50], topic: "orders"));
    }

    /// <summary>
    /// The region still has to set aside its own records of another topic. If the gateway closed the connections, producers without idempotence would write twice.
    /// </summary>
    [Fact]
    public async Task A_slow_write_to_a_region_that_has_returned_does_not_end()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "lost", 1, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("demo", "orders", TopicId));
        ledger.Do(new FederationCommand.FailOverTopic("demo", "lost", "us", "eu"));
        ledger.Do(new FederationCommand.NoteFenced("demo", "lost", 2, [0]));
        ledger.Do(new FederationCommand.NotePromoted("demo", "lost", new("eu"), 2, [0]));
        var time = new FakeTimeProvider();
        var mayAnswer = Task.CompletedTask;
        await using var home = new FakeBroker
        {
            Answer = async r =>
            {
                await mayAnswer;
                return Answer((ProduceRequest)r.Message);
            },
        };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(
            broker, directory: ledger, clock: new Clock(time), clusterOf: _ => [new DnsEndPoint("127.0.0.1", home.EndPoint.Port)]);
        await using var client = await door.ConnectAsync();
        await Wait.UntilAsync(async () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return await WriteAsync() == ErrorCode.None;
        });

        var slow = new TaskCompletionSource();
        mayAnswer = slow.Task;
        var before = home.RequestsOf(ApiKey.Produce).Count();
        var write = WriteAsync();
        await Wait.UntilAsync(() => home.RequestsOf(ApiKey.Produce).Count() > before);
        time.Advance(TimeSpan.FromSeconds(2));
        slow.SetResult();
        Assert.Equal(ErrorCode.None, await write);

        async Task<ErrorCode> WriteAsync()
        {
            var answer = await Door.CallAsync<ProduceResponse>(client, 9, PassingTests.Produce(0, new byte[50], topic: "orders"));
            return (ErrorCode)answer.Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    /// <summary>The producer has written to a new home that this gateway does not know. Some clients would stop for good after the broker's error.</summary>
    [Fact]
    public async Task A_gap_in_a_producers_sequence_can_be_retried_while_the_topic_may_have_another_home()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.CreateTopic("demo", "local", 1, "eu", [], new Dictionary<string, string>()));
        await using var broker = new FakeBroker { Answer = static r => new(WithError((ProduceRequest)r.Message, ErrorCode.OutOfOrderSequenceNumber)) };
        await using var door = await Door.OpenAsync(broker, directory: ledger);
        await using var client = await door.ConnectAsync();
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, await WriteAsync("orders"));

        ledger.Trouble = "the control node does not answer";
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await WriteAsync("orders"));

        // No other region can become the home of a topic without mirrors.
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, await WriteAsync("local"));

        async Task<ErrorCode> WriteAsync(string topic)
        {
            var answer = await Door.CallAsync<ProduceResponse>(client, 9, PassingTests.Produce(0, new byte[50], topic: topic));
            return (ErrorCode)answer.Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    /// <summary>The old home refuses writes as a mirror before this gateway knows of the move.</summary>
    [Fact]
    public async Task A_batch_does_not_reach_the_new_home_before_one_that_the_old_home_has_refused()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "t", 1, "us", ["eu"], new Dictionary<string, string>()));
        await using var old = new FakeBroker { Answer = static r => new(WithError((ProduceRequest)r.Message, ErrorCode.PolicyViolation)) };
        await using var broker = new FakeBroker { Answer = static r => new(PassingTests.Produced((ProduceRequest)r.Message)) };
        await using var door = await Door.OpenAsync(broker, directory: ledger, isFederated: _ => true, clusterOf: _ => [new DnsEndPoint("127.0.0.1", old.EndPoint.Port)]);
        await using var client = await door.ConnectAsync();
        await Wait.UntilAsync(async () =>
            await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 7) == ErrorCode.NotLeaderOrFollower && old.RequestsOf(ApiKey.Produce).Any());

        ledger.Do(new FederationCommand.MoveTopic("demo", "t", "eu"));
        ledger.Do(new FederationCommand.NoteFenced("demo", "t", 1, [0]));
        ledger.Do(new FederationCommand.NoteDrained("demo", "t", new("eu"), 1));
        ledger.Do(new FederationCommand.NotePromoted("demo", "t", new("eu"), 2, [0]));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 8));
        Assert.Empty(broker.RequestsOf(ApiKey.Produce));
        Assert.Equal(ErrorCode.None, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 7));
    }

    /// <summary>From version 13 on, a write names its topic only by id. A fork has an id of its own, and never accepts writes.</summary>
    [Fact]
    public async Task Only_a_federated_topics_refusal_becomes_retriable_if_the_write_has_no_name()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("demo", "orders", TopicId));
        await using var broker = new FakeBroker { Answer = static r => new(WithError((ProduceRequest)r.Message, ErrorCode.PolicyViolation)) };
        await using var door = await Door.OpenAsync(broker, directory: ledger, isFederated: name => name == "demo.orders");
        await using var client = await door.ConnectAsync();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await WriteByIdAsync(client, TopicId));
        Assert.Equal(ErrorCode.PolicyViolation, await WriteByIdAsync(client, new("99999999-2222-3333-4444-555555555555")));
    }

    /// <summary>Like real brokers, those of the home ignore the names in a Metadata request that has an id.</summary>
    [Fact]
    public async Task The_first_write_reaches_the_leader_at_the_home_if_some_clients_name_topics_and_others_use_ids()
    {
        var ledger = new LedgerView(Accounts.Ledger());
        ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteHome("demo", "orders", TopicId));
        ledger.Do(new FederationCommand.CreateTopic("demo", "t", 1, "us", ["eu"], new Dictionary<string, string>()));
        List<FakeBroker> home = [];
        await using var first = new FakeBroker(1, home) { Answer = static r => new(WithError((ProduceRequest)r.Message, ErrorCode.NotLeaderOrFollower)) };
        await using var leader = new FakeBroker(2, home) { Answer = static r => new(PassingTests.Produced((ProduceRequest)r.Message)) };
        first.Topics = leader.Topics =
        [
            new() { Name = "demo.orders", TopicId = TopicId, Partitions = [new() { LeaderId = 2 }] },
            new() { Name = "demo.t", TopicId = Guid.NewGuid(), Partitions = [new() { LeaderId = 2 }] },
        ];
        first.AnswersOnlyAsked = leader.AnswersOnlyAsked = true;
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, directory: ledger, clusterOf: _ => [new DnsEndPoint("127.0.0.1", first.EndPoint.Port)]);
        await using var client = await door.ConnectAsync();
        Assert.Equal(ErrorCode.None, await WriteByIdAsync(client, TopicId));
        Assert.Equal(ErrorCode.None, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 0));
    }

    private static async Task<ErrorCode> WriteByIdAsync(Protocol.Transport.FrameClient client, Guid clusterId)
    {
        using var cipher = new TopicIdCipher(Door.Secret, new TenantId("demo"));
        var request = PassingTests.Produce(0, new byte[50], topic: "");
        request.TopicData[0].TopicId = cipher.ToTenant(clusterId);
        return (ErrorCode)(await Door.CallAsync<ProduceResponse>(client, 13, request)).Responses[0].PartitionResponses[0].ErrorCode;
    }

    private static ProduceResponse WithError(ProduceRequest request, ErrorCode error)
    {
        var answer = PassingTests.Produced(request);
        answer.Responses[0].PartitionResponses[0].ErrorCode = (short)error;
        return answer;
    }

    private static ProduceResponse Answer(ProduceRequest request)
    {
        var answer = PassingTests.Produced(request);
        foreach (var partition in answer.Responses[0].PartitionResponses.Where(static partition => partition.Index == 1))
        {
            partition.ErrorCode = (short)ErrorCode.NotEnoughReplicas;
        }

        return answer;
    }
}
