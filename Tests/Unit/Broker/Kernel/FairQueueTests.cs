using CsCheck;
using Kernel;

namespace Tests.Unit.Kernel;

/// <summary>Whose work runs next. In these tests, a piece of work is its cost.</summary>
public sealed class FairQueueTests
{
    private readonly FairQueue<int> _queue = new();

    [Fact]
    public void A_tenant_with_much_work_delays_a_piece_of_another_one_by_at_most_one_piece()
    {
        Add("busy", pieces: 10_000, cost: 100);
        for (var i = 0; i < 100; i++)
        {
            // The piece arrives just after the busy tenant's turn has begun.
            Assert.True(_queue.TryBegin(out var turn));
            Add("quiet", pieces: 1, cost: 10);
            _queue.End(turn, turn.Work);
            Assert.Equal(("busy", "quiet"), (turn.Tenant, RunNext().Tenant));
        }
    }

    [Fact]
    public void Tenants_with_work_get_equal_time_whatever_their_pieces_cost() => Gen.Int[1, 1000].Array[300].Array[2, 6].Sample(static tenants =>
    {
        var queue = new FairQueue<int>();
        foreach (var (tenant, costs) in tenants.Index())
        {
            // Each tenant has pieces of another usual size.
            Array.ForEach(costs, cost => queue.Add($"{tenant}", Math.Max(1, cost >> tenant)));
        }

        var (used, done) = (new long[tenants.Length], new int[tenants.Length]);
        while (done.Max() < tenants[0].Length && queue.TryBegin(out var turn))
        {
            var tenant = turn.Tenant[0] - '0';
            Assert.Equal(Math.Max(1, tenants[tenant][done[tenant]++] >> tenant), turn.Work);
            Assert.Equal(used.Min(), used[tenant]);
            used[tenant] += turn.Work;
            queue.End(turn, turn.Work);
        }

        Assert.Equal(tenants[0].Length, done.Max());
    });

    [Fact]
    public void A_tenant_saves_no_time_while_it_has_no_work()
    {
        Add("late", pieces: 1, cost: 10);
        Add("early", pieces: 2000, cost: 10);
        Run(1000);
        Add("late", pieces: 1000, cost: 10);

        Assert.InRange(Run(100).Count(static tenant => tenant == "late"), 50, 51);
    }

    [Fact]
    public void A_tenant_pays_for_a_long_piece_also_if_its_next_one_comes_later()
    {
        Add("long", pieces: 1, cost: 1000);
        Add("short", pieces: 1000, cost: 10);
        Assert.Equal("long", RunNext().Tenant);
        Add("long", pieces: 1, cost: 1000);

        Assert.Equal(100, Run(200).IndexOf("long"));
    }

    [Fact]
    public void Tenants_take_turns_if_the_clock_measures_nothing()
    {
        Add("a", pieces: 3, cost: 0);
        Add("b", pieces: 3, cost: 0);

        Assert.Equal(["a", "b", "a", "b", "a", "b"], Run(6));
    }

    [Fact]
    public void A_tenant_has_one_turn_at_a_time()
    {
        Add("a", pieces: 1, cost: 1);
        Assert.True(_queue.TryBegin(out var first));
        Add("a", pieces: 1, cost: 2);
        Assert.False(_queue.TryBegin(out _));

        _queue.End(first, first.Work);
        Assert.Equal((2, 0), (RunNext().Work, _queue.Count));
    }

    [Fact]
    public void Only_tenants_without_work_are_forgotten()
    {
        Add("stays", pieces: 2, cost: 1_000_000);
        RunNext();
        for (var i = 0; i < 10_000; i++)
        {
            Add($"passes-{i}", pieces: 1, cost: 1);
            RunNext();
        }

        Assert.InRange(_queue.TenantCount, 1, 1024);
        Assert.Equal("stays", RunNext().Tenant);
    }

    private void Add(string tenant, int pieces, int cost)
    {
        for (var i = 0; i < pieces; i++)
        {
            _queue.Add(tenant, cost);
        }
    }

    private List<string> Run(int turns) => [.. Enumerable.Range(0, turns).Select(_ => RunNext().Tenant)];

    private FairQueue<int>.Turn RunNext()
    {
        Assert.True(_queue.TryBegin(out var turn));
        _queue.End(turn, turn.Work);
        return turn;
    }
}
