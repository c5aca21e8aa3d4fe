using Federation.Cli;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Tests.Unit.Clients;

/// <summary>What `fed client-config` prints for a credential with a standby.</summary>
public sealed class StandbyConfigTests
{
    private static readonly IssuedCredential Plain = new()
    {
        Tenant = "acme", Name = "app", Principal = "app", Username = "acme.app", Password = "secret",
        SecurityProtocol = "SASL_SSL", Mechanism = "SCRAM-SHA-512",
        Bootstrap = new() { ["eu"] = "eu:1", ["us"] = "us:1", ["ap"] = "ap:1" },
        Registries = new() { ["eu"] = "https://eu/r", ["us"] = "https://us/r", ["ap"] = "https://ap/r" },
    };

    [Theory]
    [InlineData("java", "=eu:1,us:1\n", "\nrequest.timeout.ms=5000\n")]
    [InlineData("librdkafka", "=eu:1,us:1\n", "\nsocket.timeout.ms=5000\n")]
    [InlineData("java", "=eu:1,us:1\n", "\nreconnect.backoff.ms=5000\n")]
    [InlineData("dotnet", "\"eu:1,us:1\"", "};\nconfig.Set(\"socket.timeout.ms\", ")]
    [InlineData("python", "\"eu:1,us:1\"", "}\nconfig[\"socket.timeout.ms\"] = ")]
    [InlineData("kafka-python", "\"eu:1,us:1\"", "}\nconfig.update(request_timeout_ms=")]
    [InlineData("kafkajs", "['eu:1', 'us:1']", "requestTimeout: 12000,\n});\n")]
    [InlineData("go", "(\"eu:1\", \"us:1\")", "kgo.MetadataMinAge(time.Second),\n)\n")]
    [InlineData("sarama", "{\"eu:1\", \"us:1\"}", "\nconfig.Producer.Retry.Max")]
    public void Both_regions_and_the_timeouts_are_printed_only_for_the_regions_of_the_rule(string kind, string addresses, string setting)
    {
        var credential = Plain with { Standby = new("eu", "us") };
        var text = ClientConfigs.Write(kind, credential, "eu:1", "ca.pem");
        string[] parts = [addresses, setting];
        Assert.Matches(@"schema.registry.url=https://eu/r,https://us/r\s", text);
        Assert.All(parts, part => Assert.Contains(part, text, StringComparison.Ordinal));
        Assert.All(parts, part => Assert.DoesNotContain(part, ClientConfigs.Write(kind, Plain, "eu:1", ""), StringComparison.Ordinal));
        Assert.Equal(text, ClientConfigs.Write(kind, credential, "us:1", "ca.pem"));
        var zoned = ClientConfigs.Write(kind, credential, "eu:1", "ca.pem", "az1").Split('\n');
        Assert.Matches("[=,]zone=az1($|[,\"'])", Assert.Single(zoned.Except(text.Split('\n'))));
        Assert.Equal(ClientConfigs.Write(kind, Plain, "ap:1", "ca.pem"), ClientConfigs.Write(kind, credential, "ap:1", "ca.pem"));
    }

    [Theory]
    [InlineData("java", "\nenable.idempotence=true\n")]
    [InlineData("librdkafka", "\nenable.idempotence=true\n")]
    [InlineData("dotnet", "\nconfig.Set(\"enable.idempotence\", \"true\");\n")]
    [InlineData("python", "\nconfig[\"enable.idempotence\"] = \"true\"\n")]
    [InlineData("kafka-python", "\n    producer_config[\"enable_idempotence\"] = True\n")]
    [InlineData("kafkajs", "});\nconst producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1,")]
    [InlineData("sarama", "\nconfig.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true,")]
    public void Producers_are_idempotent_with_and_without_a_standby(string kind, string setting) => Assert.All(
        [Plain, Plain with { Standby = new("eu", "us") }],
        credential => Assert.Contains(setting, ClientConfigs.Write(kind, credential, "eu:1", "ca.pem"), StringComparison.Ordinal));

    [Theory]
    [InlineData("java", "\nbasic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=acme.app:secret\n")]
    [InlineData("java", "\nschema.registry.ssl.truststore.type=PEM\nschema.registry.ssl.truststore.certificates=A\\nB\n")]
    [InlineData("dotnet", " schema.registry.basic.auth.user.info=acme.app:secret ")]
    [InlineData("dotnet", " schema.registry.ssl.ca.location=ca.pem\n")]
    [InlineData("python", " basic.auth.user.info=acme.app:secret ssl.ca.location=ca.pem ")]
    public void Clients_of_the_registry_can_sign_in_to_all_regions_also_without_a_standby(string kind, string settings)
    {
        var text = ClientConfigs.Write(kind, Plain with { Ca = "A\nB" }, "us:1", "ca.pem");
        Assert.Contains("schema.registry.url=https://us/r,https://eu/r,https://ap/r", text, StringComparison.Ordinal);
        Assert.Contains(settings, text, StringComparison.Ordinal);
    }

    [Fact]
    public void Java_keeps_a_standby_that_its_tenant_gets_later()
    {
        static bool Keeps(IssuedCredential credential) => ClientConfigs.Write("java", credential, "eu:1", "")
            .Contains("\nmetadata.recovery.rebootstrap.trigger.ms=2147483647\n", StringComparison.Ordinal);
        Assert.True(Keeps(Plain));
        Assert.False(Keeps(Plain with { Standby = new("eu", "us") }));
        Assert.False(Keeps(Plain with { Bootstrap = new() { ["eu"] = "eu:1" } }));
    }

    [Fact]
    public void The_option_replaces_the_standby_of_the_file()
    {
        static IssuedCredential With(string? standby) =>
            ClientConfigCommand.WithStandby(Plain with { Standby = new("eu", "ap") }, "eu", standby, TextWriter.Null);
        Assert.Equal([new("eu", "ap"), new("eu", "us"), null], new[] { With(null).Standby, With("us").Standby, With("none").Standby });
        Assert.Throws<CliException>(() => With("eu"));
        Assert.Throws<CliException>(() => With("mars"));
    }
}
