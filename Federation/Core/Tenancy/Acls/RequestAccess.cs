using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy.Acls;

/// <summary>
/// Applies a tenant's ACLs to one request and its response, both with the tenant's own names. Forbidden topics and groups are removed from the request before it is
/// forwarded, and get Kafka's authorization error in the response. One instance per request; not thread-safe.
/// </summary>
/// <param name="acls">The tenant's ACLs.</param>
/// <param name="principal">The client's principal, including "User:".</param>
/// <param name="host">The client's address.</param>
/// <param name="topicName">Returns the topic's name for an id that the tenant sees; null if the id is unknown.</param>
/// <param name="otherTopicName">Returns a topic's second name; null if it has none. If this function is null, no topic has a second name.</param>
public sealed partial class RequestAccess(
    AclSet acls, string principal, string host, Func<Guid, string?> topicName, Func<string, string?>? otherTopicName = null)
{
    private const sbyte GroupKey = 0;

    private readonly List<Action<IWireMessage>> _refused = [];
    private Denial _denied;
    private bool _asksForAll;
    private int _left;

    /// <summary>
    /// Why something that the request names was refused, and how to change that; null if nothing was. Known after <see cref="Take(IWireMessage)"/>; for Fetch, after
    /// <see cref="Complete"/>.
    /// </summary>
    public string? Refusal { get; private set; }

    /// <summary>Whether everything in the request was forbidden, so that there is nothing to forward to a broker.</summary>
    public bool IsNothingLeft => _refused.Count > 0 && _left == 0;

    /// <summary>The tenant's attached topics. Whatever the ACLs say, clients may only read and describe them.</summary>
    internal AttachedTopics Attached { get; init; } = AttachedTopics.None;

    /// <summary>Whether the client may change ACLs, passwords and quotas without an ACL.</summary>
    internal bool IsOwner { get; init; }

    /// <summary>Whether requests of an API need a permission even in a tenant without ACLs.</summary>
    internal static bool Manages(ApiKey api) =>
        api is ApiKey.CreateAcls or ApiKey.DeleteAcls or ApiKey.AlterUserScramCredentials or ApiKey.AlterClientQuotas;

    /// <summary>Whether the client may do something with a resource of its tenant.</summary>
    public bool May(AclOperation operation, AclResource resource, string name) => !IsOnlyForOwner(operation, resource, name)
        && acls.Allows(principal, host, operation, resource, name, resource == AclResource.Topic ? otherTopicName?.Invoke(name) : null);

    /// <summary>
    /// Removes forbidden items from the request. Returns None if the rest can be forwarded, otherwise the error with which to answer the whole request.
    /// </summary>
    public ErrorCode Take(IWireMessage request)
    {
        var error = Check(request);
        Refusal = error == ErrorCode.None ? Refusal : _denied.Why;
        return error;
    }

    private ErrorCode Check(IWireMessage request) => request switch
    {
        ProduceRequest produce => Take(produce),
        MetadataRequest metadata => Take(metadata),
        CreateTopicsRequest create => Take(create),
        DeleteTopicsRequest delete => Take(delete),
        CreatePartitionsRequest partitions => Take(partitions),
        ListOffsetsRequest offsets => Take(offsets),
        OffsetForLeaderEpochRequest epochs => Take(epochs),
        DeleteRecordsRequest records => Take(records),
        DescribeConfigsRequest configs => Take(configs),
        IncrementalAlterConfigsRequest configs => Take(configs),
        AlterConfigsRequest configs => Take(configs),
        DescribeTopicPartitionsRequest partitions => Take(partitions),
        OffsetCommitRequest commit => Take(commit),
        OffsetDeleteRequest delete => Take(delete),
        OffsetFetchRequest fetch => Take(fetch),
        FindCoordinatorRequest find => Take(find),
        JoinGroupRequest join => Group(AclOperation.Read, join.GroupId),
        SyncGroupRequest sync => Group(AclOperation.Read, sync.GroupId),
        HeartbeatRequest beat => Group(AclOperation.Read, beat.GroupId),
        LeaveGroupRequest leave => Group(AclOperation.Read, leave.GroupId),
        DescribeGroupsRequest groups => Take(groups),
        DeleteGroupsRequest groups => Take(groups),
        ConsumerGroupHeartbeatRequest beat => Member(beat.GroupId, beat.SubscribedTopicNames),
        ShareGroupHeartbeatRequest beat => Member(beat.GroupId, beat.SubscribedTopicNames),
        ConsumerGroupDescribeRequest groups => Take(groups),
        ShareGroupDescribeRequest groups => Take(groups),
        DescribeShareGroupOffsetsRequest offsets => Take(offsets),
        AlterShareGroupOffsetsRequest offsets => Take(offsets),
        DeleteShareGroupOffsetsRequest offsets => Take(offsets),

        // The gateway checks the topics of the whole session: see CheckRead.
        ShareFetchRequest fetch => Group(AclOperation.Read, fetch.GroupId ?? ""),
        ShareAcknowledgeRequest acknowledge => Group(AclOperation.Read, acknowledge.GroupId ?? ""),

        // Without a transactional id, a producer id needs no permission: produce requests are checked for each topic.
        InitProducerIdRequest { TransactionalId: { Length: > 0 } id } => Transaction(id),
        InitProducerIdRequest => ErrorCode.None,
        AddPartitionsToTxnRequest add => Take(add),
        AddOffsetsToTxnRequest add => Offsets(add.TransactionalId, add.GroupId),
        TxnOffsetCommitRequest commit => Take(commit),
        EndTxnRequest end => Transaction(end.TransactionalId),
        DescribeTransactionsRequest transactions => Take(transactions),
        DescribeProducersRequest producers => Take(producers),
        WriteTxnMarkersRequest markers => Take(markers),

        // The responses are filtered instead, because they may contain topics or groups that the request does not name.
        FetchRequest or ListGroupsRequest or ListTransactionsRequest => ErrorCode.None,

        // Kafka requires no permission for this.
        DescribeClusterRequest => ErrorCode.None,
        ListConfigResourcesRequest => Cluster(AclOperation.DescribeConfigs),
        DescribeLogDirsRequest or ListPartitionReassignmentsRequest => Cluster(AclOperation.Describe),
        AlterPartitionReassignmentsRequest reassign => Take(reassign),
        DescribeAclsRequest or DescribeUserScramCredentialsRequest => Cluster(AclOperation.Describe),
        DescribeClientQuotasRequest => Cluster(AclOperation.DescribeConfigs),
        AlterClientQuotasRequest => Manage(AclOperation.AlterConfigs),
        CreateAclsRequest or DeleteAclsRequest or AlterUserScramCredentialsRequest => Manage(AclOperation.Alter),
        _ => throw new WireFormatException($"{request.GetType().Name} has no rule about who may send it"),
    };

    /// <summary>Removes what the client may not see from the response, and adds the errors for the items that were removed from the request.</summary>
    public void Complete(IWireMessage response)
    {
        Filter(response);
        foreach (var add in _refused)
        {
            add(response);
        }

        _refused.Clear();
    }

    private bool IsShared(string topic) => Attached.ByAlias(topic) is not null;

    private bool IsOnlyForOwner(AclOperation operation, AclResource resource, string name) => resource == AclResource.Topic
        && operation is not (AclOperation.Read or AclOperation.Describe or AclOperation.DescribeConfigs) && IsShared(name);

    private ErrorCode Cluster(AclOperation operation) => Demand(operation, AclResource.Cluster, Acl.ClusterName, ErrorCode.ClusterAuthorizationFailed);

    private ErrorCode Manage(AclOperation operation)
    {
        if (IsOwner || acls.AllowsToManage(principal, host, operation))
        {
            return ErrorCode.None;
        }

        _denied = new(principal, operation, AclResource.Cluster, Acl.ClusterName);
        return ErrorCode.ClusterAuthorizationFailed;
    }

    private ErrorCode Group(AclOperation operation, string group) => Demand(operation, AclResource.Group, group, ErrorCode.GroupAuthorizationFailed);

    private ErrorCode Transaction(string id, AclOperation operation = AclOperation.Write) =>
        Demand(operation, AclResource.TransactionalId, id, ErrorCode.TransactionalIdAuthorizationFailed);

    /// <summary>The authorization error for a topic, found by its name, or by its id in versions without names.</summary>
    private ErrorCode Topic(AclOperation operation, string? name, Guid id = default)
    {
        if ((string.IsNullOrEmpty(name) && id != Guid.Empty ? topicName(id) : name) is { } known)
        {
            return Demand(operation, AclResource.Topic, known, ErrorCode.TopicAuthorizationFailed, isNamed: !string.IsNullOrEmpty(name));
        }

        _denied = default;
        return ErrorCode.UnknownTopicId;
    }

    /// <summary>Returns None if the client may do this. Otherwise returns the error, and remembers what was denied.</summary>
    /// <param name="isNamed">Whether the request has the name. If it has only an id, the client must not learn the name.</param>
    private ErrorCode Demand(AclOperation operation, AclResource resource, string name, ErrorCode error, bool isNamed = true)
    {
        if (May(operation, resource, name))
        {
            return ErrorCode.None;
        }

        _denied = new(principal, operation, resource, isNamed ? name : "") { IsShared = IsOnlyForOwner(operation, resource, name) };
        return error;
    }

    /// <summary>Removes forbidden items from a list of the request, and remembers how to add their errors to the response.</summary>
    private void Take<TItem, TResponse>(List<TItem>? items, Func<TItem, ErrorCode> check, Action<TResponse, TItem, short> answer)
        where TResponse : class, IWireMessage => Take<TItem, TResponse>(items, check, (response, item, error, _) => answer(response, item, error));

    /// <summary>The same for responses that also have the reason.</summary>
    private void Take<TItem, TResponse>(List<TItem>? items, Func<TItem, ErrorCode> check, Action<TResponse, TItem, short, Denial> answer)
        where TResponse : class, IWireMessage
    {
        items?.RemoveAll(item =>
        {
            var error = check(item);
            if (error == ErrorCode.None)
            {
                return false;
            }

            var denied = _denied;
            Refusal ??= denied.Why;
            _refused.Add(response => answer((TResponse)response, item, (short)error, denied));
            return true;
        });
        _left += items?.Count ?? 0;
    }
}
