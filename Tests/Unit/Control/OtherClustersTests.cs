using System.Globalization;
using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Control.Quotas;
using Federation.Core.Regions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using QuotaService.Core.Quotas;
using SchemaRegistry.Service.Log;
using Tests.Unit.Gateway;
using Tests.Unit.Quotas;

namespace Tests.Unit.Control;

/// <summary>Clusters that are older than Federation's own brokers, or that have other settings and permissions.</summary>
public sealed class OtherClustersTests : IAsyncDisposable
{
    private readonly FakeBroker _broker = new();

    private DnsEndPoint Address => new("127.0.0.1", _broker.EndPoint.Port);

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_cluster_is_described_in_the_version_that_it_serves(short version)
    {
        Serve(ApiKey.DescribeCluster, version);
        Answer(received => received.Message switch
        {
            DescribeClusterRequest => new DescribeClusterResponse { ClusterId = "old", ControllerId = 1, Brokers = [new() { BrokerId = 1, Host = "h", Port = 1 }] },
            MetadataRequest => _broker.DefaultMetadata(),
            _ => new ListPartitionReassignmentsResponse(),
        });
        var cluster = await new ClusterInspector([Address], Clock.System).DescribeAsync(CancellationToken.None);
        Assert.Equal("running", Assert.Single(cluster.Brokers).State);
        Assert.Equal(version, Assert.Single(_broker.RequestsOf(ApiKey.DescribeCluster)).Version);
    }

    [Fact]
    public async Task A_broker_that_is_cut_off_does_not_speak_for_its_cluster()
    {
        await using var other = new FakeBroker();
        IWireMessage Describe(FakeBroker.Received received, int controller) => received.Message switch
        {
            DescribeClusterRequest => new DescribeClusterResponse
            {
                ControllerId = controller,
                Brokers = [new() { BrokerId = 1, Host = Address.Host, Port = Address.Port, IsFenced = controller > 0 }, new() { BrokerId = 2, Host = Address.Host, Port = other.EndPoint.Port }],
            },
            MetadataRequest => _broker.DefaultMetadata(),
            _ => new ListPartitionReassignmentsResponse(),
        };
        Answer(received => Describe(received, controller: -1));
        other.Answer = received => new(Describe(received, controller: 2));
        var cluster = await new ClusterInspector([Address], Clock.System).DescribeAsync(CancellationToken.None);
        Assert.Equal(["fenced", "running"], cluster.Brokers.Select(static broker => broker.State));
        Assert.Empty(_broker.RequestsOf(ApiKey.Metadata));
    }

