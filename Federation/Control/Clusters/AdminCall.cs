using System.Text.Json.Serialization;
using Federation.Control.Groups;
using Protocol.Contracts.Control;

namespace Federation.Control.Clusters;

/// <summary>
/// A step of an operator's request that a region carries out with Kafka's admin requests. Names are the cluster's. It is sent to other
/// regions as JSON, so kinds and members are added, never changed.
/// </summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
[JsonDerivedType(typeof(AlterTopic), "alterTopic")]
[JsonDerivedType(typeof(DeleteTopic), "deleteTopic")]
[JsonDerivedType(typeof(DeleteRecords), "deleteRecords")]
[JsonDerivedType(typeof(ReadPartitions), "readPartitions")]
[JsonDerivedType(typeof(ReadTopicSettings), "readTopicSettings")]
[JsonDerivedType(typeof(ReadBrokerSettings), "readBrokerSettings")]
[JsonDerivedType(typeof(ReadMembers), "readMembers")]
internal abstract record AdminCall
{
    /// <summary>A call that changes a topic.</summary>
    public abstract record Change(string Topic) : AdminCall;

    /// <summary>Changes a topic that is not federated. Returns <see cref="AdminAnswer.Configs"/>.</summary>
    public sealed record AlterTopic(string Topic, IReadOnlyDictionary<string, string?> Settings, int? Partitions) : Change(Topic);

    /// <summary>Deletes a topic that is not federated.</summary>
    public sealed record DeleteTopic(string Topic) : Change(Topic);

    /// <summary>Raises the log starts of some partitions in the topic's home. Returns <see cref="AdminAnswer.Starts"/>.</summary>
    public sealed record DeleteRecords(string Topic, Dictionary<int, long> Starts, bool ValidateOnly) : Change(Topic);

    /// <summary>Returns <see cref="AdminAnswer.Partitions"/>.</summary>
    public sealed record ReadPartitions(string Topic) : AdminCall;

    /// <summary>Returns <see cref="AdminAnswer.Settings"/>.</summary>
    public sealed record ReadTopicSettings(string Topic) : AdminCall;

    /// <summary>Returns <see cref="AdminAnswer.Settings"/>.</summary>
    public sealed record ReadBrokerSettings(int Broker) : AdminCall;

    /// <summary>Returns <see cref="AdminAnswer.Members"/>, without their hosts.</summary>
    public sealed record ReadMembers(string Group) : AdminCall;
}

/// <summary>The result of an <see cref="AdminCall"/>.</summary>
internal sealed record AdminAnswer
{
    public Refusal? Refusal { get; init; }

    public Dictionary<string, string> Configs { get; init; } = [];

    public NewStart[] Starts { get; init; } = [];

    /// <summary>Null if the cluster lacks the topic.</summary>
    public PartitionList? Partitions { get; init; }

    public SettingResource[] Settings { get; init; } = [];

    public MemberResource[] Members { get; init; } = [];
}

/// <summary>Where a partition's log starts after a deletion, or why its leader has not confirmed that.</summary>
internal sealed record NewStart(int Partition, long Offset, string? Problem);
