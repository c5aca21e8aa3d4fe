using Microsoft.AspNetCore.Http;

namespace Federation.Bridge.Http;

/// <summary>A parameter of a route, in the query or in a header.</summary>
public sealed record RouteParameter(string Name, string Description, bool IsHeader = false);

/// <summary>An HTTP route of the bridge. The server and the OpenAPI document are both made from these. Immutable.</summary>
/// <param name="Answer">The type of its JSON.</param>
public sealed record BridgeRoute(string Method, string Pattern, string Summary, Type Answer)
{
    /// <summary>The type of the request's JSON, or <see cref="Stream"/> for any bytes; null if the request has no body.</summary>
    public Type? Body { get; init; }

    public IReadOnlyList<string> BodyTypes { get; init; } = [MediaTypes.Json];

    public IReadOnlyList<string> AnswerTypes { get; init; } = [MediaTypes.Json];

    /// <summary>The status of its answer.</summary>
    public int Status { get; init; } = StatusCodes.Status200OK;

    public IReadOnlyList<RouteParameter> Parameters { get; init; } = [];

    /// <summary>Whether the request needs no credential. Its call then has no session.</summary>
    internal bool IsPublic { get; init; }

    /// <summary>Whether the route accepts a ticket instead of a credential.</summary>
    internal bool TakesTickets { get; init; }

    internal Func<HttpCall, Task> Serve { get; init; } = null!;
}

/// <summary>The media types of the bridge.</summary>
internal static class MediaTypes
{
    public const string Json = "application/json";
    public const string V2 = "application/vnd.kafka.v2+json";
    public const string Events = "text/event-stream";

    /// <summary>A request's media type in lower case, without parameters; empty if it has none.</summary>
    public static string Of(HttpRequest request) => request.ContentType is { } type ? type.Split(';', 2)[0].Trim().ToLowerInvariant() : "";
}

/// <summary>All routes below /kafka.</summary>
internal static class BridgeRoutes
{
    public const string Prefix = "/kafka";

    private const string Topic = Prefix + "/topics/{topic}";
    private const string Partition = Topic + "/partitions/{partition}";
    private const string Cluster = Prefix + "/v3/clusters/{cluster}";

    private static readonly RouteParameter Key = new(HttpCall.IdempotencyHeader, "A repeated request with the same key stores nothing again, and returns the first offsets", IsHeader: true);

