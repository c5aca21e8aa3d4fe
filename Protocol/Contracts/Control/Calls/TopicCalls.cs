namespace Protocol.Contracts.Control;

/// <summary>The routes for topics.</summary>
internal static class TopicCalls
{
    public static ControlCall<TopicList> List(
        string? tenant = null, bool local = false, bool groups = false, bool schemaLogs = true, string? region = null,
        string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/topics", ControlJson.Default.TopicList).With("local", local).With("groups", groups)
            .With("schemaLogs", schemaLogs ? null : "false").With("tenant", tenant).With("region", region).With("search", search)
            .With("offset", offset).With("limit", limit);

    public static ControlCall<TopicResource> Describe(string name, string? tenant) =>
        ControlCall.Get($"/v1/topics/{name}", ControlJson.Default.TopicResource).With("tenant", tenant);

    public static ControlCall<PartitionList> Partitions(string name, string? tenant) =>
        ControlCall.Get($"/v1/topics/{name}/partitions", ClusterJson.Default.PartitionList).With("tenant", tenant);

    public static ControlCall<TopicResource> Create(CreateTopicBody body) =>
        ControlCall.Post($"/v1/topics", ControlJson.Default.TopicResource).WithBody(body, ControlJson.Default.CreateTopicBody)
            .Regional(body is { Home: null, ActiveActive: null });

    public static ControlCall<TopicResource> Alter(string name, string? tenant, AlterTopicBody body) =>
        ControlCall.Patch($"/v1/topics/{name}", ControlJson.Default.TopicResource).With("tenant", tenant)
            .WithBody(body, ControlJson.Default.AlterTopicBody);

    public static ControlCall<TopicResource> Delete(string name, string? tenant) =>
        ControlCall.Delete($"/v1/topics/{name}", ControlJson.Default.TopicResource).With("tenant", tenant);
}
