namespace Protocol.Contracts.Control;

/// <summary>The routes for single sign-on, its rules and its sign-ins.</summary>
internal static class SignOnCalls
{
    private static SignOnJson Json => SignOnJson.Default;

    public static ControlCall<SignOnResource> Providers() => ControlCall.Get($"/v1/sign-on", Json.SignOnResource);

    public static ControlCall<SignOnStart> Start(string provider, SignOnStartBody body) =>
        ControlCall.Post($"/v1/sign-on/{provider}/start", Json.SignOnStart).WithBody(body, Json.SignOnStartBody);

    public static ControlCall<SignOnResult> Finish(string provider, SignOnFinishBody body) =>
        ControlCall.Post($"/v1/sign-on/{provider}/finish", Json.SignOnResult).WithBody(body, Json.SignOnFinishBody);

    public static ControlCall<SignInList> SignOut() => ControlCall.Post($"/v1/sign-out", Json.SignInList);

    public static ControlCall<SignInList> SignIns(string? search = null, int? limit = null, int? offset = null) =>
        ControlCall.Get($"/v1/sign-ins", Json.SignInList).With("search", search).With("limit", limit).With("offset", offset);

    public static ControlCall<SignInList> End(EndSignInsBody body) =>
        ControlCall.Post($"/v1/sign-ins/end", Json.SignInList).WithBody(body, Json.EndSignInsBody);

    public static ControlCall<SignInRuleList> Rules() => ControlCall.Get($"/v1/sign-in-rules", Json.SignInRuleList);

    public static ControlCall<SignInRuleChanges> SetRules(SetSignInRulesBody body) =>
        ControlCall.Post($"/v1/sign-in-rules", Json.SignInRuleChanges).WithBody(body, Json.SetSignInRulesBody);

    public static ControlCall<SignInRuleChanges> DeleteRule(string name) =>
        ControlCall.Delete($"/v1/sign-in-rules/{name}", Json.SignInRuleChanges);
}
