using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Tests.Unit.Cli;

/// <summary>
/// What `fed client-config --for go` prints. No test has a Go compiler, so these texts were compared with the source of franz-go: `SeedBrokers`, `DialTLSConfig` and
/// `SASL` in pkg/kgo/config.go, and `Auth` in pkg/sasl/scram/scram.go.
/// </summary>
public sealed class GoConfigTests
{
    [Fact]
    public void Without_TLS_it_has_all_brokers_and_the_credential() => Assert.Equal(
        """
        client, err := kgo.NewClient(
            kgo.SeedBrokers("a:9093", "b:9093"),
            kgo.SASL(scram.Auth{User: "acme.app", Pass: "secret"}.AsSha256Mechanism()),
        )

        """,
        Write("SASL_PLAINTEXT", "SCRAM-SHA-256", ca: null));

    [Fact]
    public void With_TLS_it_trusts_the_certificate_of_the_credential() => Assert.Equal(
        """
        roots := x509.NewCertPool()
        roots.AppendCertsFromPEM([]byte("-----BEGIN\nab+/=\n"))
        client, err := kgo.NewClient(
            kgo.SeedBrokers("a:9093", "b:9093"),
            kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
            kgo.SASL(scram.Auth{User: "acme.app", Pass: "secret"}.AsSha512Mechanism()),
        )

        """,
        Write("SASL_SSL", "SCRAM-SHA-512", "-----BEGIN\nab+/=\n"));

    [Fact]
    public void Without_a_certificate_it_trusts_those_of_the_system() =>
        Assert.Contains("kgo.DialTLSConfig(&tls.Config{}),", Write("SASL_SSL", "SCRAM-SHA-512", ca: null), StringComparison.Ordinal);

    private static string Write(string protocol, string mechanism, string? ca) => ClientConfigs.Write(
        "go",
        new()
        {
            Tenant = "acme", Name = "app", Principal = "app", Bootstrap = [], SecurityProtocol = protocol, Mechanism = mechanism, Username = "acme.app", Password = "secret", Ca = ca,
        },
        "a:9093,b:9093",
        "ca.pem");
}
