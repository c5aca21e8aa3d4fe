using Federation.Core.Links;
using Federation.Core.Mirroring;
using Kernel.Machines;

namespace Tests.Unit.Links;

/// <summary>The pacers of two streams share one limit. A partition has a number of batches that wait, all of one size.</summary>
public sealed class LinkPacerTests
{
    private const int Limit = 100_000;
    private const int BatchBytes = 1_000;
    private const int TicksPerSecond = 100;

    private readonly LinkPacer[] _pacers =
        [.. LinkBandwidth.Divide(Limit, [NoDemand, NoDemand]).Select(static rate => new LinkPacer(rate, default))];
    private readonly Dictionary<SourcePartition, int> _backlog = [];
    private Instant _now;

    private static Dictionary<string, double> NoDemand => [];

    [Fact]
    public void Tenants_share_a_limit_over_all_streams_and_a_backlog_delays_no_small_tenant()
    {
        var (wide, narrow, small) = (Add("wide", partitions: 12, batches: 120), Add("narrow", 1, 600), Add("small", 2, 0));

        // The small tenant writes a tenth of the limit. Returns the parts of the limit that the tenants have got.
        double[] Run(int seconds)
        {
            var before = (Wide: Left(wide), Narrow: Left(narrow));
            for (var tick = 0; tick < seconds * TicksPerSecond; tick++)
            {
                if (tick % 10 == 0)
                {
                    Assert.Equal(0, Left(small));
                    _backlog[small[tick / 10 % 2]]++;
                }

                Tick(divides: tick % 25 == 0);
            }

            double Part(int batches) => (double)batches * BatchBytes / seconds / Limit;
            return [Part(before.Wide - Left(wide)), Part(before.Narrow - Left(narrow)), 0.1];
        }

        Assert.InRange(Run(2).Sum(), 0.5, 1.75);
        var shared = Run(10);
        Assert.InRange(shared.Sum(), 0.95, 1.05);
        Assert.All(shared[..2], static part => Assert.InRange(part, 0.4, 0.5));

        // The share of a tenant that has caught up goes to the other one.
        Run(4);
        Assert.Equal(0, Left(narrow));
        Assert.InRange(Run(4)[0], 0.8, 0.98);
    }

    private SourcePartition[] Add(string tenant, int partitions, int batches)
    {
        var topic = new SourceTopic(1, $"{tenant}.t", 1);
        SourcePartition[] added = [.. Enumerable.Range(0, partitions).Select(index => new SourcePartition(topic, index))];
        Array.ForEach(added, partition => _backlog[partition] = batches);
        return added;
    }

    private int Left(SourcePartition[] partitions) => partitions.Sum(partition => _backlog[partition]);

    private void Tick(bool divides)
    {
        _now += TimeSpan.FromSeconds(1.0 / TicksPerSecond);
        var rates = LinkBandwidth.Divide(Limit, Array.ConvertAll(_pacers, pacer => pacer.Demands(_now)));
        foreach (var (stream, pacer) in _pacers.Index())
        {
            pacer.Advance(_now);
            if (divides)
            {
                pacer.Change(rates[stream]);
            }

            var turns =
                Enumerable.Range(0, int.MaxValue).Select(_ => pacer.NextTurn(int.MaxValue)).TakeWhile(static turn => turn is not null);
            turns.ToList().ForEach(turn => Read(pacer, turn!.Value.Partition, turn.Value.Bytes));
            _backlog.Keys.Except(pacer.Partitions).Where(one => one.Index % _pacers.Length == stream && _backlog[one] > 0).ToList()
                .ForEach(partition => Read(pacer, partition, int.MaxValue));
        }
    }

    /// <summary>A fetch returns at least one batch.</summary>
    private void Read(LinkPacer pacer, SourcePartition partition, int maxBytes)
    {
        var batches = Math.Clamp(maxBytes / BatchBytes, 1, _backlog[partition]);
        _backlog[partition] -= pacer.Admit(partition, batches * BatchBytes) ? batches : 0;
        pacer.Remove(partition);
        if (_backlog[partition] > 0)
        {
            pacer.Queue(partition, _backlog[partition] * BatchBytes, BatchBytes);
        }
    }
}
