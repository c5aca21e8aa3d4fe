using System.Text.Json.Serialization;

namespace Federation.WebConsole.Api;

/// <summary>A version of a subject in the schema registry.</summary>
/// <param name="SchemaType">Absent for Avro.</param>
internal sealed record SubjectVersion(string Subject, int Version, int Id, string Schema, string? SchemaType, SubjectReference[]? References);

/// <summary>A schema that another one refers to.</summary>
internal sealed record SubjectReference(string Name, string Subject, int Version);

/// <summary>Answer of `POST /subjects/NAME/versions`.</summary>
internal sealed record RegisteredSchema(int Id);

/// <summary>Whether a subject would accept a schema, and why not.</summary>
internal sealed record CompatibilityCheck([property: JsonPropertyName("is_compatible")] bool IsCompatible, string[]? Messages);

/// <summary>The settings of a subject.</summary>
internal sealed record SubjectConfig(string? CompatibilityLevel);

/// <summary>Answer of `POST /compatibility/schemas`.</summary>
internal sealed record SchemaComparison(ComparedDirection Backward, ComparedDirection Forward);

/// <summary>Whether records that were written with one schema can be read with the other.</summary>
internal sealed record ComparedDirection([property: JsonPropertyName("is_compatible")] bool IsCompatible, ComparedFinding[] Findings);

/// <summary>A difference between two schemas.</summary>
internal sealed record ComparedFinding([property: JsonPropertyName("is_compatible")] bool IsCompatible, string Message);
