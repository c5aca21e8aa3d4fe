namespace Protocol.Contracts.Control;

/// <summary>The routes for clusters and their replicas.</summary>
internal static class ClusterCalls
{
    public static ControlCall<MemberClusterList> List() => ControlCall.Get($"/v1/clusters", ClusterJson.Default.MemberClusterList);

    public static ControlCall<SettingList> Settings(string broker, string? region, string? cluster) =>
        ControlCall.Get($"/v1/brokers/{broker}/settings", ControlJson.Default.SettingList).With("region", region).With("cluster", cluster)
            .Regional((region ?? cluster) is null);

    public static ControlCall<ClusterChange> Add(AddClusterBody body) =>
        ControlCall.Post($"/v1/clusters", ClusterJson.Default.ClusterChange).WithBody(body, ClusterJson.Default.AddClusterBody);

    public static ControlCall<ClusterChange> Drain(string name) =>
        ControlCall.Post($"/v1/clusters/{name}/drain", ClusterJson.Default.ClusterChange);

    public static ControlCall<ClusterChange> CancelDrain(string name) =>
        ControlCall.Delete($"/v1/clusters/{name}/drain", ClusterJson.Default.ClusterChange);

    public static ControlCall<ClusterChange> Remove(string name, bool acceptLoss = false, bool dryRun = false) =>
        ControlCall.Delete($"/v1/clusters/{name}", ClusterJson.Default.ClusterChange).With("acceptLoss", acceptLoss)
            .With("dryRun", dryRun);

    public static ControlCall<ClusterResource> Describe(string? topic = null, string? tenant = null, string? cluster = null) =>
        ControlCall.Get($"/v1/cluster", ClusterJson.Default.ClusterResource).With("topic", topic).With("tenant", tenant)
            .With("cluster", cluster).Regional();

    public static ControlCall<ReplicaMoveList> MoveReplicas(MoveReplicasBody body, int? atMost = null, string? cluster = null) =>
        ControlCall.Post($"/v1/cluster/moves", ClusterJson.Default.ReplicaMoveList).With("atMost", atMost).With("cluster", cluster)
            .WithBody(body, ClusterJson.Default.MoveReplicasBody).Regional();

    public static ControlCall<ReplicaMoveList> CancelMoves(string? topic = null, string? tenant = null, string? cluster = null) =>
        ControlCall.Delete($"/v1/cluster/moves", ClusterJson.Default.ReplicaMoveList).With("topic", topic).With("tenant", tenant)
            .With("cluster", cluster).Regional();

    public static ControlCall<ClusterResource> ElectLeaders(string? topic = null, string? tenant = null, string? cluster = null) =>
        ControlCall.Post($"/v1/cluster/leaders", ClusterJson.Default.ClusterResource).With("topic", topic).With("tenant", tenant)
            .With("cluster", cluster).Regional();

    public static ControlCall<ClusterResource> SetMinInSync(int value, string? cluster = null) =>
        ControlCall.Post($"/v1/cluster/min-insync-replicas", ClusterJson.Default.ClusterResource).With("value", value)
            .With("cluster", cluster).Regional();

    public static ControlCall<BrokerList> Brokers() => ControlCall.Get($"/v1/brokers", TrafficJson.Default.BrokerList);

    public static ControlCall<RestoreReport> Restore(RestoreBody body) =>
        ControlCall.Post($"/v1/restore", RestoreJson.Default.RestoreReport).WithBody(body, RestoreJson.Default.RestoreBody).Regional();
}
