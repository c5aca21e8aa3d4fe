namespace Protocol.Contracts.Control;

/// <summary>The routes for groups.</summary>
internal static class GroupCalls
{
    public static ControlCall<GroupList> List(
        string? tenant = null, bool lag = false, string? topic = null, string? sort = null, string? search = null, int? offset = null,
        int? limit = null) =>
        ControlCall.Get($"/v1/groups", GroupJson.Default.GroupList).With("lag", lag).With("tenant", tenant).With("topic", topic)
            .With("sort", sort).With("search", search).With("offset", offset).With("limit", limit);

    public static ControlCall<GroupList> Describe(string name, string? tenant, bool lag = false, bool members = false) =>
        ControlCall.Get($"/v1/groups/{name}", GroupJson.Default.GroupList).With("lag", lag).With("tenant", tenant)
            .With("members", members);

    public static ControlCall<GroupLimits> Limits(string name, string? tenant) =>
        ControlCall.Get($"/v1/groups/{name}/limits", GroupJson.Default.GroupLimits).With("tenant", tenant);

    public static ControlCall<GroupLimits> SetLimits(string name, string? tenant, GroupLimits body) =>
        ControlCall.Post($"/v1/groups/{name}/limits", GroupJson.Default.GroupLimits).With("tenant", tenant)
            .WithBody(body, GroupJson.Default.GroupLimits);

    public static ControlCall<GroupReset> Reset(string name, string? tenant, ResetGroupBody body) =>
        ControlCall.Post($"/v1/groups/{name}/reset", GroupJson.Default.GroupReset).With("tenant", tenant)
            .WithBody(body, GroupJson.Default.ResetGroupBody);

    public static ControlCall<ParkResult> Park(string name, string? tenant, ParkBody body) =>
        ControlCall.Post($"/v1/groups/{name}/park", GroupJson.Default.ParkResult).With("tenant", tenant)
            .WithBody(body, GroupJson.Default.ParkBody);

    public static ControlCall<GroupDeletion> Delete(string name, string? tenant, bool skipUnreachable = false) =>
        ControlCall.Delete($"/v1/groups/{name}", GroupJson.Default.GroupDeletion).With("skipUnreachable", skipUnreachable)
            .With("tenant", tenant);
}
