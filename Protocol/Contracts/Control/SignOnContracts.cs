using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>The ways in which a person signs in at an identity provider.</summary>
public static class SignOnFlows
{
    /// <summary>The provider redirects the browser to the region's console.</summary>
    public const string Console = "console";

    /// <summary>The provider redirects the browser to a port of 127.0.0.1.</summary>
    public const string Loopback = "loopback";

    /// <summary>The person confirms a code in any browser.</summary>
    public const string Device = "device";
}

/// <summary>The time for which the console keeps a token in a browser. `POST /v1/sign-out` ends it, and the token stays valid.</summary>
public static class ConsoleSession
{
    /// <summary>The header with the session's id.</summary>
    public const string Header = "Federation-Session";

    /// <summary>The length of an id, which is hexadecimal.</summary>
    public const int IdChars = 24;

    /// <summary>No session with an operator's token lasts longer.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(12);
}

/// <summary>Answer of `GET /v1/sign-on`.</summary>
/// <param name="Providers">The identity providers at which people sign in.</param>
/// <param name="ConsoleUrl">The region's address to which they redirect browsers.</param>
public sealed record SignOnResource(string[] Providers, string? ConsoleUrl);

/// <summary>Body of `POST /v1/sign-on/{provider}/start`.</summary>
/// <param name="Flow">One of <see cref="SignOnFlows"/>.</param>
/// <param name="Port">For the flow loopback.</param>
public sealed record SignOnStartBody(string? Flow, int? Port = null);

/// <summary>A sign-in that waits for the person.</summary>
/// <param name="Url">The provider's page that the person has to open.</param>
/// <param name="Secret">The PKCE verifier or the device code. The client keeps it for the next request.</param>
public sealed record SignOnStart(string Url, string Secret, int ExpiresSeconds)
{
    /// <summary>The client must refuse a redirect whose parameter `state` differs from this.</summary>
    public string? State { get; init; }

    /// <summary>For the device flow: the code that the person confirms.</summary>
    public string? UserCode { get; init; }

    /// <summary>For the device flow: the pause before each attempt to finish.</summary>
    public int? IntervalSeconds { get; init; }
}

/// <summary>Body of `POST /v1/sign-on/{provider}/finish`. The flow, the secret and the port are those of the start.</summary>
/// <param name="Code">The parameter `code` of the redirect.</param>
public sealed record SignOnFinishBody(string? Flow, string? Secret, string? Code = null, int? Port = null);

/// <summary>A new sign-in, or the request to wait.</summary>
public sealed record SignOnResult
{
    /// <summary>The beginning of each <see cref="Token"/>.</summary>
    public const string TokenPrefix = "fed-sign-in-";

    /// <summary>The person has not confirmed the code yet.</summary>
    public const string Pending = "authorization_pending";

    /// <summary>The same, and the pauses have to be 5 seconds longer.</summary>
    public const string SlowDown = "slow_down";

    /// <summary><see cref="Pending"/> or <see cref="SlowDown"/>; absent if the person is signed in.</summary>
    public string? Wait { get; init; }

    /// <summary>The bearer token for the control API of all regions. It is a secret.</summary>
    public string? Token { get; init; }

    /// <summary>The sign-in of the token.</summary>
    public SignInResource? SignIn { get; init; }
}

/// <summary>A person's sign-in.</summary>
/// <param name="Operator">The provider and the person's name, as in the audit log.</param>
/// <param name="Subject">The claim `sub`, which identifies the person at the provider.</param>
/// <param name="Client">console or fed.</param>
/// <param name="Rules">The names of the rules that match now.</param>
public sealed record SignInResource(
    string Id, string Operator, string Subject, string Client, string[] Rules, DateTimeOffset Begun, DateTimeOffset Expires);

/// <summary>Answer of `GET /v1/sign-ins`, the newest first, and of the routes that end sign-ins.</summary>
public sealed record SignInList(SignInResource[] SignIns)
{
    /// <summary>Absent unless the request has a limit.</summary>
    public PageResource? Page { get; init; }
}

/// <summary>Body of `POST /v1/sign-ins/end`.</summary>
/// <param name="Who">The id of one sign-in, or an operator for all of that person's.</param>
public sealed record EndSignInsBody(string? Who);

/// <summary>A rule that gives a role to the people or pipelines with certain claims.</summary>
/// <param name="Provider">A request may leave it out if there is only one.</param>
/// <param name="Claims">As name=value. All must match.</param>
/// <param name="Role">viewer or admin.</param>
/// <param name="Federation">Whether the role is for the whole federation instead of tenants.</param>
public sealed record SignInRuleResource(
    string Name, string? Provider, string[] Claims, string Role, string[]? Tenants = null, bool Federation = false);

/// <summary>Answer of `GET /v1/sign-in-rules`.</summary>
/// <param name="Providers">The region's providers, for people and for pipelines.</param>
public sealed record SignInRuleList(SignInRuleResource[] Rules, string[] Providers);

/// <summary>Body of `POST /v1/sign-in-rules`.</summary>
/// <param name="Rules">They replace the rules with the same names.</param>
/// <param name="Replace">Whether all other rules are removed.</param>
public sealed record SetSignInRulesBody(SignInRuleResource[]? Rules, bool Replace = false, bool DryRun = false);

/// <summary>A rule in words, before and after a change. One of the two is absent if the rule is added or removed.</summary>
public sealed record SignInRuleChange(string Name, string? Before, string? After);

/// <summary>Answer of the routes that change rules.</summary>
public sealed record SignInRuleChanges(SignInRuleChange[] Changes);

/// <summary>The JSON of single sign-on: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(SignOnResource))]
[JsonSerializable(typeof(SignOnStartBody))]
[JsonSerializable(typeof(SignOnStart))]
[JsonSerializable(typeof(SignOnFinishBody))]
[JsonSerializable(typeof(SignOnResult))]
[JsonSerializable(typeof(SignInList))]
[JsonSerializable(typeof(EndSignInsBody))]
[JsonSerializable(typeof(SignInRuleList))]
[JsonSerializable(typeof(SetSignInRulesBody))]
[JsonSerializable(typeof(SignInRuleChanges))]
public sealed partial class SignOnJson : JsonSerializerContext;
