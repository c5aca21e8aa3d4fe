namespace Protocol.Contracts.Control;

/// <summary>The routes for topics.</summary>
internal static class TopicCalls
{
    public static ControlCall<TopicList> List(
        string? tenant = null, bool local = false, bool groups = false, bool schemaLogs = true, string? region = null,
        string? search = null, int? offset = null, int? limit = null, string? sort = null, bool hidesCommitLogs = false,
        bool shared = false) =>
        ControlCall.Get($"/v1/topics", ControlJson.Default.TopicList).With("local", local).With("groups", groups)
            .With("schemaLogs", schemaLogs ? null : "false").With("tenant", tenant).With("region", region).With("search", search)
            .With("offset", offset).With("limit", limit).With("sort", sort).With("commitLogs", hidesCommitLogs ? "false" : null)
            .With("shared", shared);

    public static ControlCall<TopicResource> Describe(string name, string? tenant, string? region = null) =>
        ControlCall.Get($"/v1/topics/{name}", ControlJson.Default.TopicResource).With("tenant", tenant).With("region", region);

    public static ControlCall<PartitionList> Partitions(string name, string? tenant, string? region = null) =>
        ControlCall.Get($"/v1/topics/{name}/partitions", ClusterJson.Default.PartitionList).With("tenant", tenant).With("region", region);

    public static ControlCall<TopicResource> Create(CreateTopicBody body) =>
        ControlCall.Post($"/v1/topics", ControlJson.Default.TopicResource).WithBody(body, ControlJson.Default.CreateTopicBody)
            .Regional(body is { Home: null, ActiveActive: null });

    public static ControlCall<TopicResource> Alter(string name, string? tenant, AlterTopicBody body, string? region = null) =>
        ControlCall.Patch($"/v1/topics/{name}", ControlJson.Default.TopicResource).With("tenant", tenant).With("region", region)
            .WithBody(body, ControlJson.Default.AlterTopicBody);

    public static ControlCall<TopicResource> Delete(string name, string? tenant, string? region = null, bool endGrants = false) =>
        ControlCall.Delete($"/v1/topics/{name}", ControlJson.Default.TopicResource).With("tenant", tenant).With("region", region)
            .With("endGrants", endGrants);

    public static ControlCall<SettingList> Settings(string name, string? tenant, string? region) =>
        ControlCall.Get($"/v1/topics/{name}/settings", ControlJson.Default.SettingList).With("tenant", tenant).With("region", region);

    public static ControlCall<RecordDeletion> DeleteRecords(string name, string? tenant, DeleteRecordsBody body, string? region) =>
        ControlCall.Post($"/v1/topics/{name}/delete-records", ControlJson.Default.RecordDeletion).With("tenant", tenant)
            .With("region", region).WithBody(body, ControlJson.Default.DeleteRecordsBody);
}
