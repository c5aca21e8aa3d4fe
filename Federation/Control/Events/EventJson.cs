using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Core.Events;
using Protocol.Contracts.Control;

namespace Federation.Control.Events;

/// <summary>An event as it is published. Members are added, never changed.</summary>
internal sealed record EventBody(
    Guid Id, long Sequence, DateTime Time, string Type, string? Tenant, string? Topic, string? From, string? To, bool? Failover, long? Records, FindingBody? Finding)
{
    public static byte[] Write(FederationEvent each) => JsonSerializer.SerializeToUtf8Bytes(
        new(
            each.Id, each.Sequence, DateTimeOffset.FromUnixTimeMilliseconds(each.TimeMs).UtcDateTime, each.Type, each.Tenant, each.Topic, each.From, each.To, each.IsFailover, each.Records,
            each.Finding is { } finding ? new(finding.Code, finding.Severity, finding.Region, new(finding.SubjectKind, finding.SubjectName), finding.Evidence, finding.Remedy) : null),
        EventJson.Default.EventBody);
}

/// <summary>A finding, with the names of `/v1/status`.</summary>
internal sealed record FindingBody(string Code, string Severity, string? Region, SubjectResource Subject, string Evidence, string Remedy);

/// <summary>The command to onboard a tenant.</summary>
/// <param name="Id">Chosen by the sender. The answer has it.</param>
internal sealed record OnboardCommand(string? Id, OnboardTenantBody? Tenant);

/// <summary>The answer to an <see cref="OnboardCommand"/>.</summary>
/// <param name="Id">Null if the command has none that can be read.</param>
/// <param name="Status">accepted, ready or refused.</param>
/// <param name="Error">For a refusal: invalid, conflict or forbidden.</param>
/// <param name="Message">The reason for a refusal, or why the set-up of an accepted tenant is stuck.</param>
internal sealed record CommandAnswer(string? Id, string? Tenant, string Status, string? Error = null, string? Message = null);

/// <summary>The JSON of the messages in RabbitMQ.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(EventBody))]
[JsonSerializable(typeof(OnboardCommand))]
[JsonSerializable(typeof(CommandAnswer))]
internal sealed partial class EventJson : JsonSerializerContext;
