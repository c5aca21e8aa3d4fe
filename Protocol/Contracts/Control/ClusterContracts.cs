using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Answer of `GET /v1/cluster`: the region's broker cluster and its problems.</summary>
/// <param name="Controller">The node that leads the cluster's metadata log; -1 if there is none. Then the numbers of partitions are those from before it was lost.</param>
/// <param name="Offline">Partitions without a leader: they accept no reads or writes.</param>
/// <param name="UnderMinIsr">Partitions with fewer in-sync replicas than min.insync.replicas: writes with acks=all are refused.</param>
/// <param name="UnderReplicated">Partitions with a replica that is not in sync.</param>
/// <param name="Moves">Moves of replicas to other brokers that are in progress; absent if there are none.</param>
public sealed record ClusterResource(
    string ClusterId,
    int Controller,
    ClusterBroker[] Brokers,
    int Topics,
    int Partitions,
    PartitionNames Offline,
    PartitionNames UnderMinIsr,
    PartitionNames UnderReplicated,
    ReplicaMove[]? Moves = null);

/// <summary>A registered broker.</summary>
/// <param name="State">running or fenced. A fenced broker is down or starting. In a cluster without a controller: unreachable or no-controller.</param>
/// <param name="Leads">The number of partitions that the broker leads.</param>
/// <param name="Replicas">The number of partitions with a replica on the broker.</param>
public sealed record ClusterBroker(int Id, string Address, string? Rack, string State, int Leads, int Replicas);

/// <summary>The number of partitions, and the names of the first ones as topic-index.</summary>
public sealed record PartitionNames(int Count, string[] First);

/// <summary>A partition whose replicas move to other brokers.</summary>
/// <param name="Topic">The topic's name on the cluster, which begins with its tenant.</param>
/// <param name="Replicas">The brokers that have the replicas after the move, the preferred leader first.</param>
/// <param name="Adding">Brokers that get a replica. None if only the preferred leader changes.</param>
/// <param name="Removing">Brokers that lose their replica.</param>
/// <param name="LeftBytes">About how much the new replicas still have to copy; absent if unknown.</param>
public sealed record ReplicaMove(string Topic, int Partition, int[] Replicas, int[] Adding, int[] Removing, long? LeftBytes = null);

/// <summary>Answer of `POST` and `DELETE /v1/cluster/moves`: the moves that begin or are cancelled.</summary>
public sealed record ReplicaMoveList(ReplicaMove[] Moves)
{
    /// <summary>
    /// How many of the moves begin now, the first ones: as many as the parameter `atMost` allows. Repeat the request when they have ended. Absent: all moves begin.
    /// </summary>
    public int? Begun { get; init; }

    /// <summary>The brokers that may have replicas afterwards. Absent for the moves of one topic, and for cancelled moves.</summary>
    public BrokerBytes[]? Brokers { get; init; }
}

/// <summary>The size of a broker's replicas, now and after all moves of a plan.</summary>
public sealed record BrokerBytes(int Id, long Bytes, long PlannedBytes);

/// <summary>Body of `POST /v1/cluster/moves`: spreads bytes and preferred leaders evenly over the brokers.</summary>
public sealed record MoveReplicasBody
{
    /// <summary>Move only this topic's replicas. Absent: the replicas of all topics.</summary>
    public string? Topic { get; init; }

    /// <summary>The topic's tenant. Absent: demo.</summary>
    public string? Tenant { get; init; }

    /// <summary>The brokers that have the replicas afterwards. Absent: all.</summary>
    public int[]? Brokers { get; init; }

    /// <summary>Brokers that have none of the replicas afterwards.</summary>
    public int[]? Without { get; init; }

    /// <summary>The new number of replicas of each partition. Absent: it does not change.</summary>
    public int? Replicas { get; init; }

    /// <summary>Only return the moves that are needed.</summary>
    public bool DryRun { get; init; }
}

/// <summary>Answer of `GET /v1/topics/NAME/partitions`: a topic's partitions in this region's cluster.</summary>
public sealed record PartitionList(PartitionResource[] Partitions);

