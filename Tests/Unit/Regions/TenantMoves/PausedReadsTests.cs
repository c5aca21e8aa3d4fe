using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;
using Tests.Unit.Tenancy;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.TenantMoves;

/// <summary>A consumer that gets records during the pause of a move can be ahead of the target's copy of a shared topic.</summary>
public sealed class PausedReadsTests
{
    /// <summary>The test's ledger has a fixed time, and the gateway has the real one.</summary>
    private const long EndlessMs = long.MaxValue / 2;

    private static readonly RegionId Eu = new("eu");
    private readonly LedgerView _ledger = new(Accounts.Ledger());

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public async Task A_fetch_that_waits_at_a_broker_gets_its_records_unless_a_pause_has_begun(int brokers, bool pauses)
    {
        _ledger.Do(new AddCluster("eu-2", "eu", ClusterKind.Federation, "second", ["broker:9092"], null));
        _ledger.Do(new BeginTenantMove("demo", "eu-2", ClusterKind.Federation, ClusterKind.Federation, new()));
        Advance(TenantMovePhase.Copying, readPauseMs: 0);
        await using var broker = new FakeBroker();
        broker.Answer = _ =>
        {
            Advance(TenantMovePhase.Committing, pauses ? EndlessMs : 0);
            var partition = new FetchResponse.FetchableTopicResponse.PartitionData { Records = new(new byte[10]) };
            return new(new FetchResponse { Responses = [new() { Topic = "demo.orders", Partitions = [partition] }] });
        };
        await using var door = await Door.OpenAsync(broker, directory: _ledger, brokers: brokers);
        await using var client = await door.ConnectAsync();

        var fetch = new FetchRequest { MaxWaitMs = 30_000, MinBytes = 1, Topics = [new() { Topic = "orders", Partitions = [new()] }] };
        var answer = await Door.CallAsync<FetchResponse>(client, 12, fetch);

        var bytes = answer.Responses.SelectMany(static topic => topic.Partitions).Sum(static one => one.Records.LengthBytes);
        Assert.Equal(pauses ? 0 : 10, bytes);
    }

    private void Advance(TenantMovePhase phase, long readPauseMs) =>
        _ledger.Do(new AdvanceTenantMove("demo", Eu, _ledger.Image.MoveOf(Eu, "demo")!.Step, phase) { ReadPauseMs = readPauseMs });
}
