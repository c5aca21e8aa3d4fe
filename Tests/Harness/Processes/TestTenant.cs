using Confluent.Kafka;
using Protocol.Contracts.Control;

namespace Tests.Harness;

/// <summary>A tenant of a <see cref="TestFederation"/>, with the credential of one application.</summary>
internal sealed class TestTenant(TestFederation federation, IssuedCredential credential)
{
    public string Name => credential.Tenant;

    public IssuedCredential Credential => credential;

    /// <summary>The configuration of a client in a region. It names all gateways.</summary>
    public ClientConfig Client(string region) => new()
    {
        BootstrapServers = federation[region].TenantBootstrap,
        SecurityProtocol = federation.HasTls ? SecurityProtocol.SaslSsl : SecurityProtocol.SaslPlaintext,
        SaslMechanism = SaslMechanism.ScramSha512,
        SaslUsername = credential.Username,
        SaslPassword = credential.Password,
        SslCaPem = credential.Ca,
    };

    /// <summary>Writes the configuration of a Java client in a region with TLS, and returns the file's path.</summary>
    public async Task<string> JavaPropertiesAsync(string region)
    {
        var path = Path.Combine(federation.Certificates!, $"{Guid.NewGuid():N}.properties");
        await File.WriteAllTextAsync(path, $"""
            bootstrap.servers={federation[region].TenantBootstrap}
            security.protocol=SASL_SSL
            ssl.truststore.type=PEM
            ssl.truststore.location={Path.Combine(federation.Certificates!, "authority.pem")}
            sasl.mechanism=PLAIN
            sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="{credential.Username}" password="{credential.Password}";
            """);
        return path;
    }

    /// <summary>Runs the command line tool for this tenant; returns its output, fails on a non-zero exit.</summary>
    public Task<string> FedAsync(string region, params string[] arguments) => federation.FedAsync(region, [.. arguments, "--tenant", Name]);
}
