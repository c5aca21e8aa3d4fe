using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Tenancy;

/// <summary>The ACLs that transactions need. Every resource has an ACL for another user, so alice may do only what a test allows.</summary>
public class TransactionAccessTests
{
    private static readonly Acl WriteId = Allow(AclResource.TransactionalId, "t", AclOperation.Write);
    private static readonly Acl ReadGroup = Allow(AclResource.Group, "g", AclOperation.Read);

    [Fact]
    public void A_producer_needs_to_write_its_transactional_id_and_to_read_the_group_of_its_offsets()
    {
        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, Alice().Take(new EndTxnRequest { TransactionalId = "t" }));
        Assert.Equal(ErrorCode.None, Alice(WriteId).Take(new EndTxnRequest { TransactionalId = "t" }));
        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, Alice().Take(new AddPartitionsToTxnRequest { V3AndBelowTransactionalId = "t" }));
        foreach (var (access, expected) in new[]
        {
            (Alice(ReadGroup), ErrorCode.TransactionalIdAuthorizationFailed), (Alice(WriteId), ErrorCode.GroupAuthorizationFailed), (Alice(WriteId, ReadGroup), ErrorCode.None),
        })
        {
            Assert.Equal(expected, access.Take(new AddOffsetsToTxnRequest { TransactionalId = "t", GroupId = "g" }));
            Assert.Equal(expected, access.Take(new TxnOffsetCommitRequest { TransactionalId = "t", GroupId = "g" }));
        }
    }

    [Fact]
    public void No_partition_is_added_if_one_topic_is_forbidden()
    {
        var access = Alice(WriteId, Allow(AclResource.Topic, "open", AclOperation.Write));
        access.Take(new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = "t",
            V3AndBelowTopics = [new() { Name = "open", Partitions = [0] }, new() { Name = "secret", Partitions = [0] }],
        });
        Assert.True(access.IsNothingLeft);
        Assert.Contains("Write on Topic 'secret'", access.Refusal, StringComparison.Ordinal);
        var response = new AddPartitionsToTxnResponse();
        access.Complete(response);
        Assert.Equal(
            [ErrorCode.OperationNotAttempted, ErrorCode.TopicAuthorizationFailed],
            response.ResultsByTopicV3AndBelow.Select(topic => (ErrorCode)topic.ResultsByPartition[0].PartitionErrorCode));
    }

    [Fact]
    public void Offsets_and_producers_are_only_for_topics_that_the_client_may_read()
    {
        var access = Alice(WriteId, ReadGroup, Allow(AclResource.Topic, "open", AclOperation.Read), Allow(AclResource.Topic, "secret", AclOperation.Describe));
        var commit = new TxnOffsetCommitRequest { TransactionalId = "t", GroupId = "g", Topics = [new() { Name = "open" }, new() { Name = "secret" }] };
        var describe = new DescribeProducersRequest { Topics = [new() { Name = "open" }, new() { Name = "secret" }] };
        access.Take(commit);
        access.Take(describe);
        Assert.Equal(("open", "open"), (Assert.Single(commit.Topics).Name, Assert.Single(describe.Topics).Name));
    }

    [Fact]
    public void An_idempotency_key_is_searched_only_in_topics_that_the_client_may_write()
    {
        var access = Alice(Allow(AclResource.Topic, "in", AclOperation.Read), Allow(AclResource.Topic, "out", AclOperation.Write));
        var id = global::Kernel.Ids.KeyedProducerIds.Of(1);
        var describe = new DescribeProducersRequest
        {
            Topics = [new() { Name = "in", KeyedProducerId = id }, new() { Name = "out", KeyedProducerId = id }, new() { Name = "out" }],
        };
        access.Take(describe);
        Assert.Equal([("out", id)], describe.Topics.Select(static topic => (topic.Name, topic.KeyedProducerId)));
    }

    [Fact]
    public void Lists_and_descriptions_have_only_what_the_client_may_describe()
    {
        var access = Alice(WriteId, Allow(AclResource.Topic, "open", AclOperation.Describe));
        var list = new ListTransactionsResponse { TransactionStates = [new() { TransactionalId = "t" }, new() { TransactionalId = "u" }] };
        access.Complete(list);
        Assert.Equal("t", Assert.Single(list.TransactionStates).TransactionalId);

        access.Take(new DescribeTransactionsRequest { TransactionalIds = ["t", "u"] });
        var described = new DescribeTransactionsResponse { TransactionStates = [new() { TransactionalId = "t", Topics = [new() { Topic = "open" }, new() { Topic = "secret" }] }] };
        access.Complete(described);
        Assert.Equal("open", Assert.Single(described.TransactionStates[0].Topics).Topic);
        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, (ErrorCode)described.TransactionStates[1].ErrorCode);
    }

    [Theory]
    [InlineData(AclOperation.Describe, ErrorCode.ClusterAuthorizationFailed)]
    [InlineData(AclOperation.Alter, ErrorCode.None)]
    [InlineData(AclOperation.ClusterAction, ErrorCode.None)]
    public void An_abort_needs_a_permission_for_the_cluster(AclOperation operation, ErrorCode expected) =>
        Assert.Equal(expected, Alice(Allow(AclResource.Cluster, Acl.ClusterName, operation)).Take(new WriteTxnMarkersRequest()));

    private static Acl Allow(AclResource resource, string name, AclOperation operation, string user = "User:alice") =>
        new(resource, name, AclPattern.Literal, user, "*", operation, AclPermission.Allow);

    private static RequestAccess Alice(params Acl[] own)
    {
        var others = new[] { AclResource.Topic, AclResource.Group, AclResource.TransactionalId, AclResource.Cluster }
            .Select(static type => Allow(type, type == AclResource.Cluster ? Acl.ClusterName : "*", AclOperation.All, "User:admin"));
        return new(AclSet.Empty.With([.. others, .. own]), "User:alice", "h", _ => null);
    }
}