/// <summary>A partition in a region's cluster.</summary>
/// <param name="Leader">The broker that leads; -1 if the partition is offline.</param>
/// <param name="Replicas">The brokers that have a replica, the preferred leader first.</param>
/// <param name="InSync">The brokers whose replica is in sync (ISR).</param>
/// <param name="Move">Where its replicas move; absent if they stay.</param>
public sealed record PartitionResource(int Partition, int Leader, int[] Replicas, int[] InSync, ReplicaMove? Move = null);

/// <summary>Answer of `GET /v1/clusters`: the clusters of all regions.</summary>
public sealed record MemberClusterList(MemberClusterResource[] Clusters);

/// <summary>One of a region's clusters.</summary>
/// <param name="Name">That of a region's default cluster is the region's.</param>
/// <param name="State">active, draining, imported, reserved (its brokers have started, and no operator has added it) or region-removed.</param>
/// <param name="Tenants">The number of tenants that live on it.</param>
public sealed record MemberClusterResource(string Name, string Region, string State, int Tenants)
{
    /// <summary>federation or kafka; absent while it is unknown.</summary>
    public string? Kind { get; init; }

    public string? ClusterId { get; init; }

    /// <summary>The addresses with which it was added; absent for a default cluster, whose addresses are in the configuration files.</summary>
    public string[]? Bootstrap { get; init; }

    /// <summary>The tenant as which it was imported.</summary>
    public string? Owner { get; init; }

    /// <summary>The brokers that run; absent if it does not answer.</summary>
    public int? Brokers { get; init; }

    /// <summary>The partitions of its topics, without internal ones; absent if it does not answer.</summary>
    public int? Partitions { get; init; }

    /// <summary>Why it does not answer; absent if it does.</summary>
    public string? Problem { get; init; }
}

/// <summary>Body of `POST /v1/clusters`. The settings for TLS and SASL are those of a Kafka client.</summary>
public sealed record AddClusterBody
{
    /// <summary>1 to 32 of a-z, 0-9 and '-', beginning with a letter.</summary>
    public string? Name { get; init; }

    /// <summary>Absent: the region in which its brokers have started, or which has it already.</summary>
    public string? Region { get; init; }

    /// <summary>Some brokers as host:port. Absent: those that `fed run` has started with this cluster's name.</summary>
    public string[]? Bootstrap { get; init; }

    /// <summary>PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. Absent: PLAINTEXT, or with <see cref="Update"/>, the present settings.</summary>
    public string? SecurityProtocol { get; init; }

    /// <summary>PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM.</summary>
    public string? SaslMechanism { get; init; }

    public string? Username { get; init; }

    public string? Password { get; init; }

    /// <summary>
    /// For OAUTHBEARER, whose client id and secret are the user name and the password: token-endpoint, token-authority as PEM, scope and
    /// extensions. For AWS_MSK_IAM: aws-region, aws-role and aws-profile.
    /// </summary>
    public Dictionary<string, string>? Tokens { get; init; }

    /// <summary>The CA certificates as PEM. Absent: those that the operating system trusts.</summary>
    public string? Authority { get; init; }

    /// <summary>A client certificate as PEM, if the brokers ask for one.</summary>
    public string? Certificate { get; init; }

    /// <summary>Its key as PEM, not encrypted.</summary>
    public string? Key { get; init; }

    /// <summary>Give it no new tenants.</summary>
    public bool Drain { get; init; }

    /// <summary>The cluster is a member already, and gets these addresses or credentials.</summary>
    public bool Update { get; init; }

    /// <summary>Only check the cluster.</summary>
    public bool DryRun { get; init; }

    /// <summary>Without the password and the key, which a record would print.</summary>
    public override string ToString() => $"cluster {Name}";
}

/// <summary>Answer of the requests that add, drain and remove a cluster.</summary>
/// <param name="Tenants">The tenants that live on it; after a removal, those that have got another cluster.</param>
/// <param name="Notes">What the operator should know.</param>
public sealed record ClusterChange(MemberClusterResource Cluster, string[] Tenants, string[] Notes);

/// <summary>The JSON of clusters: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ClusterResource))]
[JsonSerializable(typeof(MoveReplicasBody))]
[JsonSerializable(typeof(ReplicaMoveList))]
[JsonSerializable(typeof(PartitionList))]
[JsonSerializable(typeof(MemberClusterList))]
[JsonSerializable(typeof(AddClusterBody))]
[JsonSerializable(typeof(ClusterChange))]
public sealed partial class ClusterJson : JsonSerializerContext;
