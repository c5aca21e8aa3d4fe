using Broker.Core.Transactions;
using Protocol.Wire;
using static Tests.Unit.Transactions.TransactionWorld;

namespace Tests.Unit.Transactions;

/// <summary>What a coordinator does differently for the transactional ids of a bundle.</summary>
public class BundleTransactionTests
{
    private readonly TransactionWorld _world = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_commit_is_answered_only_after_its_markers(bool bumps)
    {
        var producer = Start(homeSince: 2);
        _world.Run(new TransactionCommand.Add(Id, producer, [new("a", 0)]) { HomeSince = 2 });
        var end = _world.Submit(new TransactionCommand.EndTransaction(Id, producer, IsCommit: true, bumps) { HomeSince = 2 });
        _world.Commit();
        Assert.Null(_world[end]);
        Assert.Equal(2, _world.WriteMarkers().HomeSince);
        Assert.IsType<TransactionReply.Granted>(_world[end]);
    }

    [Fact]
    public void When_the_bundle_returns_the_old_producer_is_fenced_and_the_next_one_gets_another_id()
    {
        var old = Start(homeSince: 2);
        Assert.Equal(ErrorCode.ProducerFenced, _world.Run(new TransactionCommand.Add(Id, old, [new("a", 0)]) { HomeSince = 4 }).Error);
        Assert.Equal(ErrorCode.ProducerFenced, _world.Run(new TransactionCommand.Init(Id, TimeoutMs, old) { HomeSince = 4 }).Error);
        var next = Start(homeSince: 4);
        Assert.NotEqual(old.Id, next.Id);
        Assert.Equal(ErrorCode.ProducerFenced, _world.Run(new TransactionCommand.Add(Id, old, [new("a", 0)]) { HomeSince = 4 }).Error);
        Assert.Equal(next.Id, Start(homeSince: 4).Id);
    }

    private ProducerSession Start(long homeSince) =>
        Assert.IsType<TransactionReply.Granted>(_world.Run(new TransactionCommand.Init(Id, TimeoutMs, ProducerSession.None) { HomeSince = homeSince })).Producer;
}
