using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Federation.Cli;
using Federation.Cli.Clusters;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Core.Clusters;
using Federation.Standalone.Run;
using Protocol.Contracts.Control;

namespace Tests.Unit.SeveralClusters;

/// <summary>The settings with which clusters are added and run.</summary>
public sealed class ClusterSettingsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-settings-").FullName;
    private readonly List<string> _warnings = [];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void A_file_is_read_in_the_encoding_of_its_byte_order_mark(string encoding)
    {
        var path = Path.Combine(_folder, "client.properties");
        File.WriteAllText(path, "bootstrap.servers=a:1\r\n", System.Text.Encoding.GetEncoding(encoding));
        Assert.Equal(["a:1"], ClientProperties.Read(path, _warnings.Add).Bootstrap!);
    }

    [Fact]
    public void An_invalid_byte_in_a_password_is_refused_with_its_line()
    {
        var path = Path.Combine(_folder, "client.properties");
        File.WriteAllText(path, "bootstrap.servers=a:1\nsasl.password=p\u00E4ss", System.Text.Encoding.Latin1);
        var refusal = Assert.Throws<CliException>(() => ClientProperties.Read(path, _warnings.Add));
        Assert.Contains("line 2: byte 0xE4 is not UTF-8", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_streamed_file_with_a_byte_order_mark_is_as_strict()
    {
        using var reader = Federation.Cli.Schemas.FileText.Reader(new MemoryStream([0xEF, 0xBB, 0xBF, 0x61, 0xE4, 0x61]));
        Assert.Throws<System.Text.DecoderFallbackException>(reader.ReadToEnd);
    }

    [Theory]
    [InlineData("sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\n   username=\"fed\" \\\r\n password='a=\\\\'b;';")]
    [InlineData("# librdkafka\nsasl.mechanisms = PLAIN\nsasl.username: fed\nsasl.password a\\u003d'b;")]
    public void A_password_is_read_from_the_files_of_Java_and_of_librdkafka(string text)
    {
        var body = Read($"bootstrap.servers=SASL_PLAINTEXT://a:1, b:2\nsecurity.protocol=sasl_plaintext\nacks=all\nssl.protocol=TLSv1.2\n{text}");
        var credentials = ClusterSecurity.Read(body)!;
        Assert.Equal(("SASL_PLAINTEXT", "PLAIN", "fed", "a='b;"), (credentials.SecurityProtocol, credentials.Mechanism, credentials.User, credentials.Password));
        Assert.Equal(["a:1", "b:2"], body.Bootstrap!);
        Assert.EndsWith("ssl.protocol has no effect", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("@token.endpoint.url=https://idp/t\nsasl.jaas.config=M required clientId='fed' clientSecret=\"s\" scope='a b' "
        + "extension_logicalCluster='lkc' extension_pool=p;")]
    [InlineData("@method=oidc\n@token.endpoint.url=https://idp/t\n@client.id=fed\n@client.secret=s\n@scope=a b\n"
        + "@extensions=logicalCluster=lkc,pool=p")]
    [InlineData("@token.endpoint.url=https://idp/t\n@client.credentials.client.id=fed\n@client.credentials.client.secret=s\n@scope=a b\n"
        + "sasl.jaas.config=M required extension_logicalCluster=lkc extension_pool=p;")]
    [InlineData("sasl.jaas.config=M required oauth.token.endpoint.uri='https://idp/t' oauth.client.id=fed oauth.client.secret=s "
        + "oauth.scope='a b' extension_logicalCluster=lkc extension_pool=p;")]
    public void Client_credentials_reach_the_ledger_from_the_files_of_all_clients(string text)
    {
        text = $"security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n{text}"
            .Replace("@", "sasl.oauthbearer.", StringComparison.Ordinal);
        var stored = ClusterSecurity.Read(Read(text))!.Encrypt([1], "old");
        var credentials = ClusterCredentials.Decrypt(stored, [1], "old");
        Assert.Equal(("fed", "s", true), (credentials.User, credentials.Password, ClusterCredentials.HasTokens(stored)));
        Assert.Equal(new() { Endpoint = "https://idp/t", Scope = "a b", Extensions = "logicalCluster=lkc,pool=p" }, credentials.Tokens);
        Assert.Empty(_warnings);
    }

    [Theory]
    [InlineData("AWS_MSK_IAM")]
    [InlineData("OAUTHBEARER\nsasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler")]
    public void A_file_for_MSK_names_the_role_and_its_brokers_name_the_region(string mechanism)
    {
        var body = Read($"security.protocol=SASL_SSL\nsasl.mechanism={mechanism}\nsasl.jaas.config=M required awsRoleArn='arn:r' other=1;");
        var credentials = ClusterSecurity.Read(body with { Bootstrap = ["boot-x.c1.kafka-serverless.eu-west-1.amazonaws.com:9098"] })!;
        Assert.Equal(new() { AwsRegion = "eu-west-1", AwsRole = "arn:r" }, credentials.Tokens);
        Assert.EndsWith("other has no effect", Assert.Single(_warnings), StringComparison.Ordinal);
        Assert.Contains("aws-region", Assert.Throws<RefusedException>(() => ClusterSecurity.Read(body)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sasl, mechanism: OAUTHBEARER, user: a, password: b, token-endpoint: 'file:///token'", "URL for tokens")]
    [InlineData("sasl, mechanism: OAUTHBEARER, user: a, password: b, token-endpoint: 'https://idp', extensions: auth=x", "is not auth")]
    [InlineData("sasl, user: a, password: b, scope: c", "the mechanism OAUTHBEARER")]
    [InlineData("sasl, mechanism: AWS_MSK_IAM, aws-region: eu-west-1, user: a", "AWS credentials")]
    [InlineData("sasl-plaintext, mechanism: AWS_MSK_IAM, aws-region: eu-west-1", "needs TLS")]
    public void A_region_file_with_wrong_settings_for_tokens_is_refused(string settings, string reason)
    {
        var text = $"region: eu\ncluster: kafka\nkafka: {{bootstrap: ['k:1'], security: {settings}}}";
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Dictionary<string, string>()));
        Assert.Null(options);
        Assert.Contains(reason, $"{Assert.Single(mistakes)}", StringComparison.Ordinal);
    }

    [Fact]
    public void Certificates_are_read_from_PKCS12_from_PEM_files_and_from_the_settings_themselves()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=fed", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var (store, pem, locked) = (Path.Combine(_folder, "store.p12"), Path.Combine(_folder, "certificate.pem"), Path.Combine(_folder, "key.pem"));
        File.WriteAllBytes(store, certificate.Export(X509ContentType.Pkcs12, "secret"));
        File.WriteAllText(pem, certificate.ExportCertificatePem());
        File.WriteAllText(locked, key.ExportEncryptedPkcs8PrivateKeyPem("secret", new(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1)));
        string[] files =
        [
            $"ssl.truststore.location={store}\nssl.truststore.password=secret\nssl.keystore.location={store}\nssl.keystore.password=secret",
            $"ssl.ca.location={pem}\nssl.certificate.location={pem}\nssl.key.location={locked}\nssl.key.password=secret",
            $"ssl.truststore.certificates={Continued(certificate.ExportCertificatePem())}\nssl.keystore.certificate.chain={Continued(certificate.ExportCertificatePem())}\n"
                + $"ssl.keystore.key={Continued(key.ExportPkcs8PrivateKeyPem())}",
        ];
        foreach (var credentials in files.Select(text => ClusterSecurity.Read(Read($"security.protocol=SSL\n{text}"))!))
        {
            using var own = X509Certificate2.CreateFromPem(credentials.Certificate, credentials.Key);
            using var authority = X509Certificate2.CreateFromPem(credentials.Authority);
            Assert.Equal((certificate.Thumbprint, certificate.Thumbprint), (own.Thumbprint, authority.Thumbprint));
        }

        Assert.Empty(_warnings);
        File.WriteAllBytes(store, [0xFE, 0xED, 0xFE, 0xED, 0]);
        Assert.Contains("keytool -importkeystore", Assert.Throws<CliException>(() => Read($"security.protocol=SSL\n{files[0]}")).Message, StringComparison.Ordinal);

        static string Continued(string text) => text.Replace("\n", " \\\n  ", StringComparison.Ordinal);
    }

    [Fact]
    public void Any_file_is_read_or_refused_with_a_reason()
    {
        string[] parts =
        [
            "security.protocol=", "SSL", "SASL_SSL", "sasl.jaas.config=", "username=", "\"", "'", "\\", "\\u00", "\n", "\n", "\r", " ", "=", "#", "ssl.ca.pem=", "ssl.key.pem=",
            "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----", "AAAA", "bootstrap.servers=", "://", ",",
            "\nsasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config=awsRegion=", "\nsasl.oauthbearer.token.endpoint.url=https://", " extension_",
            "\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=clientId=a clientSecret=b ",
        ];
        var random = new Random(39);
        for (var i = 0; i < 500; i++)
        {
            var text = $"security.protocol=SASL_SSL\n{string.Concat(random.GetItems(parts, random.Next(20)))}";
            Assert.True(Record.Exception(() => ClusterSecurity.Read(Read(text))) is null or CliException or RefusedException, text);
        }
    }

    [Theory]
    [InlineData("SASL_SSL", "GSSAPI", "fed", null, "one of the SASL mechanisms")]
    [InlineData("SASL_SSL", "PLAIN", null, null, "a user name and a password")]
    [InlineData("SSL", "PLAIN", "fed", null, "SASL settings have no effect")]
    [InlineData("PLAINTEXT", null, null, "CA", "certificates have no effect")]
    [InlineData(null, null, "fed", null, "need the security protocol")]
    [InlineData("TLS", null, null, null, "is one of PLAINTEXT")]
    public void Settings_that_cannot_work_are_refused(string? protocol, string? mechanism, string? user, string? authority, string reason)
    {
        var body = new AddClusterBody { SecurityProtocol = protocol, SaslMechanism = mechanism, Username = user, Password = user, Authority = authority };
        Assert.Contains(reason, Assert.Throws<RefusedException>(() => ClusterSecurity.Read(body)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_process_of_a_further_cluster_has_a_name_an_id_and_a_folder_of_its_own()
    {
        const string Text = "region: eu\nbroker: {cluster: eu-2}\n";
        var (options, _) = RegionFile.Read(ConfigFile.Parse("region.yaml", Text + "roles: [broker]\ncontrol-nodes: {eu: \"127.0.0.1:18082\"}", new Dictionary<string, string>()));
        var broker = Assert.Single(options!.Regions[0].Brokers);
        Assert.Equal(("eu-2-1", "eu-2", "eu-2", "eu-2"), (options.Node, broker.Cluster?.Name, broker.ClusterId, Path.GetFileName(broker.DataFolder)));

        var (refused, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", Text, new Dictionary<string, string>()));
        Assert.Null(refused);
        Assert.Contains(mistakes, mistake => $"{mistake}".Contains("runs only its broker", StringComparison.Ordinal));
    }

    private AddClusterBody Read(string text)
    {
        var path = Path.Combine(_folder, "client.properties");
        File.WriteAllText(path, text);
        return ClientProperties.Read(path, _warnings.Add);
    }
}
