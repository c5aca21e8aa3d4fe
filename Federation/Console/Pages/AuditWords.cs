namespace Federation.WebConsole.Pages;

/// <summary>Says in a few words what a request in the audit log has asked for. Pure.</summary>
internal static class AuditWords
{
    /// <summary>Paths are below /v1, and * matches any name.</summary>
    private static readonly (string Method, string Path, string Words)[] Routes =
    [
        ("POST", "tenants/*/passes", "Open records and schemas"),
        ("GET", "dead-letters", "List dead letters"),
        ("GET", "dead-letters/*", "Read dead letters"),
        ("POST", "dead-letters/*/read", "Read a dead letter"),
        ("POST", "dead-letters/*/replay", "Replay dead letters"),
        ("POST", "topics", "Create a topic"),
        ("PATCH", "topics/*", "Change a topic"),
        ("POST", "topics/*/delete-records", "Delete records"),
        ("DELETE", "topics/*", "Delete a topic"),
        ("DELETE", "topics/*/mirrors/*", "Remove a mirror"),
        ("POST", "topics/*/grants/*", "Offer a topic to a tenant"),
        ("DELETE", "topics/*/grants/*", "Revoke a shared topic"),
        ("POST", "tenants/*/attachments", "Attach a shared topic"),
        ("DELETE", "tenants/*/attachments/*", "Detach a shared topic"),
        ("POST", "mirrors/limits", "Limit a link"),
        ("POST", "mirrors/verify", "Verify mirrors"),
        ("POST", "bundles", "Create a bundle"),
        ("PATCH", "bundles/*", "Change a bundle"),
        ("DELETE", "bundles/*", "Delete a bundle"),
        ("DELETE", "bundles/*/move", "Cancel a move"),
        ("POST", "groups/*/reset", "Reset offsets"),
        ("POST", "groups/*/park", "Park a record"),
        ("POST", "groups/*/limits", "Set limits for lag"),
        ("DELETE", "groups/*", "Delete a group"),
        ("POST", "onboardings", "Onboard a tenant"),
        ("POST", "apply", "Apply a description of tenants"),
        ("POST", "tenants", "Create a tenant"),
        ("POST", "imports", "Import a cluster as a tenant"),
        ("DELETE", "tenants/*", "Delete a tenant"),
        ("POST", "tenants/*/suspend", "Suspend a tenant"),
        ("POST", "tenants/*/resume", "Resume a tenant"),
        ("POST", "tenants/*/policies", "Set a policy"),
        ("POST", "tenants/*/credentials", "Create a credential"),
        ("POST", "tenants/*/credentials/*/rotate", "Rotate a password"),
        ("POST", "tenants/*/passwords", "Import passwords"),
        ("DELETE", "tenants/*/credentials/*", "Revoke a credential"),
        ("POST", "tenants/*/acls", "Add an ACL"),
        ("POST", "tenants/*/acls/default", "Set the ACL default"),
        ("POST", "tenants/*/acls/remove", "Remove an ACL"),
        ("POST", "sign-on/*/start", "Begin to sign in"),
        ("POST", "sign-on/*/finish", "Sign in"),
        ("POST", "sign-out", "Sign out"),
        ("POST", "sign-ins/end", "End sign-ins"),
        ("POST", "sign-in-rules", "Set sign-in rules"),
        ("DELETE", "sign-in-rules/*", "Delete a sign-in rule"),
        ("POST", "quotas", "Set limits"),
        ("POST", "quotas/capacity", "Set the capacity"),
        ("POST", "moves", "Move homes, or fail over"),
        ("DELETE", "moves/*", "Cancel a move"),
        ("DELETE", "moves/*/losses/*", "Close a loss report"),
        ("POST", "forks/*/reconcile", "Reconcile a fork"),
        ("DELETE", "forks/*", "Discard a fork"),
        ("POST", "tenants/*/drills", "Begin a drill"),
        ("POST", "tenants/*/drills/end", "End a drill"),
        ("POST", "restore", "Restore topics"),
        ("POST", "clients/rules", "Set a rule for the region of clients"),
        ("DELETE", "topics/*/writers/*", "End the writes of a region"),
        ("POST", "tenants/*/refuse-writes", "Refuse the writes of a tenant"),
        ("POST", "tenants/*/regions/*", "Add a region to a tenant"),
        ("DELETE", "tenants/*/regions/*", "Remove a tenant from a region"),
        ("POST", "regions/*", "Add a region again"),
        ("POST", "cluster/min-insync-replicas", "Set min.insync.replicas"),
        ("POST", "cluster/moves", "Move replicas"),
        ("DELETE", "cluster/moves", "Cancel moves of replicas"),
        ("POST", "cluster/leaders", "Elect leaders"),
        ("POST", "clusters", "Add a cluster"),
        ("POST", "clusters/*/drain", "Drain a cluster"),
        ("DELETE", "clusters/*/drain", "Stop draining a cluster"),
        ("DELETE", "clusters/*", "Remove a cluster"),
        ("POST", "tenants/*/moves", "Move a tenant to another cluster"),
        ("DELETE", "tenants/*/moves", "Cancel a tenant's move"),
        ("DELETE", "tenants/*/old-copies/*", "Delete what a tenant has left on a cluster"),
        ("DELETE", "nodes/*/*", "Remove a process"),
        ("DELETE", "regions/*", "Remove a region"),
    ];

    public static string Of(string method, string path)
    {
        var segments = path.TrimEnd('/').Split('/');
        return Array.Find(Routes, route => route.Method == method && Matches($"/v1/{route.Path}".Split('/'))).Words ?? "Another request";

        bool Matches(string[] pattern) =>
            pattern.Length == segments.Length && pattern.Zip(segments).All(static pair => pair.First == "*" || pair.First.Equals(pair.Second, StringComparison.OrdinalIgnoreCase));
    }
}
