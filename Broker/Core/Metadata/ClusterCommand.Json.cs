using System.Text.Json.Serialization;

namespace Broker.Core.Metadata;

// The type names in the JSON of commands that brokers forward to the controller.
[JsonDerivedType(typeof(CreateTopics), nameof(CreateTopics))]
[JsonDerivedType(typeof(DeleteTopics), nameof(DeleteTopics))]
[JsonDerivedType(typeof(CreatePartitions), nameof(CreatePartitions))]
[JsonDerivedType(typeof(AlterConfigs), nameof(AlterConfigs))]
[JsonDerivedType(typeof(AllocateProducerIds), nameof(AllocateProducerIds))]
[JsonDerivedType(typeof(OpenMirror), nameof(OpenMirror))]
[JsonDerivedType(typeof(FenceMirror), nameof(FenceMirror))]
[JsonDerivedType(typeof(AlterHome), nameof(AlterHome))]
[JsonDerivedType(typeof(AlterHomes), nameof(AlterHomes))]
[JsonDerivedType(typeof(RegisterBroker), nameof(RegisterBroker))]
[JsonDerivedType(typeof(ChangeBroker), nameof(ChangeBroker))]
[JsonDerivedType(typeof(RemoveBroker), nameof(RemoveBroker))]
[JsonDerivedType(typeof(AlterPartitions), nameof(AlterPartitions))]
[JsonDerivedType(typeof(LeavePartitions), nameof(LeavePartitions))]
[JsonDerivedType(typeof(StampBroker), nameof(StampBroker))]
[JsonDerivedType(typeof(ElectLongestLogs), nameof(ElectLongestLogs))]
[JsonDerivedType(typeof(ReassignPartitions), nameof(ReassignPartitions))]
[JsonDerivedType(typeof(ElectLeaders), nameof(ElectLeaders))]
[JsonDerivedType(typeof(RaiseLeaderEpochs), nameof(RaiseLeaderEpochs))]
[JsonDerivedType(typeof(UpdateFeatures), nameof(UpdateFeatures))]
[JsonDerivedType(typeof(FinalizeFeatures), nameof(FinalizeFeatures))]
public abstract partial record ClusterCommand;

[JsonDerivedType(typeof(Topics), nameof(Topics))]
[JsonDerivedType(typeof(Configs), nameof(Configs))]
[JsonDerivedType(typeof(ProducerIds), nameof(ProducerIds))]
[JsonDerivedType(typeof(MirrorOpened), nameof(MirrorOpened))]
[JsonDerivedType(typeof(Fenced), nameof(Fenced))]
[JsonDerivedType(typeof(HomeAltered), nameof(HomeAltered))]
[JsonDerivedType(typeof(HomesAltered), nameof(HomesAltered))]
[JsonDerivedType(typeof(Registered), nameof(Registered))]
[JsonDerivedType(typeof(Done), nameof(Done))]
[JsonDerivedType(typeof(Operations), nameof(Operations))]
[JsonDerivedType(typeof(Partitions), nameof(Partitions))]
public abstract partial record ClusterReply;
