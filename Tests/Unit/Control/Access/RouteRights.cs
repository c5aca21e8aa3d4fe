namespace Tests.Unit.Access;

/// <summary>Who may use a route.</summary>
internal enum Right
{
    /// <summary>Needs no credential.</summary>
    Public,

    /// <summary>For all operators of the federation.</summary>
    SeeFederation,

    /// <summary>For admins of the federation.</summary>
    ChangeFederation,

    /// <summary>For all operators of the federation and of the tenant.</summary>
    SeeTenant,

    /// <summary>For admins of the federation, and for the tenant's while it is active.</summary>
    ChangeTenant,

    /// <summary>For admins of the federation and of the tenant, in any state.</summary>
    ManageAccess,

    /// <summary>For all operators of the federation, and for the tenant's unless it is suspended.</summary>
    ListRecords,

    /// <summary>For admins of the federation and all operators of the tenant, unless it is suspended.</summary>
    OpenRecords,

    /// <summary>For admins of the federation and of the tenant, while it is active.</summary>
    CopyRecords,

    /// <summary>For the tenant's credentials and passes, unless it is suspended.</summary>
    ReadSchemas,

    /// <summary>The same, but not for a viewer's pass.</summary>
    ChangeSchemas,

    /// <summary>For the tenant's credentials and, over HTTP, its passes, unless it is suspended.</summary>
    ReadRecords,

    /// <summary>The same, but not for a viewer's pass.</summary>
    IssueTicket,

    /// <summary>The same, but only while the tenant is active.</summary>
    WriteRecords,
}

