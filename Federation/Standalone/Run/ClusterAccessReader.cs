using Federation.Control.Peers;
using Federation.Standalone.Regions;
using Kernel;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>Reads from `cluster` how this process signs in at the region's brokers, if they run elsewhere and ask for TLS or a credential.</summary>
internal static class ClusterAccessReader
{
    /// <summary>The access; null if the brokers ask for nothing, and after a mistake.</summary>
    /// <param name="runsBroker">Whether this process runs the broker, whose listener says what it asks for.</param>
    /// <param name="machine">The machine's certificate; null if it has none.</param>
    public static ClusterAccess? Read(ConfigNode cluster, bool runsBroker, TlsFiles? machine)
    {
        var (isEncrypted, hasSasl, isForMachines) = cluster.Choice(
            "security", (false, false, false),
            ("open", (false, false, false)), ("tls", (true, false, false)), ("sasl", (true, true, false)), ("sasl-plaintext", (false, true, false)),
            ("mtls", (false, false, true)));
        var (certificate, key, authority) = (cluster.ExistingFile("certificate"), cluster.ExistingFile("key"), cluster.ExistingFile("authority"));
        var (user, password) = (cluster.Text("user"), cluster.Secret("password"));
        var mechanism = cluster.Choice(
            "mechanism", BrokerAccess.ScramSha512,
            (BrokerAccess.ScramSha512, BrokerAccess.ScramSha512), (BrokerAccess.ScramSha256, BrokerAccess.ScramSha256),
            (BrokerAccess.Plain, BrokerAccess.Plain), (TokenSettings.OAuthBearer, TokenSettings.OAuthBearer),
            (TokenSettings.MskIam, TokenSettings.MskIam));
        var hasUser = hasSasl && mechanism != TokenSettings.MskIam;
        var tokens = ReadTokens(cluster, hasSasl ? mechanism : null, isEncrypted);
        foreach (var (name, value, isUsed) in new[]
        {
            ("certificate", certificate, isEncrypted), ("key", key, isEncrypted), ("authority", authority, isEncrypted), ("user", user, hasUser), ("password", password, hasUser),
        })
        {
            if (value is not null && !isUsed && hasSasl && name is "user" or "password")
            {
                cluster.Mistake(name, $"has no effect with {mechanism}, which uses the machine's AWS credentials; remove the line");
            }
            else if (value is not null && !isUsed)
            {
                cluster.Mistake(name, $"has no effect without `security: {(name is "user" or "password" ? "sasl" : "tls")}`; add that, or remove the line");
            }
            else if (value is null && isUsed && (name is "user" or "password"))
            {
                cluster.Mistake(name, "is missing; write the credential with which this process signs in at the brokers");
            }
        }

        if ((certificate is null) != (key is null))
        {
            cluster.Mistake(certificate is null ? "certificate" : "key", "is missing; name both files, `certificate` and `key`, or neither if the brokers ask for no certificate");
            return null;
        }

        if (!isEncrypted && !hasSasl && !isForMachines)
        {
            return null;
        }

        if (runsBroker)
        {
            cluster.Mistake("security", "is for brokers that run elsewhere, but this process runs the region's broker; remove the line, or the role broker");
            return null;
        }

        if (isForMachines)
        {
            if (machine is null)
            {
                cluster.Mistake("security", CertificateReader.NoMachine);
            }

            return machine is null ? null : OfMachine(machine);
        }

        var access = new ClusterAccess(isEncrypted, certificate is null ? null : new(certificate, key!), authority, user, password ?? "", mechanism);
        try
        {
            _ = access.Open(log: null);
            return access with { Tokens = tokens };
        }
        catch (InvalidDataException e)
        {
            cluster.Mistake(authority is null ? "certificate" : "authority", $"cannot be used: {e.Message}");
            return null;
        }
    }

    /// <summary>The access to brokers that accept only machines of the federation.</summary>
    public static ClusterAccess OfMachine(TlsFiles machine) =>
        new(IsEncrypted: true, new(machine.Certificate, machine.Key), machine.Authority, User: null, Password: "", BrokerAccess.ScramSha512);

    /// <param name="mechanism">Null without SASL.</param>
    private static TokenSettings? ReadTokens(ConfigNode cluster, string? mechanism, bool isEncrypted)
    {
        string? authority = null;
        cluster.ExistingFile(TokenSettings.AuthorityName, path => TlsClient.FromPem(authority = File.ReadAllText(path)));
        var tokens = TokenSettings.Read(name => name == TokenSettings.AuthorityName ? authority : cluster.Text(name))
            .For(mechanism, mechanism == TokenSettings.MskIam ? cluster.List("bootstrap") : null);
        if (tokens.FindMistake(mechanism, isEncrypted) is var (setting, reason))
        {
            cluster.Mistake(setting, reason);
        }

        return mechanism is TokenSettings.OAuthBearer or TokenSettings.MskIam ? tokens : null;
    }
}
