using System.Collections.Immutable;
using Protocol.Wire;

namespace Federation.Core.Connections;

/// <summary>One API that a gateway lets through, and why it may.</summary>
/// <param name="Key">The API.</param>
/// <param name="Reason">What makes it safe for a tenant: how its names are mapped and what is held back.</param>
public readonly record struct ServedApi(ApiKey Key, string Reason)
{
    /// <summary>Whether the gateway answers it itself, regardless of which APIs the brokers support.</summary>
    public bool IsOwn { get; init; }

    /// <summary>The highest version that tenants may use; null: every known one.</summary>
    public short? MaxVersion { get; init; }
}

/// <summary>
/// The APIs that tenants may call. What is not listed is refused by closing the connection, as Kafka does with unknown keys: an API that
/// nobody thought about could show one tenant's names to another. Private APIs (20000 and above) are never listed.
/// </summary>
public static class ServedApis
{
    /// <summary>All of them, by rising key.</summary>
    public static ImmutableArray<ServedApi> All { get; } =
    [
        new(ApiKey.Produce, "topics mapped by name or id; batches pass unchanged; those with another tenant's producer id, and transactional ones for another home, are refused"),
        new(ApiKey.Fetch, "topics mapped by name or id; replica ids refused; sessions bound to the tenant that opened them"),
        new(ApiKey.ListOffsets, "topics mapped by name"),
        new(ApiKey.Metadata, "topics mapped; all-topics lists filtered; brokers replaced by the gateways"),
        new(ApiKey.OffsetCommit, "group and topics mapped"),
        new(ApiKey.OffsetFetch, "groups and topics mapped; all-topics answers filtered"),
        new(ApiKey.FindCoordinator, "group or transactional id mapped; the coordinator is a gateway; share keys refused"),
        new(ApiKey.JoinGroup, "group mapped, and the topics inside the consumer protocol"),
        new(ApiKey.Heartbeat, "group mapped"),
        new(ApiKey.LeaveGroup, "group mapped"),
        new(ApiKey.SyncGroup, "group mapped, and the topics inside the consumer protocol"),
        new(ApiKey.DescribeGroups, "groups mapped, and the topics inside the consumer protocol; members' hosts hidden"),
        new(ApiKey.ListGroups, "filtered to the tenant's groups"),
        new(ApiKey.ApiVersions, "answered by the gateway") { IsOwn = true },
        new(ApiKey.CreateTopics, "topics mapped; names too long behind the prefix and Kafka's internal names refused"),
        new(ApiKey.DeleteTopics, "topics mapped by name or id"),
        new(ApiKey.DeleteRecords, "topics mapped by name"),
        new(ApiKey.InitProducerId, "transactional id mapped; ids of producers without one are marked as the tenant's"),
        new(ApiKey.OffsetForLeaderEpoch, "topics mapped by name"),
        new(ApiKey.AddPartitionsToTxn, "transactional id and topics mapped; topics with another home refused; later versions are for brokers") { MaxVersion = 3 },
        new(ApiKey.AddOffsetsToTxn, "transactional id and group mapped"),
        new(ApiKey.EndTxn, "transactional id mapped"),
        new(ApiKey.WriteTxnMarkers, "topics mapped by name; only aborts"),
        new(ApiKey.TxnOffsetCommit, "transactional id, group and topics mapped; the producer id must be that of the transactional id"),
        new(ApiKey.DescribeAcls, "the tenant's own ACLs, from the control ledger") { IsOwn = true },
        new(ApiKey.CreateAcls, "the tenant's own ACLs, in the control ledger") { IsOwn = true },
        new(ApiKey.DeleteAcls, "the tenant's own ACLs, in the control ledger") { IsOwn = true },
        new(ApiKey.DescribeConfigs, "topics and groups mapped; the broker's settings without addresses, paths and secrets"),
        new(ApiKey.AlterConfigs, "topics and groups mapped; the broker's settings refused, all tenants share them"),
        new(ApiKey.DescribeLogDirs, "topics mapped, others left out; paths and the size of disks hidden"),
        new(ApiKey.CreatePartitions, "topics mapped by name"),
        new(ApiKey.DeleteGroups, "groups mapped"),
        new(ApiKey.IncrementalAlterConfigs, "topics and groups mapped; the broker's settings refused, all tenants share them"),
        new(ApiKey.AlterPartitionReassignments, "topics mapped by name; only the number of replicas changes; the gateway chooses brokers"),
        new(ApiKey.ListPartitionReassignments, "topics mapped, others left out; brokers replaced by the gateways"),
        new(ApiKey.OffsetDelete, "group and topics mapped"),
        new(ApiKey.DescribeClientQuotas, "the tenant's own applications and client ids, from the control ledger") { IsOwn = true },
        new(ApiKey.AlterClientQuotas, "the tenant's own applications and client ids, in the control ledger") { IsOwn = true },
        new(ApiKey.DescribeUserScramCredentials, "the tenant's own credentials, from the control ledger") { IsOwn = true },
        new(ApiKey.AlterUserScramCredentials, "the tenant's own credentials, in the control ledger") { IsOwn = true },
        new(ApiKey.DescribeCluster, "brokers replaced by the gateways"),
        new(ApiKey.DescribeProducers, "topics mapped by name"),
        new(ApiKey.DescribeTransactions, "transactional ids and topics mapped; internal topics left out"),
        new(ApiKey.ListTransactions, "filtered to the tenant's transactional ids; the pattern is matched by the gateway"),
        new(ApiKey.ConsumerGroupHeartbeat, "group and topics mapped; a regular expression is matched by the gateway, and the cluster gets the topics"),
        new(ApiKey.ConsumerGroupDescribe, "groups and topics mapped; members' hosts hidden"),
        new(ApiKey.ListConfigResources, "filtered to the tenant's topics and groups, and the gateways"),
        new(ApiKey.DescribeTopicPartitions, "topics mapped, in the cursor too; pages of all topics begin and end with the tenant's"),
        new(ApiKey.ShareGroupHeartbeat, "group and topics mapped; ids of bundles refused"),
        new(ApiKey.ShareGroupDescribe, "groups and topics mapped; members' hosts hidden"),
        new(ApiKey.ShareFetch, "group mapped, and topics by id; the gateway keeps the session, and has its own with each broker"),
        new(ApiKey.ShareAcknowledge, "group mapped, and topics by id; sent in the gateway's own sessions"),
        new(ApiKey.DescribeShareGroupOffsets, "groups and topics mapped"),
        new(ApiKey.AlterShareGroupOffsets, "group and topics mapped; ids of bundles refused"),
        new(ApiKey.DeleteShareGroupOffsets, "group and topics mapped"),
    ];
}
