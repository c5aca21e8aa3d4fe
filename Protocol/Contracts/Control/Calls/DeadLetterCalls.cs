namespace Protocol.Contracts.Control;

/// <summary>The routes for dead letters.</summary>
internal static class DeadLetterCalls
{
    public static ControlCall<DeadLetterTopicList> Topics(
        string? tenant = null, string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/dead-letters", DeadLetterJson.Default.DeadLetterTopicList).With("tenant", tenant).With("search", search)
            .With("offset", offset).With("limit", limit);

    public static ControlCall<DeadLetterList> List(
        string topic, string? tenant, string? region = null, string? reason = null, long? partition = null, long? offset = null,
        int? limit = null, string? group = null) =>
        ControlCall.Get($"/v1/dead-letters/{topic}", DeadLetterJson.Default.DeadLetterList).With("tenant", tenant).With("region", region)
            .With("reason", reason).With("partition", partition).With("offset", offset).With("limit", limit).With("group", group);

    public static ControlCall<DeadLetterContent> Read(
        string topic, string? tenant, DeadLetterPosition body, string? region = null, string? reason = null) =>
        ControlCall.Post($"/v1/dead-letters/{topic}/read", DeadLetterJson.Default.DeadLetterContent).With("tenant", tenant)
            .With("region", region).With("reason", reason).WithBody(body, DeadLetterJson.Default.DeadLetterPosition);

    public static ControlCall<ReplayResult> Replay(
        string topic, string? tenant, ReplayBody body, string? region = null, string? reason = null) =>
        ControlCall.Post($"/v1/dead-letters/{topic}/replay", DeadLetterJson.Default.ReplayResult).With("tenant", tenant)
            .With("region", region).With("reason", reason).WithBody(body, DeadLetterJson.Default.ReplayBody);
}
