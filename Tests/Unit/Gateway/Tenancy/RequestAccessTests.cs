using Federation.Core.Connections;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Tenancy;

/// <summary>What ACLs do to requests and answers, API by API.</summary>
public class RequestAccessTests
{
    private static readonly AclSet NoTopics = AclSet.Empty.With(
        [.. new[] { AclResource.Topic, AclResource.Group, AclResource.TransactionalId, AclResource.Cluster }.Select(type => new Acl(
            type, type == AclResource.Cluster ? Acl.ClusterName : "*", AclPattern.Literal, "User:admin", "*", AclOperation.All, AclPermission.Allow))]);

    [Fact]
    public void Every_API_that_tenants_may_call_has_a_rule()
    {
        foreach (var (key, _) in ServedApis.All.Where(api => api.Key != ApiKey.ApiVersions))
        {
            new RequestAccess(NoTopics, "User:alice", "h", _ => null).Take(WireTypes.NewRequest(key));
        }
    }

    [Fact]
    public void What_is_denied_is_taken_out_of_the_request_and_answered_with_an_error()
    {
        var acls = AclSet.Empty.With([new Acl(AclResource.Topic, "secret", AclPattern.Literal, "User:admin", "*", AclOperation.All, AclPermission.Allow)]);
        var access = new RequestAccess(acls, "User:alice", "h", _ => null);
        var request = new ProduceRequest { Acks = -1, TopicData = [new() { Name = "secret", PartitionData = [new() { Index = 3 }] }, new() { Name = "open" }] };
        Assert.Equal(ErrorCode.None, access.Take(request));
        Assert.Equal("open", Assert.Single(request.TopicData).Name);
        Assert.False(access.IsNothingLeft);
        var response = new ProduceResponse { Responses = [new() { Name = "open" }] };
        access.Complete(response);
        var refused = response.Responses[1];
        Assert.Equal(("secret", 3, (short)ErrorCode.TopicAuthorizationFailed), (refused.Name, refused.PartitionResponses[0].Index, refused.PartitionResponses[0].ErrorCode));
        Assert.Equal(access.Refusal, refused.PartitionResponses[0].ErrorMessage);
    }

