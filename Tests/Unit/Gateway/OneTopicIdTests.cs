using System.Collections.Immutable;
using System.Net;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Gateway;

/// <summary>The gateway of eu, whose cluster is Apache Kafka. It has its own id for the mirror of "orders", whose home is us.</summary>
public sealed class OneTopicIdTests : IAsyncLifetime
{
    private static readonly Guid First = Guid.NewGuid();
    private static readonly Guid Here = Guid.NewGuid();
    private static readonly Guid Shown = Encrypt(First);

    private readonly FederationLedger _image = Accounts.Ledger();
    private readonly LedgerView _ledger;
    private readonly FakeBroker _home = new() { Answer = static received => new(PassingTests.Produced((ProduceRequest)received.Message)) };
    private readonly FakeBroker _kafka = new() { Topics = [Topic(Here)], AnswersOnlyAsked = true };
    private Door _door = null!;
    private FrameClient _client = null!;

    public OneTopicIdTests() => _ledger = new(_image);

    public async ValueTask InitializeAsync()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "orders", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "orders", First));
        _kafka.Answer = received => new(Answer(received));
        _door = await Door.OpenAsync(_kafka, directory: _ledger, clusterOf: _ => [new DnsEndPoint("127.0.0.1", _home.EndPoint.Port)]);
        _client = await _door.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _door.DisposeAsync();
        await _kafka.DisposeAsync();
        await _home.DisposeAsync();
    }

    [Fact]
    public async Task Metadata_never_shows_the_id_of_a_replica()
    {
        foreach (var id in new[] { Here, Guid.NewGuid() })
        {
            _kafka.Topics = [Topic(id)];
            Assert.Equal((ErrorCode.LeaderNotAvailable, Guid.Empty), await DescribeAsync());
            Note("eu", id);
            Assert.Equal((ErrorCode.None, Shown), await DescribeAsync());
        }
    }

    [Fact]
    public async Task The_replica_keeps_its_id_until_all_gateways_are_upgraded()
    {
        _ledger.HasSafeDefaults = false;
        Note("eu", Here);
        Assert.Equal((ErrorCode.None, Encrypt(Here)), await DescribeAsync());

        // A client that still sends it gets an answer about that id, and not about another one.
        _ledger.HasSafeDefaults = true;
        var answer = Assert.Single((await FetchAsync(Encrypt(Here))).Responses);
        Assert.Equal((Encrypt(Here), ErrorCode.UnknownTopicId), (answer.TopicId, (ErrorCode)answer.Partitions[0].ErrorCode));
    }

    [Fact]
    public async Task A_write_reaches_a_home_with_a_third_id()
    {
        var atHome = Guid.NewGuid();
        Note("eu", Here);
        _image.Apply(new FederationRecord.KafkaReplicaNoted("demo", "orders", "us", atHome, IsFilling: false));
        var request = PassingTests.Produce(0, new byte[50], topic: "");
        request.TopicData[0].TopicId = Shown;
        var answer = Assert.Single((await Door.CallAsync<ProduceResponse>(_client, 13, request)).Responses);
        Assert.Equal((Shown, 0), (answer.TopicId, answer.PartitionResponses[0].ErrorCode));
        Assert.Equal(atHome, Last<ProduceRequest>(_home).TopicData[0].TopicId);
    }

    [Fact]
    public async Task A_fetch_session_ends_only_when_a_replica_is_created_again()
    {
        Note("eu", Here);
        var first = await FetchAsync(Shown, epoch: 0);
        Assert.Equal((Shown, 0), (first.Responses[0].TopicId, first.Responses[0].Partitions[0].ErrorCode));
        _ledger.Do(new FederationCommand.CreateTopic("demo", "other", 1, "us", ["eu"], new Dictionary<string, string>()));
        Assert.Equal(0, (await FetchAsync(Shown, epoch: 1, first.SessionId)).ErrorCode);

        Replace();
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, (ErrorCode)(await FetchAsync(Shown, epoch: 2, first.SessionId)).ErrorCode);
        var next = Assert.Single((await FetchAsync(Shown, epoch: 0)).Responses);
        Assert.Equal((Shown, 0), (next.TopicId, next.Partitions[0].ErrorCode));
    }

    [Fact]
    public async Task A_share_session_continues_in_a_replica_that_is_created_again()
    {
        Note("eu", Here);
        for (var epoch = 0; epoch < 2; epoch++, Replace())
        {
            var request = new ShareFetchRequest
            {
                GroupId = "g", MemberId = "m", ShareSessionEpoch = epoch, MaxRecords = 1, MaxBytes = 1000, MaxWaitMs = 60_000,
                Topics = epoch == 0 ? [new() { TopicId = Shown, Partitions = [new()] }] : [],
            };
            Assert.Equal(Shown, Assert.Single((await Door.CallAsync<ShareFetchResponse>(_client, 1, request)).Responses).TopicId);
            Assert.Equal(_kafka.Topics[0].TopicId, Assert.Single(Last<ShareFetchRequest>(_kafka).Topics).TopicId);
        }
    }

    [Fact]
    public async Task A_local_topic_keeps_its_id_after_a_move_and_its_successor_gets_another()
    {
        var (first, successor) = (Guid.NewGuid(), Guid.NewGuid());
        var moved = new MovedTenant(new("demo"), new("eu")) { FirstIds = ImmutableSortedDictionary<Guid, Guid>.Empty.Add(Here, first) };
        _image.Return(TenantMoveRules.With(_image.Image.WithoutTopic("demo.orders"), moved));
        Assert.Equal((ErrorCode.None, Encrypt(first)), await DescribeAsync());

        await Door.CallAsync<DeleteTopicsResponse>(_client, 6, new DeleteTopicsRequest { Topics = [new() { TopicId = Encrypt(first) }] });
        Assert.Equal(Here, Assert.Single(Last<DeleteTopicsRequest>(_kafka).Topics).TopicId);
        _kafka.Topics = [Topic(successor)];
        Assert.Equal((ErrorCode.None, Encrypt(successor)), await DescribeAsync());
    }

    [Fact]
    public void A_reader_sees_one_id_for_a_shared_topic()
    {
        _ledger.Do(new FederationCommand.CreateTenant("bank", [], Plan: null));
        _ledger.Do(new FederationCommand.GrantTopic("demo", "orders", "bank"));
        _ledger.Do(new FederationCommand.AttachTopic("bank", "demo", "orders", "input"));
        AttachedTopic In(string region) => AttachedTopics.Of(_image.Image, "bank", new(region)).All[0];
        Note("eu", Here);
        Assert.Equal((Here, First, In("us").AliasId), (In("eu").ClusterId, In("us").ClusterId, In("eu").AliasId));
    }

    private static Guid Encrypt(Guid id)
    {
        using var cipher = new TopicIdCipher(Door.Secret, new TenantId("demo"));
        return cipher.ToTenant(id);
    }

    private static MetadataResponse.MetadataResponseTopic Topic(Guid id) =>
        new() { Name = "demo.orders", TopicId = id, Partitions = [new() { LeaderId = 1 }] };

    private static T Last<T>(FakeBroker broker) => broker.Requests.Select(static received => received.Message).OfType<T>().Last();

    private IWireMessage Answer(FakeBroker.Received received) => received.Message switch
    {
        MetadataRequest => _kafka.DefaultMetadata(),
        FetchRequest fetch => new FetchResponse
        {
            Responses = fetch.Topics.ConvertAll(topic => new FetchResponse.FetchableTopicResponse
            {
                TopicId = topic.TopicId,
                Partitions = [new() { ErrorCode = (short)(topic.TopicId == _kafka.Topics[0].TopicId ? 0 : ErrorCode.UnknownTopicId) }],
            }),
        },
        ShareFetchRequest => new ShareFetchResponse
        {
            Responses = [new() { TopicId = _kafka.Topics[0].TopicId, Partitions = [new() { AcquiredRecords = [new()] }] }],
        },
        _ => WireTypes.NewResponse(received.Key),
    };

    private void Note(string region, Guid id) =>
        _ledger.Do(new FederationCommand.NoteKafkaReplica("demo", "orders", First, 1, new(region), id, IsFilling: false));

    private void Replace()
    {
        _kafka.Topics = [Topic(Guid.NewGuid())];
        Note("eu", _kafka.Topics[0].TopicId);
    }

    private async Task<(ErrorCode Error, Guid Id)> DescribeAsync()
    {
        var topic = (await Door.CallAsync<MetadataResponse>(_client, 12, MetadataLookUp.Of(["orders"]))).Topics.Single();
        return ((ErrorCode)topic.ErrorCode, topic.TopicId);
    }

    private Task<FetchResponse> FetchAsync(Guid id, int epoch = -1, int session = 0) => Door.CallAsync<FetchResponse>(
        _client, 13, new FetchRequest
        {
            SessionId = session, SessionEpoch = epoch, MaxBytes = 1000,
            Topics = [new() { TopicId = id, Partitions = [new() { PartitionMaxBytes = 1000 }] }],
        });
}