    [Fact]
    public async Task A_broker_that_fails_is_not_taken_for_a_missing_permission()
    {
        Answer(received => received.Message is MetadataRequest ? _broker.DefaultMetadata() : new DescribeLogDirsResponse { ErrorCode = (short)ErrorCode.UnknownServerError });
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Storage), 1000));
        var time = new FakeTimeProvider();
        await using var meter = new StorageMeter([Address], limits, new MemoryLedger(Clock.System), new Clock(time), NullLogger.Instance);
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(5));
            return meter.Problem is not null;
        });
        Assert.False(meter.IsDenied);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cluster_that_is_too_old_gets_no_request_and_the_error_names_the_oldest_release(bool hasFixedVersions)
    {
        Serve(ApiKey.Metadata, 11);
        await using var connection = new ClusterConnection(Address.Host, Address.Port, "test", hasFixedVersions);
        var failure = await Assert.ThrowsAsync<IOException>(async () => await connection.CallAsync<MetadataRequest, MetadataResponse>(new()));
        Assert.Contains("serves Metadata in versions 0 to 11", failure.Message, StringComparison.Ordinal);
        Assert.EndsWith("Apache Kafka 3.1 and later", failure.Message, StringComparison.Ordinal);
        Assert.Empty(_broker.Requests);
    }

    /// <summary>Such a broker would close a client's connection whenever the gateway looks up a leader on it.</summary>
    [Fact]
    public async Task A_gateway_says_that_its_cluster_is_too_old()
    {
        Serve(ApiKey.Metadata, 11);
        await using var door = await Door.OpenAsync(_broker, waitReady: false);
        await Wait.UntilAsync(() => door.Node.NotReadyReason?.Contains("Apache Kafka 3.1 and later", StringComparison.Ordinal) == true);
        Assert.Empty(_broker.Requests);
    }

    [Fact]
    public async Task Private_requests_need_no_entry_in_the_list_of_versions()
    {
        _broker.Versions = [];
        _broker.Answer = _ => new(new GrantLeaseResponse());
        await using var connection = new ClusterConnection(Address.Host, Address.Port, "test");
        using var reply = await connection.CallAsync<GrantLeaseRequest, GrantLeaseResponse>(new(), maxVersion: 0);
        Assert.Equal(0, Assert.Single(_broker.Requests).Version);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task A_cluster_that_denies_DescribeLogDirs_is_a_problem_until_it_allows_them(short version)
    {
        var isDenied = true;
        Serve(ApiKey.DescribeLogDirs, version);
        Answer(received => received.Message is MetadataRequest ? _broker.DefaultMetadata()
            : isDenied ? new DescribeLogDirsResponse { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed }
            : new DescribeLogDirsResponse { Results = [new() { Topics = [new() { Name = "acme.t", Partitions = [new() { PartitionSize = 7 }] }] }] });
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Storage), 1000));
        var time = new FakeTimeProvider();
        await using var meter = new StorageMeter([Address], limits, new MemoryLedger(Clock.System), new Clock(time), NullLogger.Instance);
        await Wait.UntilAsync(() => meter.Problem is not null);
        Assert.Contains("denies DescribeLogDirs", meter.Problem, StringComparison.Ordinal);
        Assert.True(meter.IsDenied);
        Assert.Empty(meter.Stored);

        isDenied = false;
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return meter.Problem is null;
        });
        Assert.Equal(7, meter.Stored["acme"]);
    }

    [Theory]
    [InlineData(8 << 20, "8388608")]
    [InlineData(1 << 20, null)]
    public async Task The_registry_creates_its_topic_with_the_largest_batches_that_the_cluster_allows(int limit, string? expected)
    {
        string? created = "nothing";
        Answer(received =>
        {
            if (received.Message is not CreateTopicsRequest request)
            {
                return _broker.DefaultMetadata();
            }

            var bytes = request.Topics[0].Configs.Find(static config => config.Name == "max.message.bytes")?.Value;
            if (bytes is not null && int.Parse(bytes, CultureInfo.InvariantCulture) > limit)
            {
                return new CreateTopicsResponse { Topics = [new() { Name = "_schemas", ErrorCode = (short)ErrorCode.PolicyViolation }] };
            }

            created = bytes;
            _broker.Topics = [new() { Name = "_schemas", Partitions = [new() { LeaderId = _broker.NodeId }] }];
            return new CreateTopicsResponse { Topics = [new() { Name = "_schemas" }] };
        });
        await new KafkaTopic(new() { Bootstrap = [$"{_broker.EndPoint}"], Topic = "_schemas" }).FindAsync(CancellationToken.None);
        Assert.Equal(expected, created);
    }

    /// <summary>The broker stands for a gateway, which serves the versions of its cluster and passes on the batches as they are stored.</summary>
    [Theory]
    [InlineData(CompressionType.Gzip, 12)]
    [InlineData(CompressionType.Snappy, 12)]
    [InlineData(CompressionType.Lz4, 12)]
    [InlineData(CompressionType.Zstd, 12)]
    [InlineData(CompressionType.None, 11)]
    public async Task A_new_tenant_reads_its_record_whatever_the_brokers_codec_and_versions_are(CompressionType codec, short fetchVersion)
    {
        var stored = new RecordBatchBuilder(codec);
        Serve(ApiKey.Fetch, fetchVersion);
        Answer(received => received.Message switch
        {
            SaslHandshakeRequest => new SaslHandshakeResponse(),
            SaslAuthenticateRequest => new SaslAuthenticateResponse(),
            CreateTopicsRequest => new CreateTopicsResponse { Topics = [new()] },
            ProduceRequest produce => Store(produce),
            FetchRequest => new FetchResponse { Responses = [new() { Partitions = [new() { Records = new WireRecords(stored.Build()) }] }] },
            _ => new DeleteTopicsResponse { Responses = [new()] },
        });
        var credential = new IssuedCredential
        {
            Tenant = "acme", Name = "app", Principal = "app", Bootstrap = [], SecurityProtocol = "SASL_PLAINTEXT", Mechanism = "PLAIN", Username = "app", Password = "secret",
        };
        var address = new SignInAddress($"{_broker.EndPoint}", credential.SecurityProtocol);
        Assert.Null(await RegionCheck.RunAsync(credential, "eu", address, isAllowed: true, TimeSpan.FromSeconds(20), CancellationToken.None));

        ProduceResponse Store(ProduceRequest produce)
        {
            using var records = new RecordReader(produce.TopicData[0].PartitionData[0].Records.Memory.Span);
            Assert.True(records.MoveNext());

            // A codec stores short random data as it is, but shortens what repeats an earlier part of the batch.
            stored.Reset();
            stored.Append(records.Timestamp, records.Value.Span[..^1].ToArray(), records.Value.Span.ToArray());
            return new() { Responses = [new() { PartitionResponses = [new()] }] };
        }
    }

    /// <summary>Makes the broker serve an API only up to a version.</summary>
    private void Serve(ApiKey key, short maxVersion) => _broker.Versions =
    [
        .. MessageCatalog.All.Select(api => new ApiVersionsResponse.ApiVersion { ApiKey = (short)api.Key, MinVersion = api.Versions.Min, MaxVersion = api.Key == key ? maxVersion : api.Versions.Max }),
    ];

    /// <summary>Like Apache Kafka, the broker closes the connection when it receives a version that it does not serve.</summary>
    private void Answer(Func<FakeBroker.Received, IWireMessage> answer) => _broker.Answer = received =>
        received.Version > _broker.Versions?.Find(api => api.ApiKey == (short)received.Key)?.MaxVersion ? throw new IOException("unknown version") : new(answer(received));
}
