using System.Net;
using Federation.Core.Homes;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>The gateway of eu, whose cluster is Apache Kafka, and a bundle with the topic "orders" whose home is us.</summary>
public sealed class BundleTopicIdsTests : IAsyncLifetime
{
    private const string Group = "billing-app";

    private static readonly Guid AtHome = Guid.NewGuid();
    private static readonly Guid Here = Guid.NewGuid();

    private readonly LedgerView _ledger = new(Accounts.Ledger());
    private readonly FakeBroker _local = new() { Topics = [new() { Name = "demo.orders", TopicId = Here }], AnswersOnlyAsked = true };
    private readonly FakeBroker _home = new() { Topics = [new() { Name = "demo.orders", TopicId = AtHome }], AnswersOnlyAsked = true };
    private Door _door = null!;
    private FrameClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "orders", AtHome));
        _ledger.Do(new FederationCommand.CreateBundle("demo", "billing", "billing-", ["orders"], "us", ["eu"]));
        _ledger.Do(new FederationCommand.NoteHome("demo", "__bundle_commits.billing-", Guid.NewGuid()));
        _local.Answer = received => new(Coordinate(_local, received));
        _home.Answer = received => new(Coordinate(_home, received));
        _door = await Door.OpenAsync(_local, directory: _ledger, clusterOf: _ => [new DnsEndPoint("127.0.0.1", _home.EndPoint.Port)]);
        _client = await _door.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _door.DisposeAsync();
        await _local.DisposeAsync();
        await _home.DisposeAsync();
    }

    [Theory]
    [InlineData(Group)]
    [InlineData("other")]
    public async Task A_member_gets_and_reports_its_partitions_by_the_id_in_its_region(string group)
    {
        NoteMirror();
        var assigned = Assert.Single((await HeartbeatAsync(group, epoch: 0)).Assignment!.TopicPartitions).TopicId;
        Assert.Equal(await IdOfOrdersAsync(), assigned);

        Assert.Equal(0, (await HeartbeatAsync(group, epoch: 1, assigned)).ErrorCode);
        var reported = Last<ConsumerGroupHeartbeatRequest>(group == Group ? _home : _local).TopicPartitions;
        Assert.Equal(group == Group ? AtHome : Here, Assert.Single(reported!).TopicId);
    }

    [Fact]
    public async Task A_member_keeps_a_topic_that_it_got_before_its_region_had_the_mirror()
    {
        var assigned = Assert.Single((await HeartbeatAsync(Group, epoch: 0)).Assignment!.TopicPartitions).TopicId;
        NoteMirror();
        Assert.Equal(await IdOfOrdersAsync(), assigned);
        Assert.Equal(0, (await HeartbeatAsync(Group, epoch: 1, assigned)).ErrorCode);
        Assert.Equal(AtHome, Assert.Single(Last<ConsumerGroupHeartbeatRequest>(_home).TopicPartitions!).TopicId);
    }

    [Fact]
    public async Task Offsets_are_committed_by_the_id_in_the_region()
    {
        NoteMirror();
        var id = await IdOfOrdersAsync();
        var commit = new OffsetCommitRequest { GroupId = Group, Topics = [new() { TopicId = id, Partitions = [new()] }] };
        Assert.Equal(id, Assert.Single((await Door.CallAsync<OffsetCommitResponse>(_client, 10, commit)).Topics).TopicId);
        Assert.Equal(AtHome, Assert.Single(Last<OffsetCommitRequest>(_home).Topics).TopicId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Offsets_are_fetched_by_the_id_in_the_region(bool asksForAll)
    {
        NoteMirror();
        var id = await IdOfOrdersAsync();
        var fetch = new OffsetFetchRequest { Groups = [new() { GroupId = Group, Topics = asksForAll ? null : [new() { TopicId = id }] }] };
        Assert.Equal(id, Assert.Single((await Door.CallAsync<OffsetFetchResponse>(_client, 10, fetch)).Groups[0].Topics).TopicId);
        Assert.Equal(asksForAll ? null : AtHome, Last<OffsetFetchRequest>(_home).Groups[0].Topics?.Single().TopicId);
    }

    private static T Last<T>(FakeBroker broker) => broker.Requests.Select(static received => received.Message).OfType<T>().Last();

    private static IWireMessage Coordinate(FakeBroker broker, FakeBroker.Received received)
    {
        var id = broker.Topics[0].TopicId;
        return received.Message switch
        {
            ConsumerGroupHeartbeatRequest heartbeat => new ConsumerGroupHeartbeatResponse
            {
                MemberEpoch = 1,
                Assignment = heartbeat.MemberEpoch == 0 ? new() { TopicPartitions = [new() { TopicId = id, Partitions = [0] }] } : null,
            },
            OffsetCommitRequest => new OffsetCommitResponse { Topics = [new() { TopicId = id }] },
            OffsetFetchRequest fetch =>
                new OffsetFetchResponse { Groups = [new() { GroupId = fetch.Groups[0].GroupId, Topics = [new() { TopicId = id }] }] },
            MetadataRequest => broker.DefaultMetadata(),
            _ => WireTypes.NewResponse(received.Key),
        };
    }

    private void NoteMirror() =>
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", AtHome, 1, new("eu"), Here, IsFilling: false));

    private async Task<Guid> IdOfOrdersAsync() =>
        (await Door.CallAsync<MetadataResponse>(_client, 12, MetadataLookUp.Of(["orders"]))).Topics.Single().TopicId;

    private async Task<ConsumerGroupHeartbeatResponse> HeartbeatAsync(string group, int epoch, Guid? owned = null)
    {
        var request = new ConsumerGroupHeartbeatRequest { GroupId = group, MemberId = "member", MemberEpoch = epoch };
        request.SubscribedTopicNames = epoch == 0 ? ["orders"] : null;
        request.TopicPartitions = owned is { } id ? [new() { TopicId = id }] : [];
        return await Door.CallAsync<ConsumerGroupHeartbeatResponse>(_client, 1, request);
    }
}
