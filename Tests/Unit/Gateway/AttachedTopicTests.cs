using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Tests.Unit.Gateway.SharingTenants;

namespace Tests.Unit.Gateway;

/// <summary>What the clients of a reader can do with a shared topic, on three real brokers.</summary>
public sealed partial class AttachedTopicTests(RealClusterTests.Region region) : IClassFixture<RealClusterTests.Region>, IAsyncLifetime
{
    private readonly SharingTenants _tenants = new();

    private Side Owner => _tenants.Owner;

    private Side Reader => _tenants.Reader;

    public async ValueTask InitializeAsync() => await _tenants.StartAsync(region);

    public ValueTask DisposeAsync() => _tenants.DisposeAsync();

    [Fact]
    public async Task Lists_and_pages_have_the_topic_once_it_is_attached()
    {
        Assert.Equal("own", await Reader.ListAsync());
        var id = await _tenants.AttachAsync();
        Assert.Equal($"own {Alias}", await Reader.ListAsync());
        Assert.Equal($"own {Alias}", await Reader.ListAsync(version: 1));
        Assert.Equal("orders secret", await Owner.ListAsync());
        Assert.Equal(Alias, (await Reader.CallAsync<MetadataResponse>(12, MetadataLookUp.OfIds([id]))).Topics[0].Name);

        var request = new DescribeTopicPartitionsRequest { ResponsePartitionLimit = 1 };
        var first = await Reader.CallAsync<DescribeTopicPartitionsResponse>(0, request);
        request.Cursor = new() { TopicName = first.NextCursor!.TopicName };
        var second = await Reader.CallAsync<DescribeTopicPartitionsResponse>(0, request);
        Assert.Equal(["own", Alias], first.Topics.Concat(second.Topics).Select(static topic => topic.Name));
        Assert.Null(second.NextCursor);
        const int reading = (1 << (int)AclOperation.Read) | (1 << (int)AclOperation.Describe) | (1 << (int)AclOperation.DescribeConfigs);
        Assert.Equal((id, reading), (second.Topics[0].TopicId, second.Topics[0].TopicAuthorizedOperations));

        var settings = await Reader.CallAsync<DescribeConfigsResponse>(4, new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = ResourceTypes.Topic, ResourceName = Alias, ConfigurationKeys = null }],
        });
        Assert.Contains(settings.Results[0].Configs, static setting => setting is { Name: "retention.ms", ReadOnly: true });
    }

    [Fact]
    public async Task The_id_of_a_shared_topic_only_reads_and_means_nothing_after_a_revocation()
    {
        var id = await _tenants.AttachAsync();
        var records = (await Owner.ReadAsync("orders")).Records.Memory.ToArray();
        Assert.NotEmpty(records);
        Assert.Equal(records, (await Reader.ReadAsync(Alias)).Records.Memory.ToArray());
        Assert.Equal(records, (await Reader.ReadAsync("", id)).Records.Memory.ToArray());
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await Reader.WriteAsync("", id));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await DeleteAsync());
        Assert.Equal(ErrorCode.None, await Reader.WriteAsync("", (await Reader.FindAsync("own")).TopicId));

        _tenants.Revoke();
        Assert.Equal(ErrorCode.UnknownTopicId, (ErrorCode)(await Reader.ReadAsync("", id)).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicId, await Reader.WriteAsync("", id));
        Assert.Equal(ErrorCode.UnknownTopicId, await DeleteAsync());
        Assert.Equal(records, (await Owner.ReadAsync("orders")).Records.Memory.ToArray());

        async Task<ErrorCode> DeleteAsync() => (ErrorCode)(await Reader.CallAsync<DeleteTopicsResponse>(
            6, new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = null, TopicId = id }] })).Responses[0].ErrorCode;
    }

    [Theory]
    [InlineData(12, false)]
    [InlineData(13, false)]
    [InlineData(13, true)]
    public async Task A_fetch_session_gets_no_record_that_is_written_after_the_revocation(short version, bool isWaiting)
    {
        var request = Side.Fetch(Alias, await _tenants.AttachAsync(), (await Owner.ReadAsync("orders")).HighWatermark);
        request.SessionEpoch = 0;
        var session = (await Reader.CallAsync<FetchResponse>(version, request)).SessionId;
        Assert.NotEqual(0, session);
        var next = new FetchRequest { SessionId = session, SessionEpoch = 1, MinBytes = 1, MaxWaitMs = 50_000 };
        var waiting = isWaiting ? Reader.CallAsync<FetchResponse>(version, next) : null;
        await Owner.WriteAsync("secret");

        _tenants.Revoke();
        await Owner.WriteAsync("orders");
        var answer = await (waiting ?? Reader.CallAsync<FetchResponse>(version, next));
        Assert.Empty(answer.Responses);
        Assert.Equal(0, answer.SessionId);
    }

    [Fact]
    public async Task An_own_topic_with_the_name_of_the_alias_is_hidden_and_keeps_its_records()
    {
        await Reader.CreateAsync(Alias);
        await Reader.WriteAsync(Alias);
        var (ownId, ownEnd) = ((await Reader.FindAsync(Alias)).TopicId, (await Reader.ReadAsync(Alias)).HighWatermark);

        Assert.NotEqual(ownId, await _tenants.AttachAsync());
        Assert.Equal($"own {Alias}", await Reader.ListAsync());
        Assert.Equal(ownEnd / 2, (await Reader.ReadAsync(Alias)).HighWatermark);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await Reader.WriteAsync("", ownId));

        _tenants.Revoke();
        Assert.Equal((ownId, ownEnd), ((await Reader.FindAsync(Alias)).TopicId, (await Reader.ReadAsync(Alias)).HighWatermark));
    }

    [Theory]
    [InlineData("secret", ErrorCode.LeaderNotAvailable)]
    [InlineData("absent", ErrorCode.UnknownTopicOrPartition)]
    public async Task If_the_cluster_lacks_the_granted_topic_no_other_one_is_served_or_created(string topic, ErrorCode error)
    {
        _tenants.Offer(Guid.NewGuid(), topic);
        Assert.Equal(Guid.Empty, await _tenants.AttachAsync(topic));
        var creating = new MetadataRequest { Topics = [new() { Name = Alias }, new() { Name = "new" }], AllowAutoTopicCreation = true };
        var answer = await Reader.CallAsync<MetadataResponse>(3, creating);
        Assert.Equal(error, (ErrorCode)answer.Topics.Single(static one => one.Name == Alias).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, (ErrorCode)(await Reader.ReadAsync(Alias)).ErrorCode);
        await Wait.UntilAsync(async () => await Reader.ListAsync() == "new own");

        _tenants.Ledger.Do(new FederationCommand.DetachTopic(Reader.Name, Alias));
        Assert.Equal(("new own", "orders secret"), (await Reader.ListAsync(), await Owner.ListAsync()));
    }

    [Fact]
    public async Task The_ACLs_of_the_reader_apply_to_the_alias_and_cannot_allow_a_write()
    {
        var id = await _tenants.AttachAsync();
        var all = new Acl(AclResource.Topic, Alias, AclPattern.Literal, Acl.EveryUser, Acl.Wildcard, AclOperation.All, AclPermission.Allow);
        var noReads = all with { Operation = AclOperation.Read, Permission = AclPermission.Deny };
        _tenants.Ledger.Do(new FederationCommand.ChangeAcls(Owner.Name, [noReads with { Name = "orders" }], []));
        _tenants.Ledger.Do(new FederationCommand.ChangeAcls(Reader.Name, [all], []));
        Assert.Equal(0, (await Reader.ReadAsync("", id)).ErrorCode);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await Reader.WriteAsync(Alias));

        _tenants.Ledger.Do(new FederationCommand.ChangeAcls(Reader.Name, [noReads], []));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (ErrorCode)(await Reader.ReadAsync("", id)).ErrorCode);
    }
}