    public static IReadOnlyList<BridgeRoute> All { get; } =
    [
        new(HttpMethods.Post, Topic + "/records", "Writes the body as one record, or writes CloudEvents", typeof(WrittenAnswer))
        {
            Body = typeof(Stream), BodyTypes = ["application/octet-stream", CloudEvents.Structured, CloudEvents.Batch], Parameters = [.. PlainProduce.Parameters, Key], Serve = PlainProduce.ServeAsync,
        },
        new(HttpMethods.Get, Topic + "/records", "Reads records, or streams them as server-sent events", typeof(ReadAnswer))
        {
            AnswerTypes = [MediaTypes.Json, MediaTypes.Events], Parameters = ReadQuery.Parameters, TakesTickets = true, Serve = ReadRoute.ServeAsync,
        },
        new(HttpMethods.Post, Topic + "/tickets", "Creates a ticket with which a browser reads the topic", typeof(TicketAnswer))
        {
            Parameters = [new("seconds", "How long it is valid; 3600 by default, at most 86400")], Serve = ReadRoute.IssueTicketAsync,
        },
        V2(HttpMethods.Post, Topic, "Writes records as Confluent's API v2 does", typeof(V2Answer), V2Produce.ServeAsync) with
        {
            Body = typeof(V2Request), BodyTypes = V2Produce.BodyTypes, Parameters = [Key],
        },
        V2(HttpMethods.Post, Partition, "Writes records to a partition as Confluent's API v2 does", typeof(V2Answer), V2Produce.ServeAsync) with
        {
            Body = typeof(V2Request), BodyTypes = V2Produce.BodyTypes, Parameters = [Key],
        },
        V2(HttpMethods.Get, Prefix, "Answers with an empty object", typeof(object), MetadataRoutes.RootAsync) with { IsPublic = true },
        V2(HttpMethods.Get, Prefix + "/brokers", "Lists the region's gateways", typeof(BrokersAnswer), MetadataRoutes.BrokersAsync),
        V2(HttpMethods.Get, Prefix + "/topics", "Lists the tenant's topics", typeof(string[]), MetadataRoutes.TopicsAsync),
        V2(HttpMethods.Get, Topic, "Describes a topic", typeof(TopicAnswer), MetadataRoutes.TopicAsync),
        V2(HttpMethods.Get, Topic + "/partitions", "Lists a topic's partitions", typeof(IReadOnlyList<PartitionAnswer>), MetadataRoutes.PartitionsAsync),
        V2(HttpMethods.Get, Partition, "Describes a partition", typeof(PartitionAnswer), MetadataRoutes.PartitionAsync),
        V2(HttpMethods.Get, Partition + "/offsets", "Returns where a partition begins and ends", typeof(OffsetsAnswer),
            MetadataRoutes.OffsetsAsync) with { Parameters = [new("isolation", "read_committed: it ends at its first open transaction")] },
        new(HttpMethods.Get, Prefix + "/doctor", "Finds the usual mistakes of the tenant's producers, groups and topics", typeof(Protocol.Contracts.Control.DoctorReport))
        {
            Serve = MetadataRoutes.DoctorAsync,
        },
        new(HttpMethods.Get, Prefix + "/endpoints", "Returns the address for gRPC", typeof(EndpointsAnswer)) { IsPublic = true, Serve = MetadataRoutes.EndpointsAsync },
        new(HttpMethods.Get, Prefix + "/v3/clusters", "Lists the tenant's cluster", typeof(V3ClusterList)) { Serve = MetadataRoutes.ClustersAsync },
        new(HttpMethods.Get, Cluster, "Describes the tenant's cluster", typeof(V3Cluster)) { Serve = MetadataRoutes.ClusterAsync },
        new(HttpMethods.Post, Cluster + "/topics/{topic}/records", "Writes a record, or a stream of them, as Confluent's API v3 does", typeof(V3Report))
        {
            Body = typeof(V3Record), Parameters = [Key], Serve = V3Stream.ServeAsync,
        },
        new(HttpMethods.Post, Cluster + "/topics/{topic}/records:batch", "Writes a batch as Confluent's API v3 does", typeof(V3BatchAnswer))
        {
            Body = typeof(V3Batch), Status = StatusCodes.Status207MultiStatus, Parameters = [Key], Serve = V3Batches.ServeAsync,
        },
    ];

    /// <summary>Why no route serves a request. For the parts of Confluent's API that are left out, it says what to use instead.</summary>
    /// <param name="allowed">The methods that the path has.</param>
    public static Problem WhyUnrouted(string method, string path, IReadOnlyList<string> allowed) => path.Split('/', StringSplitOptions.RemoveEmptyEntries) switch
    {
        [_, "consumers", ..] => ProblemKind.NotImplemented.Because(
            "consumer instances are not served: read with a cursor at GET /kafka/topics/TOPIC/records, or use a share group with the gRPC method Consume"),
        [_, "v3", "clusters", _, var resource, ..] when allowed.Count == 0 => ProblemKind.NotImplemented.Because("of the API v3, only producing is served: use " + resource switch
        {
            "topics" => "GET /kafka/topics/TOPIC, or `fed topic` and /v1/topics",
            "consumer-groups" => "`fed group` and /v1/groups",
            "acls" or "acls:batch" => "`fed acl` and /v1/tenants/TENANT/acls",
            _ => "GET /kafka/brokers, `fed cluster`, or Kafka's admin client",
        }),
        _ when allowed.Count > 0 => ProblemKind.Invalid.Because($"this path takes {string.Join(" and ", allowed)}, not {method}") with { Code = StatusCodes.Status405MethodNotAllowed },
        _ => ProblemKind.NotFound.Because($"there is no {Problem.Quote(path)}; /openapi.json lists the routes"),
    };

    private static BridgeRoute V2(string method, string pattern, string summary, Type answer, Func<HttpCall, Task> serve) =>
        new(method, pattern, summary, answer) { AnswerTypes = [MediaTypes.V2], Serve = serve };
}
