namespace Protocol.Contracts.Control;

/// <summary>The routes for regions and their processes.</summary>
internal static class RegionCalls
{
    public static ControlCall<StatusResource> Status() => ControlCall.Get($"/v1/status", StatusJson.Default.StatusResource);

    public static ControlCall<RegionList> List() => ControlCall.Get($"/v1/regions", ControlJson.Default.RegionList);

    public static ControlCall<RegionList> Add(string region) => ControlCall.Post($"/v1/regions/{region}", ControlJson.Default.RegionList);

    public static ControlCall<NodeList> Nodes() => ControlCall.Get($"/v1/nodes", ControlJson.Default.NodeList);

    public static ControlCall<NodeList> ForgetNode(string region, string node) =>
        ControlCall.Delete($"/v1/nodes/{region}/{node}", ControlJson.Default.NodeList);
}
