namespace SchemaRegistry.Core.Subjects.Records;

/// <summary>A change as the log holds it. Its key decides what it replaces when the log is compacted; a null content deletes.</summary>
public abstract record RegistryRecord;

/// <summary>A version of a subject, new, changed (deleted softly) or gone.</summary>
public sealed record SchemaRecord(string Subject, int Version, StoredSchema? Schema) : RegistryRecord;

/// <summary>Settings of a subject, of a context (":.context:") or, for null, of the default context.</summary>
internal sealed record ConfigRecord(string? Subject, RegistryConfig? Config) : RegistryRecord;

/// <summary>Mode of a subject, of a context or, for null, of the default context.</summary>
internal sealed record ModeRecord(string? Subject, RegistryMode? Mode) : RegistryRecord;

/// <summary>Softly deletes all versions of a subject up to one.</summary>
public sealed record DeleteSubjectRecord(string Subject, int Version) : RegistryRecord;

/// <summary>Removes what is softly deleted in a subject, or in a whole context.</summary>
public sealed record ClearSubjectRecord(string Subject) : RegistryRecord;

/// <summary>A context that exists although nothing need be in it.</summary>
internal sealed record ContextRecord(string Context, bool Exists) : RegistryRecord;

/// <summary>
/// The highest schema id that a context ever assigned; 0 if unknown. Written when the schema with this id is deleted permanently, because compaction then removes
/// the schema's own records. Only this registry has this kind.
/// </summary>
public sealed record HighestIdRecord(string Context, int Id) : RegistryRecord;

/// <summary>A context has left out the ids that a failover may have lost; fencing epoch 0 if it never has. Only this registry has this kind.</summary>
internal sealed record FailoverRecord(string Context, long FencingEpoch) : RegistryRecord;

/// <summary>A number that the import of an old registry's log remembers; null deletes it. Only this registry has this kind.</summary>
internal sealed record ImportMarkRecord(string Name, long? Value) : RegistryRecord;

/// <summary>How far an exporter has come; null when it is gone. Ours.</summary>
internal sealed record ExporterProgressRecord(string Name, ExporterProgress? Progress) : RegistryRecord;

/// <summary>An exporter, or its end. Ours: Confluent keeps them elsewhere.</summary>
internal sealed record ExporterRecord(string Name, Exporter? Exporter) : RegistryRecord;
