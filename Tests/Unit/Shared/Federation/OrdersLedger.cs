using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Homes;

/// <summary>A ledger with the topic orders, which has two partitions, its home in eu, and mirrors in us and ap.</summary>
internal sealed class OrdersLedger
{
    public static readonly RegionId Eu = new("eu");
    public static readonly RegionId Us = new("us");
    public static readonly RegionId Ap = new("ap");
    public static readonly Guid OrdersId = new("11111111-2222-3333-4444-555555555555");

    /// <summary>A ledger that has begun a generation, as each new one does with its first record.</summary>
    public static readonly FederationImage New = FederationImage.Empty with { Generations = [new(OrdersId, 0)] };

    public OrdersLedger(Dictionary<string, string>? configs = null)
    {
        Array.ForEach([Eu, Us, Ap], region => Do(new FederationCommand.JoinRegion(region)));
        Do(new FederationCommand.CreateTopic("demo", "orders", 2, "eu", ["us", "ap"], configs ?? []));
        Do(new FederationCommand.NoteHome("demo", "orders", OrdersId));
    }

    public FederationImage Image { get; set; } = New;

    public FederatedTopic Orders => Image.Topics["demo.orders"];

    public FederationReply Do(FederationCommand command, Now now = default)
    {
        (var reply, Image) = FederationLedger.Simulate(Image, command, now);
        return reply;
    }

    /// <summary>Regions carry out their tasks one after the other, with these end offsets.</summary>
    public void Report(long[] ends, params RegionId[] regions)
    {
        foreach (var region in regions)
        {
            Assert.Equal(FederationError.None, Do(HomeTask.Of(Orders, region)!.Report(Orders, region, ends)!).Error);
        }
    }

    /// <summary>A whole failover. The new home begins at these offsets.</summary>
    public void FailOver(RegionId to, long[] start, FailoverEvidence? evidence = null)
    {
        Assert.Equal(FederationError.None, Do(new FederationCommand.FailOverTopic("demo", "orders", Orders.Home.Name, to.Name, evidence ?? new([], SilentMs: 70))).Error);
        Report(start, to, to);
    }

    /// <summary>A region returns with records that the home lacks. Returns the name of its fork.</summary>
    public string Return(RegionId region, OffsetRange range, string? name = null)
    {
        var epoch = Orders.CutOf(region)!.FencingEpoch;
        name ??= TopicFork.NameOf(Orders, region, epoch);
        Do(new FederationCommand.NoteFork("demo", "orders", region, epoch, [range], name));
        Do(new FederationCommand.NoteRejoined("demo", "orders", region, epoch));
        return name;
    }
}
