using System.Text;
using Federation.Control.Groups;
using Federation.Core.Clusters;
using Kernel;
using Protocol.Contracts.Control;
using Protocol.Transport;

namespace Federation.Control.Clusters;

/// <summary>Reads the TLS and SASL settings of a request that adds a cluster.</summary>
internal static class ClusterSecurity
{
    private static readonly string[] Protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
    private static readonly string[] Mechanisms =
        [BrokerAccess.Plain, BrokerAccess.ScramSha256, BrokerAccess.ScramSha512, TokenSettings.OAuthBearer, TokenSettings.MskIam];

    /// <summary>Null if the request has no such settings. Throws <see cref="RefusedException"/> if they are invalid, or one of them would have no effect.</summary>
    public static ClusterCredentials? Read(AddClusterBody body)
    {
        string?[] texts =
            [body.SaslMechanism, body.Username, body.Password, body.Authority, body.Certificate, body.Key, .. (body.Tokens ?? []).Values];
        if (body.SecurityProtocol is null)
        {
            return Array.TrueForAll(texts, static text => text is null) ? null
                : throw RefusedException.Invalid("settings for TLS or SASL need the security protocol: SSL, SASL_PLAINTEXT or SASL_SSL");
        }

        var protocol = Choice.Find(body.SecurityProtocol, Protocols) ?? throw RefusedException.Invalid($"the security protocol is one of {string.Join(", ", Protocols)}");
        var (hasTls, hasSasl) = (protocol.EndsWith("SSL", StringComparison.Ordinal), protocol.StartsWith("SASL", StringComparison.Ordinal));
        var mechanism = Choice.Find(body.SaslMechanism, Mechanisms);
        var needsUser = hasSasl && mechanism != TokenSettings.MskIam;
        var why = texts.Sum(static text => Encoding.UTF8.GetByteCount(text ?? "")) > ClusterLimits.MaxCredentialBytes
                ? $"certificates, key and password have at most {ClusterLimits.MaxCredentialBytes} bytes together"
            : !hasTls && (body.Authority ?? body.Certificate ?? body.Key) is not null ? $"certificates have no effect with {protocol}"
            : !hasSasl && (body.SaslMechanism ?? body.Username ?? body.Password) is not null ? $"SASL settings have no effect with {protocol}"
            : hasSasl && mechanism is null ? $"{protocol} needs one of the SASL mechanisms {string.Join(", ", Mechanisms)}"
            : needsUser && (string.IsNullOrEmpty(body.Username) || string.IsNullOrEmpty(body.Password))
                ? $"{protocol} needs {(mechanism == TokenSettings.OAuthBearer ? "a client id and a secret" : "a user name and a password")}"
            : (body.Certificate is null) != (body.Key is null) ? "a client certificate needs both the certificate and its key"
            : hasTls ? WhyUnusable(body) : null;
        return why is not null ? throw RefusedException.Invalid(why) : new()
        {
            IsEncrypted = hasTls, Authority = body.Authority, Certificate = body.Certificate, Key = body.Key, Mechanism = mechanism, User = body.Username, Password = body.Password,
            Tokens = TokensOf(body, mechanism, hasTls),
        };
    }

    private static TokenSettings? TokensOf(AddClusterBody body, string? mechanism, bool hasTls)
    {
        var given = body.Tokens ?? [];
        var tokens = TokenSettings.Read(given.GetValueOrDefault).For(mechanism, body.Bootstrap);
        if (given.Keys.Except(tokens.ToDictionary().Keys).FirstOrDefault() is { } unknown)
        {
            throw RefusedException.Invalid($"'{unknown}' is no setting of tokens, or has no value");
        }

        if (tokens.FindMistake(mechanism, hasTls) is var (setting, reason))
        {
            throw RefusedException.Invalid($"{setting} {reason}");
        }

        if (mechanism == TokenSettings.MskIam && (body.Username ?? body.Password) is not null)
        {
            throw RefusedException.Invalid($"a user name and a password have no effect with {mechanism}");
        }

        if (tokens.Authority is not null && WhyUnusable(new() { Authority = tokens.Authority }) is { } why)
        {
            throw RefusedException.Invalid($"{TokenSettings.AuthorityName}: {why}");
        }

        return mechanism is TokenSettings.OAuthBearer or TokenSettings.MskIam ? tokens : null;
    }

    private static string? WhyUnusable(AddClusterBody body)
    {
        try
        {
            _ = TlsClient.FromPem(body.Authority, body.Certificate, body.Key);
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }
}
