namespace Protocol.Contracts.Control;

/// <summary>The routes for mirrors and links.</summary>
internal static class MirrorCalls
{
    public static ControlCall<MirrorList> List(string? tenant = null, string? topic = null) =>
        ControlCall.Get($"/v1/mirrors", ControlJson.Default.MirrorList).With("topic", topic).With("tenant", tenant);

    public static ControlCall<LinkProcessList> Processes(string? tenant = null, bool topics = false, string? topic = null) =>
        ControlCall.Get($"/v1/mirrors/processes", LinkJson.Default.LinkProcessList).With("topics", topics).With("topic", topic)
            .With("tenant", tenant);

    public static ControlCall<LinkLimitList> Limits() => ControlCall.Get($"/v1/mirrors/limits", LinkJson.Default.LinkLimitList);

    public static ControlCall<LinkLimitList> SetLimit(SetLinkLimitBody body) =>
        ControlCall.Post($"/v1/mirrors/limits", LinkJson.Default.LinkLimitList).WithBody(body, LinkJson.Default.SetLinkLimitBody);

    public static ControlCall<VerifyResult> Verify(VerifyBody body) =>
        ControlCall.Post($"/v1/mirrors/verify", VerifyJson.Default.VerifyResult).WithBody(body, VerifyJson.Default.VerifyBody);

    public static ControlCall<DifferenceList> Differences(string[] mirror, string? tenant) =>
        ControlCall.Get($"/v1/differences", MoveJson.Default.DifferenceList).With("mirror", mirror).With("tenant", tenant);
}
