namespace Protocol.Contracts.Control;

/// <summary>The routes for operators, their passes and the audit log.</summary>
internal static class AccessCalls
{
    public static ControlCall<OperatorResource> WhoAmI() => ControlCall.Get($"/v1/whoami", AccessJson.Default.OperatorResource);

    public static ControlCall<AuditList> Audit(
        string? tenant = null, string? @operator = null, string? search = null, string? since = null, string? before = null,
        int? limit = null) =>
        ControlCall.Get($"/v1/audit", AccessJson.Default.AuditList).With("tenant", tenant).With("operator", @operator)
            .With("search", search).With("since", since).With("before", before).With("limit", limit);

    public static ControlCall<RecordPassResource> CreatePass(string tenant, RecordPassBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/passes", AccessJson.Default.RecordPassResource)
            .WithBody(body, AccessJson.Default.RecordPassBody);
}
