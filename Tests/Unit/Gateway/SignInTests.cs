using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Federation.Control.Onboarding;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Acls;
using Federation.Gateway;
using Federation.Gateway.Quotas;
using Hosting;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;
using QuotaService.Holder;
using Tests.Unit.HttpDoor;
using Tests.Unit.Quotas;
using Tests.Unit.Tenancy;
using Tests.Unit.Transport;

namespace Tests.Unit.Gateway;

/// <summary>How clients sign in at a gateway, and when their connections end.</summary>
public sealed class SignInTests : IAsyncDisposable
{
    private readonly FakeBroker _broker = new() { Answer = r => new(new MetadataResponse { Topics = [new() { Name = ((MetadataRequest)r.Message).Topics![0].Name }] }) };
    private readonly LedgerView _view = new(Accounts.Ledger().With("acme", "alice", "secret").With("globex", "bob", "secret"));
    private readonly LogLines _access = new();
    private readonly LogLines _log = new();
    private GatewayNode _node = null!;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_client_that_signed_in_belongs_to_its_tenant(short version)
    {
        await StartAsync();
        await using var client = await ConnectAsync();
        var versions = await Door.CallAsync<ApiVersionsResponse>(client, 3, new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" });
        Assert.Contains(versions.ApiKeys, api => api.ApiKey == (short)ApiKey.SaslAuthenticate && api.MaxVersion == 2);
        var answer = await SignInAsync(client, "acme.alice", "secret", version);
        Assert.Equal((0, null, 0), (answer.ErrorCode, answer.ErrorMessage, answer.SessionLifetimeMs));
        var connected = Assert.Single(_node.Clients());
        Assert.Equal(("acme", new ClientSoftware("test", "1"), 1, "User:alice"), (connected.Tenant, connected.Software, connected.Connections, Assert.Single(connected.Principals)));
        var metadata = await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "orders" }] });
        Assert.Equal("orders", metadata.Topics[0].Name);
        var forwarded = Assert.Single(_broker.RequestsOf(ApiKey.Metadata), r => r.ClientId == "test");
        Assert.Equal(("acme.orders", "acme"), (((MetadataRequest)forwarded.Message).Topics![0].Name, _broker.Tenants[forwarded.Connection]));
    }

    [Fact]
    public async Task A_gateway_reports_which_password_a_client_has_used()
    {
        _view.Do(new FederationCommand.RotateCredential("acme", "alice", Accounts.Secrets("new"), OverlapMs: long.MaxValue));
        await StartAsync();
        await using var client = await ConnectAsync();
        await SignInAsync(client, "acme.alice", "secret");
        _broker.Answer = r =>
            ValueTask.FromResult<IWireMessage?>(r.Message is HeartbeatRequest ? new HeartbeatResponse() : _broker.DefaultMetadata());
        await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "billing" });
        var used = Assert.Single(Assert.Single(_node.Applications.Read(["acme"])).Passwords);
        Assert.Equal(("alice", _view.Image.Tenants.FindUser("acme.alice")!.PreviousGeneration), (used.Credential, used.Generation));
    }

    [Fact]
    public async Task An_application_sets_no_password_in_a_tenant_without_ACLs()
    {
        await StartAsync();
        await using var client = await ConnectAsync();
        await SignInAsync(client, "acme.alice", "secret");
        var request = new AlterUserScramCredentialsRequest { Deletions = [new() { Name = "admin", Mechanism = 1 }] };
        var answer = await Door.CallAsync<AlterUserScramCredentialsResponse>(client, 0, request);
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, (ErrorCode)Assert.Single(answer.Results).ErrorCode);
    }

    [Theory]
    [InlineData("acme.alice", "wrong")]
    [InlineData("acme.nobody", "secret")]
    public async Task A_failed_attempt_is_answered_and_ends_the_connection(string user, string password)
    {
        await StartAsync();
        await using var client = await ConnectAsync();
        var answer = await SignInAsync(client, user, password);
        Assert.Equal((short)ErrorCode.SaslAuthenticationFailed, answer.ErrorCode);
        Assert.Equal("Authentication failed: invalid user name or password", answer.ErrorMessage);
        Assert.Contains(_log.Lines, line => line.Contains($" could not sign in as {user} with PLAIN: {answer.ErrorMessage}", StringComparison.Ordinal));
        await client.Ended.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task Old_clients_send_tokens_as_bare_frames()
    {
        await StartAsync();
        using var socket = new System.Net.Sockets.TcpClient();
        await socket.ConnectAsync(_node.EndPoint);
        var stream = socket.GetStream();
        await SendAsync(stream, [0, 17, 0, 0, 0, 0, 0, 1, 0xff, 0xff, .. WireTypes.Bytes(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" }, 0)]);
        await ReceiveAsync(stream);
        var scram = new ScramClient(HashAlgorithmName.SHA256, "acme.alice", "secret");
        await SendAsync(stream, scram.First);
        await SendAsync(stream, scram.Final(await ReceiveAsync(stream)));
        Assert.True(scram.Trusts(await ReceiveAsync(stream)));
        await SendAsync(stream, [0, 3, 0, 1, 0, 0, 0, 2, 0xff, 0xff, 0, 0, 0, 1, 0, 1, (byte)'t']);
        Assert.NotEmpty(await ReceiveAsync(stream));
        Assert.Equal("acme.t", ((MetadataRequest)Assert.Single(_broker.RequestsOf(ApiKey.Metadata), r => r.Version == 1).Message).Topics![0].Name);
    }

    [Fact]
    public async Task Clients_of_an_open_listener_with_TLS_need_no_credential()
    {
        var folder = Directory.CreateTempSubdirectory("tls-").FullName;
        try
        {
            var server = TestCertificates.NewFiles(folder, "localhost");
            await StartAsync(listener: new() { Bind = new(IPAddress.Loopback, 0), Tls = new TlsServer(new() { Certificates = [server], Logger = NullLogger.Instance }), IsOpen = true });
            using var socket = new System.Net.Sockets.TcpClient();
            await socket.ConnectAsync(_node.EndPoint);
            await using var stream = await new TlsClient(own: null, server.Certificate).OpenAsync(socket.GetStream(), "localhost", CancellationToken.None);
            await SendAsync(stream, [0, 3, 0, 1, 0, 0, 0, 2, 0xff, 0xff, 0, 0, 0, 1, 0, 1, (byte)'t']);
            Assert.NotEmpty(await ReceiveAsync(stream));
            Assert.Equal("demo.t", ((MetadataRequest)Assert.Single(_broker.RequestsOf(ApiKey.Metadata), r => r.Version == 1).Message).Topics![0].Name);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_certificate_signs_in_as_the_credential_that_its_common_name_names()
    {
        var folder = Directory.CreateTempSubdirectory("mtls-").FullName;
        try
        {
            var server = TestCertificates.NewFiles(folder, "localhost");
            var client = TestCertificates.NewFiles(folder, "acme.alice");
            var tls = new TlsServer(new() { Certificates = [server], ClientCa = client.Certificate, RequiresClientCertificate = true, Logger = NullLogger.Instance });
            await StartAsync(listener: new() { Bind = new(IPAddress.Loopback, 0), Tls = tls, ByCertificate = true });
            using var pem = X509Certificate2.CreateFromPemFile(client.Certificate, client.Key);
            await using var stream = await ConnectAsync(pem);
            await SendAsync(stream, [0, 3, 0, 1, 0, 0, 0, 2, 0xff, 0xff, 0, 0, 0, 1, 0, 1, (byte)'t']);
            Assert.NotEmpty(await ReceiveAsync(stream));
            Assert.Equal("acme.t", ((MetadataRequest)Assert.Single(_broker.RequestsOf(ApiKey.Metadata), r => r.Version == 1).Message).Topics![0].Name);

            // A certificate that the authority did not sign. In TLS 1.3, the client's first read reports the refusal.
            var other = TestCertificates.NewFiles(folder, "globex.bob");
            using var unknown = X509Certificate2.CreateFromPemFile(other.Certificate, other.Key);
            await Assert.ThrowsAnyAsync<Exception>(async () =>
            {
                await using var refused = await ConnectAsync(unknown);
                await SendAsync(refused, [0, 3, 0, 1, 0, 0, 0, 2, 0xff, 0xff, 0, 0, 0, 0]);
                await ReceiveAsync(refused);
            });

            // Revoking the credential ends the connection of its certificate too.
            _view.Do(new FederationCommand.RevokeCredential("acme", "alice"));
            Assert.Equal(0, await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(TimeSpan.FromSeconds(60)));
            await Assert.ThrowsAnyAsync<IOException>(async () =>
            {
                await using var again = await ConnectAsync(pem);
                await SendAsync(again, [0, 3, 0, 1, 0, 0, 0, 2, 0xff, 0xff, 0, 0, 0, 0]);
                await ReceiveAsync(again);
            });
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        async Task<SslStream> ConnectAsync(X509Certificate2 certificate)
        {
            var socket = new System.Net.Sockets.TcpClient();
            await socket.ConnectAsync(_node.EndPoint);
            var stream = new SslStream(socket.GetStream());
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                ClientCertificates = [certificate],
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
            });
            return stream;
        }
    }

    /// <summary>How this product's processes sign in at a cluster that asks for TLS and a credential. Here, a gateway takes the place of the cluster.</summary>
    [Theory]
    [InlineData(BrokerAccess.ScramSha512)]
    [InlineData(BrokerAccess.ScramSha256)]
    [InlineData(BrokerAccess.Plain)]
    public async Task Our_own_client_signs_in_over_TLS_and_again_before_its_session_ends(string mechanism)
    {
        var folder = Directory.CreateTempSubdirectory("access-").FullName;
        try
        {
            var files = TestCertificates.NewFiles(folder, "localhost");
            var listener = new SignInListener { Bind = new(IPAddress.Loopback, 0), Tls = new TlsServer(new() { Certificates = [files], Logger = NullLogger.Instance }) };
            await StartAsync(listener: listener, maxSession: TimeSpan.FromSeconds(4));
            var access = new BrokerAccess { Tls = new TlsClient(null, files.Certificate), User = "acme.alice", Password = "secret", Mechanism = mechanism };
            var options = new FrameClientOptions { ClientId = "test", Access = access };
            await using var client = await FrameClient.ConnectAsync("localhost", _node.EndPoint.Port, options);
            await Wait.UntilAsync(() =>
            {
                using var metrics = new StringWriter();
                _node.WriteMetrics(metrics);
                return metrics.ToString().Contains("federation_gateway_sign_ins_total 2\n", StringComparison.Ordinal);
            });
            Assert.Equal("t", (await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "t" }] })).Topics[0].Name);

            var wrong = options with { Access = access with { Password = "wrong" } };
            Assert.Contains("invalid user name or password", (await Assert.ThrowsAsync<IOException>(() => FrameClient.ConnectAsync("localhost", _node.EndPoint.Port, wrong))).Message, StringComparison.Ordinal);
            var other = TestCertificates.NewFiles(folder, "other.example");
            var untrusted = options with { Access = access with { Tls = new TlsClient(null, other.Certificate) } };
            Assert.Contains("not signed by an authority", (await Assert.ThrowsAnyAsync<IOException>(() => FrameClient.ConnectAsync("localhost", _node.EndPoint.Port, untrusted))).Message, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_connection_above_the_tenants_quota_is_closed_until_another_one_ends()
    {
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Connections), 1));
        await using var quotas = new LeasedQuotas(new() { Gateway = "gateway/0", Limits = limits, Service = () => null });
        await StartAsync(quotas: quotas);
        await using var bob = await ConnectAsync();
        await using (var first = await ConnectAsync())
        {
            Assert.Equal(0, (await SignInAsync(first, "acme.alice", "secret")).ErrorCode);
            await using var second = await ConnectAsync();
            await Assert.ThrowsAsync<IOException>(() => SignInAsync(second, "acme.alice", "secret"));
            Assert.Equal(0, (await SignInAsync(bob, "globex.bob", "secret")).ErrorCode);
            using var metrics = new StringWriter();
            _node.WriteMetrics(metrics);
            Assert.Contains("federation_gateway_over_quota_connections_total 1\n", metrics.ToString(), StringComparison.Ordinal);
            Assert.EndsWith(
                " acme User:alice 127.0.0.1: SaslAuthenticate Refused: acme has used up its quota of 1 connections (1 at this gateway). "
                + "An operator can change the quota with `fed quota set acme connections=…`.",
                Assert.Single(_access.Lines), StringComparison.Ordinal);
        }

        await Wait.UntilAsync(() => _node.ConnectionCount == 1);
        await using var next = await ConnectAsync();
        Assert.Equal(0, (await SignInAsync(next, "acme.alice", "secret")).ErrorCode);
    }

    [Fact]
    public async Task A_client_waits_until_its_gateway_gets_a_part_of_the_quota_for_connections()
    {
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Connections), 5));
        var connections = new HeldConnections();
        connections.UseAlone(0);
        await using var quotas = new LeasedQuotas(new() { Gateway = "gateway/0", Limits = limits, Service = () => null, Connections = connections });
        await StartAsync(quotas: quotas);
        await using (var client = await ConnectAsync())
        {
            var signedIn = SignInAsync(client, "acme.alice", "secret");
            await Wait.UntilAsync(() => connections.Ask(limits.Table, quotas.Now).Count > 0);
            Assert.Empty(connections.All());
            connections.Answer([new ConnectionPart(new QuotaEntity("acme"), 1)]);
            Assert.Equal(0, (await signedIn).ErrorCode);
            Assert.Equal(1, connections.All()[0].Value);
        }

        await Wait.UntilAsync(() => connections.All().Count == 0);
    }

    /// <summary>A region works for a tenant even if the operator's policies forbid what the test of new tenants does.</summary>
    [Theory]
    [InlineData("orders-*", null, null)]
    [InlineData(null, true, null)]
    [InlineData(null, null, true)]
    public async Task The_test_of_a_tenant_succeeds_if_a_policy_forbids_its_topic_or_its_record(string? names, bool? idempotence, bool? valueSchema)
    {
        _view.Do(new FederationCommand.SetPolicy("acme", "", new(Names: names, Idempotence: idempotence, ValueSchema: valueSchema), []));
        Assert.NotNull(await TestTenantAsync());
        Assert.Empty(_broker.RequestsOf(ApiKey.Produce));
        Assert.Equal(names is null ? 1 : 0, _broker.RequestsOf(ApiKey.DeleteTopics).Count());
    }

    /// <summary>The same for ACLs. A topic that the credential cannot delete would stay.</summary>
    [Theory]
    [InlineData(AclOperation.Write, 0)]
    [InlineData(AclOperation.All, 1)]
    public async Task The_test_of_a_tenant_creates_no_topic_if_ACLs_forbid_a_part_of_the_test(AclOperation allowed, int topics)
    {
        _view.Do(new FederationCommand.ChangeAcls("acme", [new Acl(AclResource.Topic, "*", AclPattern.Literal, "User:alice", "*", allowed, AclPermission.Allow)], []));

        // The gateway refuses the record, so the fake broker does not have to store it.
        _view.Do(new FederationCommand.SetPolicy("acme", "", new(Idempotence: true), []));
        Assert.NotNull(await TestTenantAsync());
        Assert.Equal(topics, _broker.RequestsOf(ApiKey.CreateTopics).Count());
        Assert.Equal(topics, _broker.RequestsOf(ApiKey.DeleteTopics).Count());
    }

    /// <summary>Tests the tenant acme as `fed tenant create` does. Returns why no record was written.</summary>
    private async Task<string?> TestTenantAsync()
    {
        _broker.Answer = r => new(r.Message switch
        {
            CreateTopicsRequest create => new CreateTopicsResponse { Topics = create.Topics.ConvertAll(t => new CreateTopicsResponse.CreatableTopicResult { Name = t.Name, ErrorMessage = null }) },
            DeleteTopicsRequest delete => new DeleteTopicsResponse { Responses = delete.Topics.ConvertAll(t => new DeleteTopicsResponse.DeletableTopicResult { Name = t.Name }) },
            _ => _broker.DefaultMetadata(),
        });
        await StartAsync();
        var credential = new IssuedCredential
        {
            Tenant = "acme", Name = "alice", Principal = "alice", Bootstrap = [], SecurityProtocol = "SASL_PLAINTEXT", Mechanism = BrokerAccess.Plain, Username = "acme.alice", Password = "secret",
        };
        var address = new SignInAddress($"127.0.0.1:{_node.EndPoint.Port}", "SASL_PLAINTEXT");
        return await RegionCheck.RunAsync(credential, "eu", address, RegionCheck.IsAllowed(_view.Image.Tenants.Find("acme")!.Acls, credential), TimeSpan.FromSeconds(60), default);
    }

    [Fact]
    public async Task A_gateway_can_be_tested_without_a_password()
    {
        await StartAsync();
        var port = _node.EndPoint.Port;
        await RegionCheck.ConnectAsync(new SignInAddress($"127.0.0.1:{port}", "SASL_PLAINTEXT"), TimeSpan.FromSeconds(60), default);
        await _node.DisposeAsync();
        var problem = await Assert.ThrowsAsync<IOException>(() => RegionCheck.ConnectAsync(new SignInAddress($"127.0.0.1:{port}", "SASL_PLAINTEXT"), TimeSpan.FromSeconds(60), default));
        Assert.StartsWith($"127.0.0.1:{port}: ", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_gateway_whose_authority_is_an_intermediate_CA_can_be_tested()
    {
        using var authority = new TestAuthority();
        var intermediate = authority.Issue("intermediate", authority.Issue("root", null, isCa: true), isCa: true);
        var tls = new TlsServer(new() { Certificates = [authority.Write(authority.Issue("localhost", intermediate))], Logger = NullLogger.Instance });
        await StartAsync(listener: new() { Bind = new(IPAddress.Loopback, 0), Tls = tls });
        var address = new SignInAddress($"localhost:{_node.EndPoint.Port}", "SASL_SSL") { Ca = intermediate.ExportCertificatePem() };
        await RegionCheck.ConnectAsync(address, TimeSpan.FromSeconds(60), default);
        var other = address with { Ca = authority.Issue("other", null, isCa: true).ExportCertificatePem() };
        var problem = await Assert.ThrowsAsync<IOException>(() => RegionCheck.ConnectAsync(other, TimeSpan.FromSeconds(60), default));
        Assert.Contains("not signed by an authority", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nothing_else_is_served_before_a_client_has_signed_in()
    {
        await StartAsync();
        await using var client = await ConnectAsync();
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync(client, ApiKey.Metadata, 12, new MetadataRequest()));
        await using var large = await ConnectAsync();
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync(large, ApiKey.SaslHandshake, 1, new SaslHandshakeRequest { Mechanism = new string('x', 20_000) }));
        Assert.DoesNotContain(_broker.RequestsOf(ApiKey.Metadata), r => r.ClientId == "test");
    }

    [Fact]
    public async Task A_client_signs_in_with_a_long_token_and_may_then_send_long_requests()
    {
        using var issuer = new TestIssuer("key");
        await using var provider = await StartWithTokensAsync(issuer);
        await using var client = await ConnectAsync();
        var token = issuer.Token(DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 3600, $$"""{"groups":"{{new string('g', 300_000)}}"}""");
        var answer = await SignInWithTokenAsync(client, token);
        Assert.Equal((0, null), (answer.ErrorCode, answer.ErrorMessage));
        Assert.InRange(answer.SessionLifetimeMs, 1, 3_600_000);

        _broker.Answer = _ => new(new ProduceResponse());
        await Door.CallAsync<ProduceResponse>(client, 9, new ProduceRequest
        {
            Acks = 1, TimeoutMs = 60_000, TopicData = [new() { Name = "t", PartitionData = [new() { Records = new(new byte[600_000]) }] }],
        });
    }

    [Fact]
    public async Task An_ACL_or_a_suspension_shuts_out_a_token_that_has_not_expired()
    {
        using var issuer = new TestIssuer("key");
        await using var provider = await StartWithTokensAsync(issuer);
        var token = issuer.Token(DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 3600, """{"tenant":"acme","sub":"leaked"}""");
        await using var client = await ConnectAsync();
        Assert.Equal(0, (await SignInWithTokenAsync(client, token)).ErrorCode);
        Acl allow = new(AclResource.Topic, "*", AclPattern.Literal, Acl.EveryUser, "*", AclOperation.All, AclPermission.Allow);
        _view.Do(new FederationCommand.ChangeAcls("acme", [allow], []));
        Assert.False(await IsDeniedAsync());
        _view.Do(new FederationCommand.ChangeAcls("acme", [allow with { Principal = "User:leaked", Permission = AclPermission.Deny }], []));
        await Wait.UntilAsync(IsDeniedAsync);

        _view.Do(new FederationCommand.SuspendTenant("acme"));
        await client.Ended.WaitAsync(TimeSpan.FromSeconds(60));
        await using var again = await ConnectAsync();
        var challenge = (await SignInWithTokenAsync(again, token)).AuthBytes;
        Assert.Contains("invalid_token", Encoding.UTF8.GetString(challenge.Span), StringComparison.Ordinal);

        async Task<bool> IsDeniedAsync() =>
            (await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "t" }] }))
            .Topics[0].ErrorCode == (short)ErrorCode.TopicAuthorizationFailed;
    }

    [Fact]
    public async Task An_unknown_mechanism_is_answered_with_those_that_there_are()
    {
        await StartAsync();
        await using var client = await ConnectAsync();
        var answer = await Door.CallAsync<SaslHandshakeResponse>(client, 1, new SaslHandshakeRequest { Mechanism = "GSSAPI" });
        Assert.Equal((short)ErrorCode.UnsupportedSaslMechanism, answer.ErrorCode);
        Assert.Contains("PLAIN", answer.Mechanisms);
        await client.Ended.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task A_client_that_does_not_sign_in_is_closed()
    {
        await StartAsync(signInTimeout: TimeSpan.FromMilliseconds(1));
        await using var client = await ConnectAsync();
        await client.Ended.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task A_revoked_credential_closes_its_connections_and_no_others()
    {
        await StartAsync();
        await using var alice = await ConnectAsync();
        await using var bob = await ConnectAsync();
        await SignInAsync(alice, "acme.alice", "secret");
        await SignInAsync(bob, "globex.bob", "secret");
        _view.Do(new FederationCommand.RevokeCredential("acme", "alice"));
        await alice.Ended.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal("t", (await Door.CallAsync<MetadataResponse>(bob, 12, new MetadataRequest { Topics = [new() { Name = "t" }] })).Topics[0].Name);
    }

    [Fact]
    public async Task A_client_signs_in_again_as_the_same_principal_only()
    {
        _view.Do(new FederationCommand.CreateCredential("acme", "carol", "carol", Accounts.Secrets("secret")));
        await StartAsync(maxSession: TimeSpan.FromHours(1));
        await using var client = await ConnectAsync();
        Assert.InRange((await SignInAsync(client, "acme.alice", "secret")).SessionLifetimeMs, 1, 3_600_000);
        Assert.Equal(0, (await SignInAsync(client, "acme.alice", "secret")).ErrorCode);
        Assert.Equal("Cannot change principals during re-authentication", (await SignInAsync(client, "acme.carol", "secret")).ErrorMessage);
        await client.Ended.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task A_session_that_is_not_renewed_ends_with_the_next_request()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await StartAsync(maxSession: TimeSpan.FromSeconds(2), clock: new(time));
        await using var client = await ConnectAsync();
        await SignInAsync(client, "acme.alice", "secret");
        time.Advance(TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync(client, ApiKey.Metadata, 12, new MetadataRequest()));
        Assert.DoesNotContain(_broker.RequestsOf(ApiKey.Metadata), r => r.ClientId == "test");
    }

    /// <summary>Apache Kafka 4.3.1 does the same.</summary>
    [Fact]
    public async Task A_request_that_waits_when_the_session_ends_is_answered_and_the_client_can_sign_in_again()
    {
        var (time, held) = (new FakeTimeProvider(DateTimeOffset.UtcNow), new TaskCompletionSource<IWireMessage?>());
        await StartAsync(maxSession: TimeSpan.FromSeconds(2), clock: new(time));
        await using var client = await ConnectAsync();
        await using var bob = await ConnectAsync();
        await SignInAsync(client, "acme.alice", "secret");
        await SignInAsync(bob, "globex.bob", "secret");
        var usual = _broker.Answer;
        _broker.Answer = _ => new(held.Task);
        var request = new MetadataRequest { Topics = [new() { Name = "t" }] };
        var waiting = Door.CallAsync<MetadataResponse>(client, 12, request);
        await Wait.UntilAsync(() => _broker.RequestsOf(ApiKey.Metadata).Any(r => r.ClientId == "test"));

        // When Bob's connection ends, the gateway has checked the sessions.
        time.Advance(TimeSpan.FromSeconds(2));
        _view.Do(new FederationCommand.RevokeCredential("globex", "bob"));
        await bob.Ended.WaitAsync(TimeSpan.FromSeconds(60));
        held.SetResult(new MetadataResponse { Topics = [new() { Name = "acme.t" }] });
        Assert.Equal("t", (await waiting).Topics[0].Name);

        _broker.Answer = usual;
        Assert.Equal(2000, (await SignInAsync(client, "acme.alice", "secret")).SessionLifetimeMs);
        Assert.Equal("t", (await Door.CallAsync<MetadataResponse>(client, 12, request)).Topics[0].Name);
    }

    /// <summary>A second gateway checks the passwords in place of the imported cluster.</summary>
    [Theory]
    [InlineData(BrokerAccess.Plain, true)]
    [InlineData(BrokerAccess.ScramSha256, false)]
    [InlineData(BrokerAccess.ScramSha512, false)]
    public async Task The_imported_cluster_checks_a_password_until_it_is_stored(string mechanism, bool isStored)
    {
        await StartAsync(listener: new() { Bind = new(IPAddress.Loopback, 0), Implies = new() { Only = "acme" } });
        var ledger = Accounts.Ledger().With("legacy", "alice", "generated");
        ledger.Apply(new FederationRecord.ClusterImported("eu", "eu", "legacy"));
        ledger.Do(new FederationCommand.ImportPassword("legacy", "alice", new(null, null, "eu")));
        await using var gateway = await GatewayNode.StartAsync(_node.Options with
        {
            Cluster = new([new("127.0.0.1", _node.EndPoint.Port)]) { Access = new() { User = "alice", Password = "secret" } },
            SignInListeners = [new() { Bind = new(IPAddress.Loopback, 0), Implies = new() { Only = "legacy" } }],
            Directory = new LedgerView(ledger),
            Execute = command =>
            {
                ledger.Do(command);
                return ValueTask.FromResult(new FederationReply(FederationError.None));
            },
        });
        Assert.Equal(("refused", "admitted"), (await TryAsync("wrong"), await TryAsync("secret")));
        await Wait.UntilAsync(() => (ledger.Image.Tenants.FindUser("legacy.alice")!.Secrets.Imported!.Cluster is null) == isStored);
        await _node.StopAsync();
        Assert.Equal(isStored ? "admitted" : "closed", await TryAsync("secret"));

        async Task<string> TryAsync(string password)
        {
            try
            {
                var access = new BrokerAccess { User = "alice", Password = password, Mechanism = mechanism };
                var options = new FrameClientOptions { ClientId = "test", Access = access };
                await using var client = await FrameClient.ConnectAsync("127.0.0.1", gateway.EndPoint.Port, options);
                return "admitted";
            }
            catch (IOException e)
            {
                return Protocol.Transport.Clusters.BrokerFailure.IsDenied(e) ? "refused" : "closed";
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _broker.DisposeAsync();
    }

    private static async Task<SaslAuthenticateResponse> SignInAsync(FrameClient client, string user, string password, short version = 2)
    {
        Assert.Equal(0, (await Door.CallAsync<SaslHandshakeResponse>(client, 1, new SaslHandshakeRequest { Mechanism = "PLAIN" })).ErrorCode);
        return await Door.CallAsync<SaslAuthenticateResponse>(client, version, new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes($"\0{user}\0{password}") });
    }

    private static async Task<SaslAuthenticateResponse> SignInWithTokenAsync(FrameClient client, string token)
    {
        await Door.CallAsync<SaslHandshakeResponse>(client, 1, new SaslHandshakeRequest { Mechanism = "OAUTHBEARER" });
        return await Door.CallAsync<SaslAuthenticateResponse>(
            client, 2, new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001") });
    }

    private static async Task SendAsync(Stream stream, byte[] frame) => await stream.WriteAsync((byte[])[0, 0, (byte)(frame.Length >> 8), (byte)frame.Length, .. frame]);

    private static async Task<byte[]> ReceiveAsync(Stream stream)
    {
        using var cancel = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var length = new byte[4];
        await stream.ReadExactlyAsync(length, cancel.Token);
        var frame = new byte[(length[2] << 8) | length[3]];
        await stream.ReadExactlyAsync(frame, cancel.Token);
        return frame;
    }

    private Task<FrameClient> ConnectAsync() => FrameClient.ConnectAsync("127.0.0.1", _node.EndPoint.Port, "test");

    /// <summary>Returns the service that publishes the issuer's key.</summary>
    private async Task<FakeService> StartWithTokensAsync(TestIssuer issuer)
    {
        var provider = await FakeService.StartAsync("provider");
        provider.Handler = http => http.Response.WriteAsync(TestIssuer.KeySet(issuer.PublicKey));
        await StartAsync(tokenKeys: provider.Url);
        var handshake = new SaslHandshakeRequest { Mechanism = "OAUTHBEARER" };
        await Wait.UntilAsync(async () =>
        {
            // The gateway closes connections until it has the keys.
            await using var early = await ConnectAsync();
            return await Record.ExceptionAsync(() => Door.CallAsync<SaslHandshakeResponse>(early, 1, handshake)) is null;
        });
        return provider;
    }

    private async Task StartAsync(
        TimeSpan? signInTimeout = null, TimeSpan maxSession = default, SignInListener? listener = null, IQuotaGate? quotas = null, Uri? tokenKeys = null, Clock? clock = null)
    {
        _node = await GatewayNode.StartAsync(new GatewayOptions
        {
            Region = new RegionId("eu"),
            Bootstrap = [new DnsEndPoint("127.0.0.1", _broker.EndPoint.Port)],
            Secret = Door.Secret,
            SignInListeners = [listener ?? new() { Bind = new IPEndPoint(IPAddress.Loopback, 0) }],
            Directory = _view,
            Quotas = quotas,
            MaxSession = maxSession,
            Clock = clock ?? Clock.System,
            Tokens = tokenKeys is null ? null : new() { KeysUrl = tokenKeys, Audience = "federation" },
            SignInTimeout = signInTimeout ?? TimeSpan.FromMinutes(5),
            Drain = TimeSpan.Zero,
            Logger = _log,
            AccessLogger = _access,
        });
        await Wait.UntilAsync(() => _node.IsReady);
    }
}
