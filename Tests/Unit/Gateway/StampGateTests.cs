using System.Net;
using System.Text;
using Federation.Clusters;
using Federation.Core.Recovery;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Gateway;

/// <summary>When clients may use a broker of Apache Kafka, which has one stamp.</summary>
public sealed class StampGateTests : IAsyncDisposable
{
    private static readonly ClusterStamp Remembered = new(Guid.NewGuid(), Offset: 0, AtMs: 7);

    private readonly FakeBroker _broker = new(port: Ports.Free());
    private readonly FakeTimeProvider _time = new();
    private readonly DnsEndPoint _address;
    private readonly StampGate _gate;
    private RememberedStamps _ledger = new([Remembered], Unlisted: null) { IsOnKafka = true };
    private ClusterStamp _stored = Remembered;

    public StampGateTests()
    {
        _address = new("127.0.0.1", _broker.EndPoint.Port);
        _broker.Topics = [new() { Name = ClusterStamp.Topic, Partitions = [new() { LeaderId = _broker.NodeId }] }];
        _broker.Answer = request => new(request.Key == ApiKey.Metadata ? _broker.DefaultMetadata() : Fetched());
        _gate = new("eu", new([_address]), () => _ledger, new Clock(_time), NullLogger.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        await _gate.DisposeAsync();
        await _broker.DisposeAsync();
    }

    [Fact]
    public async Task Our_brokers_are_not_asked()
    {
        _ledger = _ledger with { IsOnKafka = false };
        Assert.True(await IsOpenAsync());
        Assert.Empty(_broker.Requests);
    }

    [Fact]
    public async Task The_stamp_is_read_once_for_each_start_of_a_broker()
    {
        Assert.True(await IsOpenAsync() && await IsOpenAsync());
        Assert.Single(_broker.RequestsOf(ApiKey.Fetch));
        await RestartAsync();
        Assert.True(await IsOpenAsync() && await IsOpenAsync());
        Assert.Equal(2, _broker.RequestsOf(ApiKey.Fetch).Count());
    }

    [Fact]
    public async Task Old_disks_get_no_client_until_the_region_has_dealt_with_them()
    {
        Assert.True(await IsOpenAsync());
        _stored = Remembered with { AtMs = 8 };
        await RestartAsync();
        Assert.False(await IsOpenAsync());
        _time.Advance(TimeSpan.FromHours(1));
        Assert.False(await IsOpenAsync());

        _ledger = _ledger with { Stamps = [_stored], Unlisted = new(KeptMs: null, LostMs: 7) };
        Assert.False(await IsOpenAsync());
        _ledger = _ledger with { Unlisted = null };
        Assert.True(await IsOpenAsync());
    }

    [Fact]
    public async Task Stamps_that_are_offline_stop_clients_only_for_some_time_after_a_start()
    {
        _broker.Topics[0].Partitions[0].LeaderId = -1;
        Assert.False(await IsOpenAsync());
        _time.Advance(StampGate.UnreadableLimit);
        Assert.True(await IsOpenAsync());
        await RestartAsync();
        Assert.False(await IsOpenAsync());
    }

    private async Task<bool> IsOpenAsync() => await _gate.WhyClosedAsync(_address, CancellationToken.None) is null;

    private async Task RestartAsync()
    {
        await _broker.DieAsync();
        _broker.Revive();
    }

    private FetchResponse Fetched()
    {
        var batch = new RecordBatchBuilder();
        batch.Append(_stored.AtMs, key: default, Encoding.ASCII.GetBytes(StampLog.TextOf(_stored.Run, _stored.AtMs)));
        return new() { Responses = [new() { Topic = ClusterStamp.Topic, Partitions = [new() { Records = new(batch.Build()) }] }] };
    }
}
