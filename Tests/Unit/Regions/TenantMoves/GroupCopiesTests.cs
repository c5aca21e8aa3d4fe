using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.Homes;

namespace Tests.Unit.TenantMoves;

/// <summary>A tenant changes its cluster. It has a bundle whose home is eu.</summary>
public sealed class GroupCopiesTests
{
    [Theory]
    [InlineData("eu", "demo.app-group", true, true)]
    [InlineData("us", "demo.app-group", true, false)]
    [InlineData("us", "demo.app-group", false, true)]
    [InlineData("us", "demo.other", true, true)]
    public void The_offsets_of_a_bundle_with_a_cut_are_copied_only_in_its_home(string region, string name, bool hasCut, bool isCopied)
    {
        var (ledger, driver, id) = (new OrdersLedger(), new MachineDriver(new(region)), OrdersLedger.OrdersId);
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        ledger.Image = ledger.Image.WithTopic(ledger.Image.LogOf(ledger.Image.BundleOf(ledger.Orders)!) with { IsRebuilt = !hasCut });
        var move = new TenantMove(0, region, "second", ClusterKind.Federation, ClusterKind.Federation, new());
        move = move with { Topics = move.Topics.Add("demo.orders", new("demo.orders", id, id, 1, IsMirror: region != "eu")) };
        ledger.Image = TenantMoveRules.With(ledger.Image, new(new("demo"), new(region)) { Move = move });
        driver.Run(ledger, seconds: 0, static _ => null);

        var offsets = new Dictionary<TopicPartition, SampledOffset> { [new("demo.orders", 0)] = new(3) };
        var group = new GroupSample(name, GroupType.Classic, "Empty", [], offsets);
        var copies = new GroupCopies(new(driver.Machine, new("demo"), move, default));
        Assert.Equal(isCopied, copies.Differences([group], []) is [var set] && set.Single() is TenantCall.SetOffsets);
        Assert.Equal(!isCopied, copies.Differences([group], [group]) is [var delete] && delete.Single() is TenantCall.DeleteGroup);
    }
}
