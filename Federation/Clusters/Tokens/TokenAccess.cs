using Kernel;
using Protocol.Transport;

namespace Federation.Clusters.Tokens;

/// <summary>Chooses the issuer of a cluster's tokens.</summary>
public static class TokenAccess
{
    /// <summary>
    /// The access that signs in with tokens; the same one without settings. Asks for no token yet. Throws
    /// <see cref="InvalidDataException"/> if the endpoint's CA certificates cannot be used.
    /// </summary>
    public static BrokerAccess With(this BrokerAccess access, TokenSettings? settings)
    {
        if (settings is null)
        {
            return access;
        }

        var time = TimeProvider.System;
        BearerTokens tokens = access.Mechanism == TokenSettings.MskIam ? new(new MskTokens(settings).IssueAsync, [], time)
            : new(new TokenEndpoint(settings, access.User!, access.Password, time).IssueAsync, settings.SplitExtensions(), time);
        return access with
        {
            Mechanism = TokenSettings.OAuthBearer, Tokens = tokens, User = access.User ?? settings.AwsRole ?? "this machine's AWS identity",
        };
    }
}
