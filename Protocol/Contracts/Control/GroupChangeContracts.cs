namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/groups/NAME/reset`.</summary>
/// <param name="To">earliest, latest, offset, time or shift.</param>
/// <param name="Value">The offset, the time in milliseconds since the Unix epoch, or the number of offsets to add.</param>
/// <param name="Topics">Absent: all topics that the group has offsets for.</param>
/// <param name="Create">Create the group if no region has it.</param>
/// <param name="SkipUnreachable">Continue without the regions that do not answer.</param>
public sealed record ResetGroupBody(
    string? To, long? Value = null, ResetTopic[]? Topics = null, bool DryRun = false, bool Create = false, bool SkipUnreachable = false);

/// <summary>A topic whose offsets are reset.</summary>
/// <param name="Partitions">Absent: all.</param>
public sealed record ResetTopic(string? Name, int[]? Partitions = null);

/// <summary>The change of a group's offset in one region.</summary>
/// <param name="From">Absent if the group had none.</param>
/// <param name="State">planned, done or failed.</param>
public sealed record OffsetChange(string Region, string Topic, int Partition, long? From, long To, string State, string? Remark = null);

/// <summary>Answer of `POST /v1/groups/NAME/reset`.</summary>
/// <param name="Notes">What the operator should know.</param>
/// <param name="Troubles">What was not done. If there are any, the status is 202.</param>
public sealed record GroupReset(OffsetChange[] Offsets, string[] Notes, string[] Troubles);

/// <summary>Answer of `DELETE /v1/groups/NAME`.</summary>
/// <param name="Regions">The regions that have deleted the group.</param>
/// <param name="Notes">What the operator should know.</param>
/// <param name="Troubles">What was not done. If there are any, the status is 202.</param>
public sealed record GroupDeletion(string[] Regions, string[] Notes, string[] Troubles);

/// <summary>Body of `POST /v1/groups/NAME/park`.</summary>
/// <param name="DeadLetterTopic">Absent: `dlq.` and the record's topic.</param>
/// <param name="Earlier">What happens to records between the group's offset and this one: park or skip. Absent: they are an error.</param>
/// <param name="Region">Where the group consumes. Needed only if it does so in several regions.</param>
public sealed record ParkBody(string? Topic, int? Partition, long? Offset, string? DeadLetterTopic = null, string? Earlier = null, string? Region = null);

/// <summary>A record with its dead letter.</summary>
/// <param name="IsNew">False if the dead letter was there before.</param>
public sealed record ParkedRecord(long Offset, int DeadLetterPartition, long DeadLetterOffset, bool IsNew);

/// <summary>Answer of `POST /v1/groups/NAME/park`.</summary>
/// <param name="Next">The offset at which the group continues.</param>
/// <param name="Notes">What the operator should know.</param>
/// <param name="Troubles">What was not done. If there are any, the status is 202.</param>
public sealed record ParkResult(string DeadLetterTopic, ParkedRecord[] Records, string Region, long Next, string[] Notes, string[] Troubles);