    [Fact]
    public void A_refusal_says_which_ACL_is_missing_and_never_the_name_of_a_topic_that_the_client_has_only_by_id()
    {
        var access = new RequestAccess(NoTopics, "User:alice", "h", _ => "secret");
        access.Take(new CreateTopicsRequest { Topics = [new() { Name = "orders" }] });
        var response = new CreateTopicsResponse();
        access.Complete(response);
        Assert.Equal(
            "User:alice needs an ACL that allows Create on Topic 'orders', and none that denies it: `kafka-acls.sh --add` or `fed acl add` adds one.", response.Topics[0].ErrorMessage);

        var byId = new RequestAccess(NoTopics, "User:alice", "h", _ => "secret");
        byId.Take(new DeleteTopicsRequest { Topics = [new() { Name = null, TopicId = Guid.NewGuid() }] });
        Assert.Contains("allows Delete on Topic, and", byId.Refusal, StringComparison.Ordinal);

        var group = new RequestAccess(NoTopics, "User:alice", "h", _ => null);
        group.Take(new HeartbeatRequest { GroupId = "g" });
        Assert.Contains("allows Read on Group 'g'", group.Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void Topics_that_a_list_leaves_out_are_no_refusal()
    {
        var access = new RequestAccess(NoTopics, "User:alice", "h", _ => null);
        access.Take(new MetadataRequest { Topics = null });
        access.Complete(new MetadataResponse { Topics = [new() { Name = "secret" }] });
        Assert.Null(access.Refusal);
    }

    [Fact]
    public void Requests_by_id_are_checked_by_name()
    {
        var (secret, unknown) = (Guid.NewGuid(), Guid.NewGuid());
        var access = new RequestAccess(NoTopics, "User:alice", "h", id => id == secret ? "secret" : null);
        Assert.Equal(ErrorCode.None, access.Take(new ProduceRequest { Acks = -1, TopicData = [new() { TopicId = secret, PartitionData = [new()] }, new() { TopicId = unknown, PartitionData = [new()] }] }));
        Assert.True(access.IsNothingLeft);
        var response = new ProduceResponse();
        access.Complete(response);
        Assert.Equal(
            [(short)ErrorCode.TopicAuthorizationFailed, (short)ErrorCode.UnknownTopicId], response.Responses.Select(topic => topic.PartitionResponses[0].ErrorCode));
    }

    [Fact]
    public void Lists_leave_out_what_the_client_may_not_see_and_named_topics_get_an_error()
    {
        var acls = AclSet.Empty.With([new Acl(AclResource.Topic, "secret", AclPattern.Literal, "User:admin", "*", AclOperation.All, AclPermission.Allow)]);
        MetadataResponse Answer(MetadataRequest request)
        {
            var access = new RequestAccess(acls, "User:alice", "h", _ => null);
            access.Take(request);
            var response = new MetadataResponse { Topics = [new() { Name = "open", TopicAuthorizedOperations = 0xffff }] };
            if (request.Topics is null or { Count: 0 } || request.Topics.Exists(topic => topic.TopicId != Guid.Empty))
            {
                response.Topics.Add(new() { Name = "secret", TopicId = new(1, 2, 3, new byte[8]), Partitions = [new()] });
            }

            access.Complete(response);
            return response;
        }

        Assert.Equal(["open"], Answer(new() { Topics = null }).Topics.Select(topic => topic.Name));
        Assert.Equal(["open"], Answer(new() { Topics = [] }).Topics.Select(topic => topic.Name));
        var named = Answer(new() { Topics = [new() { Name = "open" }, new() { Name = "secret" }] }).Topics;
        Assert.Equal([("open", 0), ("secret", (short)ErrorCode.TopicAuthorizationFailed)], named.Select(topic => (topic.Name!, topic.ErrorCode)));
        Assert.Equal(0b1101_1111_1000, named[0].TopicAuthorizedOperations);
        var byId = Answer(new() { Topics = [new() { Name = null, TopicId = new(1, 2, 3, new byte[8]) }] }).Topics[1];
        Assert.Equal((null, (short)ErrorCode.TopicAuthorizationFailed, 0), (byId.Name, byId.ErrorCode, byId.Partitions.Count));
    }

    [Fact]
    public void A_client_that_may_describe_the_cluster_sees_all_groups()
    {
        var acls = AclSet.Empty.With(
        [
            new Acl(AclResource.Group, "secret", AclPattern.Literal, "User:admin", "*", AclOperation.All, AclPermission.Allow),
            new Acl(AclResource.Cluster, Acl.ClusterName, AclPattern.Literal, "User:monitor", "*", AclOperation.Describe, AclPermission.Allow),
        ]);
        Assert.Equal(["open"], Seen("User:alice"));
        Assert.Equal(["open", "secret"], Seen("User:monitor"));

        string[] Seen(string principal)
        {
            var response = new ListGroupsResponse { Groups = [new() { GroupId = "open" }, new() { GroupId = "secret" }] };
            new RequestAccess(acls, principal, "h", _ => null).Complete(response);
            return [.. response.Groups.Select(static group => group.GroupId)];
        }
    }

    [Theory]
    [InlineData(AclOperation.Describe, 1 << (int)AclOperation.Describe)]
    [InlineData(AclOperation.Alter, (1 << (int)AclOperation.Alter) | (1 << (int)AclOperation.Describe))]
    [InlineData(AclOperation.Create, 0)]
    public void A_client_sees_which_operations_it_may_do_with_the_cluster(AclOperation allowed, int expected)
    {
        const int all = 8096;
        var acls = AclSet.Empty.With([new Acl(AclResource.Cluster, Acl.ClusterName, AclPattern.Literal, "User:alice", "*", allowed, AclPermission.Allow)]);
        var access = new RequestAccess(acls, "User:alice", "h", _ => null);
        var (cluster, metadata, notAsked) = (new DescribeClusterResponse { ClusterAuthorizedOperations = all }, new MetadataResponse { ClusterAuthorizedOperations = all }, new MetadataResponse());
        access.Complete(cluster);
        access.Complete(metadata);
        access.Complete(notAsked);
        Assert.Equal((expected, expected, int.MinValue), (cluster.ClusterAuthorizedOperations, metadata.ClusterAuthorizedOperations, notAsked.ClusterAuthorizedOperations));
    }

    [Fact]
    public void A_fetch_session_gives_nothing_that_was_denied_meanwhile()
    {
        var access = new RequestAccess(NoTopics, "User:alice", "h", _ => "secret");
        Assert.Equal(ErrorCode.None, access.Take(new FetchRequest()));
        var response = new FetchResponse
        {
            Responses = [new() { TopicId = Guid.NewGuid(), Partitions = [new() { PartitionIndex = 1, HighWatermark = 7, Records = new(new byte[] { 1 }) }] }],
        };
        access.Complete(response);
        var partition = response.Responses[0].Partitions[0];
        Assert.Equal((1, (short)ErrorCode.TopicAuthorizationFailed, -1, 0), (partition.PartitionIndex, partition.ErrorCode, partition.HighWatermark, partition.Records.LengthBytes));
    }

    [Fact]
    public void Groups_transactions_and_the_cluster_have_errors_of_their_own()
    {
        Assert.Equal(ErrorCode.GroupAuthorizationFailed, Take(new JoinGroupRequest { GroupId = "g" }));
        Assert.Equal(ErrorCode.GroupAuthorizationFailed, Take(new OffsetCommitRequest { GroupId = "g" }));
        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, Take(new InitProducerIdRequest { TransactionalId = "t" }));
        Assert.Equal(ErrorCode.None, Take(new InitProducerIdRequest { TransactionalId = null }));
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, Take(new CreateAclsRequest()));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, Take(new ProduceRequest { Acks = 0, TopicData = [new() { Name = "secret" }] }));

        static ErrorCode Take(Protocol.Wire.Codec.IWireMessage request) => new RequestAccess(NoTopics, "User:alice", "h", _ => null).Take(request);
    }
}