/// <summary>The right that each route needs. <see cref="RouteMatrixTests"/> fails for a route that is missing here.</summary>
internal static class RouteRights
{
    public static Dictionary<Right, string[]> All { get; } = new()
    {
        [Right.Public] =
        [
            "GET /health", "GET /health/live", "GET /health/ready", "GET /kafka", "GET /kafka/endpoints",
            "GET /v1/sign-on", "POST /v1/sign-on/{provider}/start", "POST /v1/sign-on/{provider}/finish", "POST /v1/sign-out",
        ],
        [Right.SeeFederation] =
        [
            "GET /metrics", "GET /v1/brokers", "GET /v1/cluster", "GET /v1/clusters", "GET /v1/control", "GET /v1/mirrors/limits",
            "GET /v1/brokers/{id}/settings", "GET /v1/mirrors/processes", "GET /v1/nodes", "GET /v1/regions/{region}/removal",
            "GET /v1/tenant-moves", "GET /v1/tenants/{tenant}/regions/{region}/removal", "GET /v1/tenants/{tenant}/removal",
            "GET /v1/sign-ins", "GET /v1/sign-in-rules",
        ],
        [Right.ChangeFederation] =
        [
            "POST /v1/cluster/leaders", "POST /v1/cluster/min-insync-replicas", "DELETE /v1/cluster/moves",
            "POST /v1/cluster/moves", "POST /v1/clusters", "DELETE /v1/clusters/{name}", "DELETE /v1/clusters/{name}/drain",
            "POST /v1/clusters/{name}/drain", "POST /v1/imports", "POST /v1/mirrors/limits", "DELETE /v1/nodes/{region}/{node}",
            "POST /v1/onboardings", "POST /v1/quotas", "POST /v1/quotas/capacity", "DELETE /v1/regions/{region}",
            "POST /v1/regions/{region}", "POST /v1/restore", "POST /v1/tenants", "DELETE /v1/tenants/{tenant}",
            "DELETE /v1/tenants/{tenant}/moves", "POST /v1/tenants/{tenant}/moves", "DELETE /v1/tenants/{tenant}/old-copies/{cluster}",
            "POST /v1/tenants/{tenant}/policies", "POST /v1/tenants/{tenant}/refuse-writes",
            "DELETE /v1/tenants/{tenant}/regions/{region}", "POST /v1/tenants/{tenant}/regions/{region}",
            "POST /v1/tenants/{tenant}/resume", "POST /v1/tenants/{tenant}/suspend",
            "POST /v1/sign-ins/end", "POST /v1/sign-in-rules", "DELETE /v1/sign-in-rules/{name}",
        ],
        [Right.SeeTenant] =
        [
            "GET /v1/audit", "GET /v1/bundles", "GET /v1/bundles/{name}", "GET /v1/dead-letters", "GET /v1/differences", "GET /v1/doctor",
            "GET /v1/drills", "GET /v1/tenants/{tenant}/drills/{number}",
            "GET /v1/export", "GET /v1/groups", "GET /v1/groups/{name}", "GET /v1/groups/{name}/lag", "GET /v1/groups/{name}/limits",
            "GET /v1/clients", "GET /v1/clients/rules", "GET /v1/moves/plan", "GET /v1/grants",
            "GET /v1/mirrors", "GET /v1/mirrors/links", "GET /v1/moves", "GET /v1/onboardings/{tenant}", "GET /v1/quotas",
            "GET /v1/quotas/usage", "GET /v1/regions", "GET /v1/status", "GET /v1/tenants", "GET /v1/tenants/{tenant}",
            "GET /v1/tenants/{tenant}/acls", "GET /v1/tenants/{tenant}/clients", "GET /v1/tenants/{tenant}/credentials",
            "GET /v1/tenants/{tenant}/policies", "GET /v1/topics", "GET /v1/topics/{name}",
            "GET /v1/topics/{name}/mirrors/{region}/removal", "GET /v1/topics/{name}/partitions", "GET /v1/topics/{name}/settings",
            "GET /v1/topics/{name}/writers/{region}/removal", "GET /v1/traffic", "GET /v1/traffic/tenants", "GET /v1/traffic/topics",
            "GET /v1/traffic/topics/{name}", "GET /v1/usage", "GET /v1/whoami",
        ],
        [Right.ChangeTenant] =
        [
            "POST /v1/bundles", "DELETE /v1/bundles/{name}", "PATCH /v1/bundles/{name}", "DELETE /v1/bundles/{name}/move",
            "POST /v1/tenants/{tenant}/drills", "POST /v1/tenants/{tenant}/drills/end", "POST /v1/clients/rules",
            "DELETE /v1/forks/{fork}", "POST /v1/forks/{fork}/reconcile", "DELETE /v1/groups/{name}", "POST /v1/groups/{name}/limits",
            "POST /v1/groups/{name}/reset", "POST /v1/moves", "DELETE /v1/moves/{topic}", "DELETE /v1/moves/{topic}/losses/{region}",
            "POST /v1/topics", "DELETE /v1/topics/{name}", "PATCH /v1/topics/{name}", "DELETE /v1/topics/{name}/mirrors/{region}",
            "DELETE /v1/topics/{name}/writers/{region}", "POST /v1/topics/{name}/delete-records",
            "POST /v1/apply", "POST /v1/topics/{name}/grants/{reader}", "POST /v1/tenants/{tenant}/attachments",
        ],
        [Right.ManageAccess] =
        [
            "POST /v1/mirrors/verify", "POST /v1/tenants/{tenant}/acls", "POST /v1/tenants/{tenant}/acls/remove",
            "POST /v1/tenants/{tenant}/acls/default",
            "POST /v1/tenants/{tenant}/credentials", "DELETE /v1/tenants/{tenant}/credentials/{name}",
            "POST /v1/tenants/{tenant}/credentials/{name}/rotate", "POST /v1/tenants/{tenant}/passwords",
            "DELETE /v1/topics/{name}/grants/{reader}", "DELETE /v1/tenants/{tenant}/attachments/{alias}",
        ],
        [Right.ListRecords] =
        [
            "GET /v1/dead-letters/{name}",
        ],
        [Right.OpenRecords] =
        [
            "POST /v1/dead-letters/{name}/read", "POST /v1/tenants/{tenant}/passes",
        ],
        [Right.CopyRecords] =
        [
            "POST /v1/dead-letters/{name}/replay", "POST /v1/groups/{name}/park",
        ],
        [Right.ReadSchemas] =
        [
            "GET /registry/", "POST /registry/", "POST /registry/compatibility/schemas",
            "POST /registry/compatibility/subjects/{subject}/versions",
            "POST /registry/compatibility/subjects/{subject}/versions/{version}", "GET /registry/config",
            "GET /registry/config/{subject}", "GET /registry/contexts", "GET /registry/mode", "GET /registry/mode/{subject}",
            "GET /registry/shared-topics/{alias}", "GET /registry/schema-ids", "GET /registry/settings",
            "GET /registry/schemas", "GET /registry/schemas/guids/{guid}", "GET /registry/schemas/guids/{guid}/ids",
            "GET /registry/schemas/ids/{id}", "GET /registry/schemas/ids/{id}/schema", "GET /registry/schemas/ids/{id}/subjects",
            "GET /registry/schemas/ids/{id}/versions", "GET /registry/schemas/types", "GET /registry/subjects",
            "POST /registry/subjects/{subject}", "GET /registry/subjects/{subject}/metadata", "GET /registry/subjects/{subject}/versions",
            "GET /registry/subjects/{subject}/versions/{version}", "GET /registry/subjects/{subject}/versions/{version}/referencedby",
            "GET /registry/subjects/{subject}/versions/{version}/schema", "GET /registry/v1/metadata/deployment",
            "GET /registry/v1/metadata/id", "GET /registry/v1/metadata/version",
            "GET /registry/dek-registry/v1/keks", "GET /registry/dek-registry/v1/keks/{name}",
            "GET /registry/dek-registry/v1/keks/{name}/deks", "GET /registry/dek-registry/v1/keks/{name}/deks/{subject}",
            "GET /registry/dek-registry/v1/keks/{name}/deks/{subject}/versions",
            "GET /registry/dek-registry/v1/keks/{name}/deks/{subject}/versions/{version}",
        ],
        [Right.ChangeSchemas] =
        [
            "DELETE /registry/config", "PUT /registry/config", "DELETE /registry/config/{subject}", "PUT /registry/config/{subject}",
            "DELETE /registry/contexts/{context}", "GET /registry/exporters", "POST /registry/exporters",
            "DELETE /registry/exporters/{name}", "GET /registry/exporters/{name}", "PUT /registry/exporters/{name}",
            "GET /registry/exporters/{name}/config", "PUT /registry/exporters/{name}/config", "PUT /registry/exporters/{name}/pause",
            "PUT /registry/exporters/{name}/reset", "PUT /registry/exporters/{name}/resume", "GET /registry/exporters/{name}/status",
            "DELETE /registry/mode", "PUT /registry/mode", "DELETE /registry/mode/{subject}", "PUT /registry/mode/{subject}",
            "DELETE /registry/subjects/{subject}", "POST /registry/subjects/{subject}/undelete",
            "POST /registry/subjects/{subject}/versions", "DELETE /registry/subjects/{subject}/versions/{version}",
            "POST /registry/subjects/{subject}/versions/{version}/tags", "POST /registry/subjects/{subject}/versions/{version}/undelete",
            "POST /registry/dek-registry/v1/keks", "PUT /registry/dek-registry/v1/keks/{name}",
            "DELETE /registry/dek-registry/v1/keks/{name}", "POST /registry/dek-registry/v1/keks/{name}/undelete",
            "POST /registry/dek-registry/v1/keks/{name}/deks", "POST /registry/dek-registry/v1/keks/{name}/deks/{subject}",
            "DELETE /registry/dek-registry/v1/keks/{name}/deks/{subject}",
            "POST /registry/dek-registry/v1/keks/{name}/deks/{subject}/undelete",
            "DELETE /registry/dek-registry/v1/keks/{name}/deks/{subject}/versions/{version}",
            "POST /registry/dek-registry/v1/keks/{name}/deks/{subject}/versions/{version}/undelete",
        ],
        [Right.ReadRecords] =
        [
            "GET /kafka/brokers", "GET /kafka/doctor", "GET /kafka/topics", "GET /kafka/topics/{topic}",
            "GET /kafka/topics/{topic}/partitions", "GET /kafka/topics/{topic}/partitions/{partition}",
            "GET /kafka/topics/{topic}/partitions/{partition}/offsets", "GET /kafka/topics/{topic}/records", "GET /kafka/v3/clusters",
            "GET /kafka/v3/clusters/{cluster}", "RPC Consume", "RPC Read",
        ],
        [Right.IssueTicket] =
        [
            "POST /kafka/topics/{topic}/tickets",
        ],
        [Right.WriteRecords] =
        [
            "POST /kafka/topics/{topic}", "POST /kafka/topics/{topic}/partitions/{partition}", "POST /kafka/topics/{topic}/records",
            "POST /kafka/v3/clusters/{cluster}/topics/{topic}/records", "POST /kafka/v3/clusters/{cluster}/topics/{topic}/records:batch",
            "RPC Produce", "RPC ProduceStream",
        ],
    };
}
