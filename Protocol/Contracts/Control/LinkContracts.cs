using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Answer of `GET /v1/mirrors/processes`.</summary>
public sealed record LinkProcessList(LinkProcess[] Processes);

/// <summary>A process with the role link.</summary>
/// <param name="Name">The setting `node` of the process.</param>
/// <param name="State">working; or idle: it gets no partitions, because it does not answer or cannot work.</param>
/// <param name="Receives">The number of partitions that it mirrors from other regions.</param>
/// <param name="Sends">The number of partitions that it sends to other regions.</param>
public sealed record LinkProcess(string Region, string Name, string State, int Receives, int Sends)
{
    /// <summary>These partitions; absent without the parameter `topics=true`.</summary>
    public LinkTopic[]? Topics { get; init; }
}

/// <summary>The partitions of a topic that one process has.</summary>
/// <param name="Direction">sends, in the topic's home; else receives.</param>
public sealed record LinkTopic(string Tenant, string Topic, string Direction, int[] Partitions);

/// <summary>Body of `POST /v1/mirrors/limits`.</summary>
/// <param name="Source">The region that sends.</param>
/// <param name="Region">The region with the mirrors.</param>
/// <param name="Limit">A rate, such as 10MB/s; or none.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record SetLinkLimitBody(string? Source, string? Region, string? Limit);

/// <summary>Answer of `/v1/mirrors/limits`.</summary>
public sealed record LinkLimitList(LinkLimit[] Limits);

/// <summary>What one region may send to the mirrors in another.</summary>
/// <param name="Limit">The rate as text, such as 10MB/s.</param>
public sealed record LinkLimit(string Source, string Region, string Limit, long BytesPerSecond);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(LinkProcessList))]
[JsonSerializable(typeof(SetLinkLimitBody))]
[JsonSerializable(typeof(LinkLimitList))]
public sealed partial class LinkJson : JsonSerializerContext;
