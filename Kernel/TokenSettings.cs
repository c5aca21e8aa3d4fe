namespace Kernel;

/// <summary>
/// Where a process gets the tokens with which it signs in at a cluster. Region files and the control API name these settings alike. With
/// client credentials, the cluster's user name and password are the client's id and secret. Immutable.
/// </summary>
public sealed record TokenSettings
{
    /// <summary>The SASL mechanism for tokens from an endpoint.</summary>
    public const string OAuthBearer = "OAUTHBEARER";

    /// <summary>The name that clients of Amazon MSK know. Brokers get these tokens through <see cref="OAuthBearer"/> too.</summary>
    public const string MskIam = "AWS_MSK_IAM";

    /// <summary>The name of <see cref="Authority"/>. In a region file, it names a file.</summary>
    public const string AuthorityName = "token-authority";

    /// <summary>The length of each other setting.</summary>
    private const int MaxChars = 2_048;

    /// <summary>The URL of the identity provider's token endpoint.</summary>
    public string? Endpoint { get; init; }

    /// <summary>The CA certificates of the endpoint, as PEM; null: those that the operating system trusts.</summary>
    public string? Authority { get; init; }

    /// <summary>The scopes to ask for, separated by spaces.</summary>
    public string? Scope { get; init; }

    /// <summary>The SASL extensions for the brokers (KIP-342), as NAME=VALUE, separated by commas.</summary>
    public string? Extensions { get; init; }

    /// <summary>The cluster's region at AWS.</summary>
    public string? AwsRegion { get; init; }

    /// <summary>The ARN of a role to assume; null: the machine's credentials sign the tokens.</summary>
    public string? AwsRole { get; init; }

    /// <summary>A profile in the machine's AWS files; null: the SDK's default search for credentials.</summary>
    public string? AwsProfile { get; init; }

    /// <summary>Reads the settings by their names.</summary>
    public static TokenSettings Read(Func<string, string?> setting) => new()
    {
        Endpoint = setting("token-endpoint"), Authority = setting(AuthorityName), Scope = setting("scope"),
        Extensions = setting("extensions"), AwsRegion = setting("aws-region"), AwsRole = setting("aws-role"),
        AwsProfile = setting("aws-profile"),
    };

    /// <summary>The settings that have a value, by their names.</summary>
    public Dictionary<string, string> ToDictionary()
    {
        (string Name, string? Value)[] all =
        [
            ("token-endpoint", Endpoint), (AuthorityName, Authority), ("scope", Scope), ("extensions", Extensions),
            ("aws-region", AwsRegion), ("aws-role", AwsRole), ("aws-profile", AwsProfile),
        ];
        return all.Where(static one => one.Value is not null).ToDictionary(static one => one.Name, static one => one.Value!);
    }

    /// <summary>Each of the <see cref="Extensions"/>, as NAME=VALUE.</summary>
    public string[] SplitExtensions() => Extensions?.Split(',', StringSplitOptions.TrimEntries) ?? [];

    /// <summary>For <see cref="MskIam"/>: takes a missing region from a broker's name, as b-1.x.kafka.eu-west-1.amazonaws.com.</summary>
    public TokenSettings For(string? mechanism, IEnumerable<string>? brokers)
    {
        static string? RegionOf(string? broker) =>
            (broker ?? "").Split('.') is var labels && Array.LastIndexOf(labels, "amazonaws") is > 1 and var at
            && labels[at - 2].StartsWith("kafka", StringComparison.Ordinal) ? labels[at - 1] : null;
        return mechanism != MskIam ? this
            : this with { AwsRegion = AwsRegion ?? brokers?.Select(RegionOf).FirstOrDefault(static region => region is not null) };
    }

    /// <summary>The first setting that is wrong or missing, with the rest of a sentence about it; null if there is none.</summary>
    /// <param name="mechanism">Null without SASL.</param>
    /// <param name="hasTls">Whether the connections to the brokers have TLS.</param>
    public (string Setting, string Reason)? FindMistake(string? mechanism, bool hasTls)
    {
        foreach (var (name, value) in ToDictionary())
        {
            var needed = name.StartsWith("aws-", StringComparison.Ordinal) ? MskIam : OAuthBearer;
            if (mechanism != needed)
            {
                return (name, $"has no effect without SASL and the mechanism {needed}");
            }

            if (name != AuthorityName && (value.Length is 0 or > MaxChars || value.AsSpan().ContainsAnyExceptInRange(' ', '~')))
            {
                return (name, $"takes 1 to {MaxChars} printable ASCII characters");
            }
        }

        var isUrl = Uri.TryCreate(Endpoint, UriKind.Absolute, out var url) && url is { Scheme: "https" or "http", UserInfo: "" };
        return mechanism switch
        {
            OAuthBearer when !isUrl =>
                ("token-endpoint", "needs the identity provider's URL for tokens, as https://login.example/token, without a user name"),
            OAuthBearer when !Array.TrueForAll(SplitExtensions(), IsExtension) =>
                ("extensions", "takes NAME=VALUE, separated by commas. A name has only letters, and is not auth"),
            MskIam when !hasTls => ("mechanism", $"is {MskIam}, which needs TLS"),
            MskIam when !Ids.RegionId.IsLegal(AwsRegion ?? "") => ("aws-region", "needs the cluster's region at AWS, as eu-west-1"),
            MskIam when AwsRole?.StartsWith("arn:", StringComparison.Ordinal) == false => ("aws-role", "needs the ARN of a role"),
            _ => null,
        };
    }

    private static bool IsExtension(string text) =>
        text.Split('=', 2) is [{ Length: > 0 } name and not "auth", { Length: > 0 }] && name.All(char.IsAsciiLetter);
}
