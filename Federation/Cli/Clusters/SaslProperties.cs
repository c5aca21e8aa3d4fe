using Kernel;
using Protocol.Contracts.Control;
using static Federation.Cli.Clusters.ClientProperties;

namespace Federation.Cli.Clusters;

/// <summary>Reads the SASL settings of a Kafka client's properties file.</summary>
internal static class SaslProperties
{
    private const string OAuth = "sasl.oauthbearer.";
    private const string Extension = Jaas + "extension_";

    /// <summary>Throws <see cref="InvalidDataException"/> for a way to get tokens that is not supported.</summary>
    public static AddClusterBody Read(ClientProperties file, AddClusterBody body)
    {
        _ = file.Value("sasl.jaas.config");
        var mechanism = (file.Value("sasl.mechanism") ?? file.Value("sasl.mechanisms"))?.Trim().ToUpperInvariant();
        if (mechanism is not (TokenSettings.OAuthBearer or TokenSettings.MskIam))
        {
            return body with
            {
                SaslMechanism = mechanism,
                Username = file.Value("sasl.username") ?? file.Value(Jaas + "username"),
                Password = file.Value("sasl.password") ?? file.Value(Jaas + "password"),
            };
        }

        var handlers = $"{file.Value("sasl.login.callback.handler.class")} {file.Value("sasl.client.callback.handler.class")}";
        var isIam = mechanism == TokenSettings.MskIam || handlers.Contains("software.amazon.msk.", StringComparison.Ordinal);
        return isIam ? WithIam(file, body) : WithClientCredentials(file, body);
    }

    private static AddClusterBody WithIam(ClientProperties file, AddClusterBody body)
    {
        var tokens = new TokenSettings
        {
            AwsRegion = file.Value(Jaas + "awsRegion"), AwsRole = file.Value(Jaas + "awsRoleArn"),
            AwsProfile = file.Value(Jaas + "awsProfileName"),
        };
        return body with { SaslMechanism = TokenSettings.MskIam, Tokens = tokens.ToDictionary() };
    }

    private static AddClusterBody WithClientCredentials(ClientProperties file, AddClusterBody body)
    {
        string? First(params string[] names) => names.Select(file.Value).FirstOrDefault(static value => value is not null)?.Trim();
        string? Client(string part, string option) =>
            First($"{OAuth}client.credentials.client.{part}", $"{OAuth}client.{part}", Jaas + option, $"{Jaas}oauth.client.{part}");
        var (id, secret) = (Client("id", "clientId"), Client("secret", "clientSecret"));
        var endpoint = First(OAuth + "token.endpoint.url", Jaas + "oauth.token.endpoint.uri");
        if (id is null || secret is null || endpoint is null)
        {
            throw new InvalidDataException($"OAUTHBEARER needs {OAuth}token.endpoint.url with a client's id and secret, "
                + "or the callback handler of Amazon MSK. Other ways to get tokens are not supported");
        }

        _ = file.Value(OAuth + "method");
        if (string.Equals(First(OAuth + "header.urlencode"), "true", StringComparison.OrdinalIgnoreCase))
        {
            (id, secret) = (System.Net.WebUtility.UrlEncode(id), System.Net.WebUtility.UrlEncode(secret));
        }

        var extensions = file.Names.Where(static name => name.StartsWith(Extension, StringComparison.Ordinal))
            .Select(name => $"{name[Extension.Length..]}={file.Value(name)}").ToList();
        var authority = file.Value("https.ca.pem") ?? file.Store("https.ca.location", null)
            ?? file.Store(Jaas + "ssl.truststore.location", Jaas + "ssl.truststore.password")
            ?? file.Store(Jaas + "oauth.ssl.truststore.location", Jaas + "oauth.ssl.truststore.password");
        var tokens = new TokenSettings
        {
            Endpoint = endpoint,
            Authority = Blocks(authority, "CERTIFICATE"),
            Scope = First(OAuth + "scope", Jaas + "scope", Jaas + "oauth.scope"),
            Extensions = extensions.Count > 0 ? string.Join(',', extensions) : First(OAuth + "extensions"),
        };
        return body with { SaslMechanism = TokenSettings.OAuthBearer, Username = id, Password = secret, Tokens = tokens.ToDictionary() };
    }
}
