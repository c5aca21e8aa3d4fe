namespace Protocol.Contracts.Control;

/// <summary>The routes for shared topics.</summary>
internal static class GrantCalls
{
    public static ControlCall<GrantList> List(
        string? tenant = null, string? topic = null, bool lag = false, string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/grants", GrantJson.Default.GrantList).With("tenant", tenant).With("topic", topic).With("lag", lag)
            .With("search", search).With("offset", offset).With("limit", limit);

    public static ControlCall<GrantResource> Grant(string topic, string? owner, string reader, string? region = null) =>
        ControlCall.Post($"/v1/topics/{topic}/grants/{reader}", GrantJson.Default.GrantResource).With("tenant", owner)
            .With("region", region);

    public static ControlCall<GrantResource> Revoke(string topic, string? owner, string reader) =>
        ControlCall.Delete($"/v1/topics/{topic}/grants/{reader}", GrantJson.Default.GrantResource).With("tenant", owner);

    public static ControlCall<GrantResource> Attach(string reader, AttachTopicBody body) =>
        ControlCall.Post($"/v1/tenants/{reader}/attachments", GrantJson.Default.GrantResource)
            .WithBody(body, GrantJson.Default.AttachTopicBody);

    public static ControlCall<GrantResource> Detach(string reader, string alias) =>
        ControlCall.Delete($"/v1/tenants/{reader}/attachments/{alias}", GrantJson.Default.GrantResource);
}
