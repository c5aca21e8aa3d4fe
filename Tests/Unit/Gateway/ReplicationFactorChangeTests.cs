using Federation.Core.Routing;
using Federation.Core.Tenancy.Acls;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Ongoing = Protocol.Wire.Messages.ListPartitionReassignmentsResponse.OngoingTopicReassignment.OngoingPartitionReassignment;

namespace Tests.Unit.Gateway;

/// <summary>A partition on the brokers 1 and 2, of which 2 leads. Only broker 4 is in another rack.</summary>
public sealed class ReplicationFactorChangeTests
{
    private const int Own = Door.NodeId, Alias = VirtualBrokers.FirstAlias;

    [Fact]
    public void The_leader_stays_and_a_new_replica_goes_to_another_rack()
    {
        Assert.Equal([2], Change().Place(0, 1));
        Assert.Equal([1, 2, 4], Change().Place(0, 3));
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Change().WhyRefused(0, [Own, .. Enumerable.Range(Alias, 4)])?.Error);
    }

    [Fact]
    public void A_client_neither_cancels_an_operators_move_nor_takes_replicas_from_a_federated_topic()
    {
        var moving = Change(isFederated: false, new Ongoing { AddingReplicas = [1], RemovingReplicas = [2] });
        Assert.Equal(ErrorCode.ReassignmentInProgress, moving.WhyRefused(0, null)?.Error);
        Assert.Equal(ErrorCode.PolicyViolation, Change(isFederated: true).WhyRefused(0, [Own])?.Error);
        Assert.Null(Change(isFederated: true).WhyRefused(0, [Own, Alias, Alias + 1]));
    }

    [Theory]
    [InlineData(AclResource.Cluster, Acl.ClusterName, ErrorCode.ClusterAuthorizationFailed)]
    [InlineData(AclResource.Topic, "t", ErrorCode.TopicAuthorizationFailed)]
    [InlineData(AclResource.Topic, "other", ErrorCode.None)]
    public void The_client_needs_the_right_to_alter_the_cluster_and_the_topic(AclResource reserved, string name, ErrorCode expected)
    {
        var acls = AclSet.Empty.With([new(reserved, name, AclPattern.Literal, "User:admin", "*", AclOperation.All, AclPermission.Allow)]);
        var access = new RequestAccess(acls, "User:app", "127.0.0.1", static _ => null);
        Assert.Equal(expected, access.Take(new AlterPartitionReassignmentsRequest { Topics = [new() { Name = "t" }] }));
    }

    [Fact]
    public async Task A_client_sees_only_its_own_reassignments_and_no_real_broker()
    {
        List<Ongoing> moves = [new() { Replicas = [31, 32, 33], AddingReplicas = [31], RemovingReplicas = [33] }];
        await using var broker = new FakeBroker();
        broker.Answer = _ => new(new ListPartitionReassignmentsResponse
        {
            Topics = [new() { Name = "demo.t", Partitions = moves }, new() { Name = "other.t", Partitions = moves }],
        });
        await using var door = await Door.OpenAsync(broker);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<ListPartitionReassignmentsResponse>(client, 0, new ListPartitionReassignmentsRequest());
        var move = Assert.Single(Assert.Single(answer.Topics).Partitions);
        Assert.Equal([Own, Alias, Alias + 1], move.Replicas);
        Assert.Equal((Alias + 1, Alias), (Assert.Single(move.AddingReplicas), Assert.Single(move.RemovingReplicas)));
    }

    private static VirtualBrokers Gateways => new("demo", new(Own, "gateway", 9092), []);

    private static ReplicationFactorChange Change(bool isFederated = false, params Ongoing[] ongoing) => new(
        "t",
        [new() { LeaderId = 2, ReplicaNodes = [1, 2], IsrNodes = [1, 2] }],
        ongoing,
        [.. "aaab".Select(static (rack, at) => new MetadataResponse.MetadataResponseBroker { NodeId = at + 1, Rack = $"{rack}" })],
        Gateways,
        Gateways.For(RouteTable.Empty, clientZone: null)) { IsFederated = isFederated };
}
