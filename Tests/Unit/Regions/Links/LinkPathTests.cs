using Federation.Core.Mirroring;
using Kernel.Machines;

namespace Tests.Unit.Links;

/// <summary>How a link shares a path with a round trip of 100 ms and a limited bandwidth. All times are virtual.</summary>
public sealed class LinkPathTests
{
    private const long Megabyte = 1_000_000;
    private const int Batch = 16 * 1024;

    [Theory]
    [InlineData(2, "a")]
    [InlineData(20, "a")]
    [InlineData(20, "b")]
    public void The_lag_of_a_current_topic_does_not_depend_on_the_size_of_a_backlog(int rate, string tenant)
    {
        var (small, large) = (WorstLagMs(rate, tenant, 10 * rate * Megabyte), WorstLagMs(rate, tenant, 1_000_000 * Megabyte));
        Assert.Equal(small, large);
        Assert.InRange(large, ModelPath.OneWayMs, 4 * ModelPath.OneWayMs);
        Assert.InRange(WorstLagMs(rate, tenant, backlogBytes: 0), ModelPath.OneWayMs, ModelPath.OneWayMs + 10);
    }

    [Theory]
    [InlineData(1, 1, Batch)]
    [InlineData(200, 1, Batch)]
    [InlineData(200, 50, Batch)]
    [InlineData(50, 8, 900_000)]
    public void A_backlog_fills_the_path(int rate, int partitions, int batchBytes)
    {
        var history = new ModelTopic("a.history", batchBytes, partitions, 1_000_000 * Megabyte);
        var path = new ModelPath(rate, [history]);
        path.Run(3_000);
        var before = history.MirroredBytes;
        path.Run(5_000);
        Assert.InRange((history.MirroredBytes - before) / 5.0 / rate / Megabyte, 0.9, 1.1);
    }

    [Fact]
    public void Under_a_limit_current_records_overtake_the_backlog_of_their_own_tenant()
    {
        ModelTopic[] topics = [new("a.history", Batch, 8, 1_000 * Megabyte), new("a.payments", 500)];
        var path = new ModelPath(100, topics);
        path.Run(150);
        path.Run(3_000, _ => path.Limit(Megabyte));
        var (before, since) = (path.PushedBytes, path.NowMs);
        Assert.InRange(WorstLagMs(path, topics[1], 5_000), ModelPath.OneWayMs, ModelPath.OneWayMs + 20);
        Assert.InRange((path.PushedBytes - before) / (path.NowMs - since) * 1000 / Megabyte, 0.9, 1.1);
    }

    [Fact]
    public void The_queue_on_the_path_stays_short_for_minutes()
    {
        ModelTopic[] topics = [new("a.history", Batch, 2, 1_000_000 * Megabyte), new("b.payments", 500)];
        var path = new ModelPath(5, topics);
        path.Run(200_000);
        Assert.InRange(WorstLagMs(path, topics[1], 3_000), ModelPath.OneWayMs, 4 * ModelPath.OneWayMs);
    }

    [Fact]
    public void Tenants_with_backlogs_get_equal_parts_however_many_partitions_they_have()
    {
        ModelTopic[] topics = [new("wide.t", Batch, 40, 100_000 * Megabyte), new("narrow.t", Batch, 1, 100_000 * Megabyte)];
        new ModelPath(20, topics).Run(10_000);
        Assert.InRange((double)topics[1].MirroredBytes / topics[0].MirroredBytes, 0.9, 1.1);
    }

    [Fact]
    public void A_busy_current_topic_keeps_up_beside_backlogs_of_more_than_its_share()
    {
        var busy = new ModelTopic("busy.t", Batch);
        ModelTopic[] topics = [busy, .. "abc".Select(static tenant => new ModelTopic($"{tenant}.t", Batch, 4, 100_000 * Megabyte))];
        var path = new ModelPath(32, topics);
        path.Run(2_000);
        path.Run(5_000, _ => busy.Ends[0]++);
        Assert.InRange(busy.Ends[0] - busy.Mirrored[0], 0, 6 * ModelPath.OneWayMs);
    }

    [Fact]
    public void A_broker_that_does_not_return_its_old_records_stops_neither_its_new_ones_nor_other_backlogs()
    {
        ModelTopic[] topics =
        [
            new("a.cold", Batch, 30, 1_000 * Megabyte) { IsStuck = true },
            new("a.new", 500),
            new("b.t", Batch, 1, 40 * Megabyte) { Broker = 2 },
        ];
        var path = new ModelPath(20, topics);
        path.Run(1_000);
        Assert.InRange(WorstLagMs(path, topics[1], 3_500), ModelPath.OneWayMs, 4 * ModelPath.OneWayMs);
        Assert.Equal(topics[2].Ends, topics[2].Mirrored);
    }

    [Fact]
    public void No_more_than_the_budget_is_pushed_to_a_mirror_that_stores_nothing()
    {
        ModelTopic[] topics = [new("a.history", Batch, 8, 10_000 * Megabyte), new("a.busy", Batch, 4) { Broker = 2 }];
        var (path, settings) = (new ModelPath(200, topics) { IsAppending = false }, new MirrorSettings());
        path.Run(10_000, ms => topics[1].Ends[ms % 4]++);
        Assert.InRange(path.PushedBytes, settings.WindowBytes / 2, settings.WindowBytes + settings.MaxPartitionFetchBytes);
    }

    [Fact]
    public void Batches_arrive_in_order_when_connections_overtake_each_other()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var random = new Prng(seed);
            ModelTopic[] topics =
            [
                .. Enumerable.Range(0, 4).Select(n => new ModelTopic(
                    $"t{n % 2}.t{n}", BatchBytes: 100 << random.Next(13), Partitions: 1 + n, random.Next(10) * Megabyte)
                {
                    Broker = 1 + random.Next(2),
                }),
            ];
            var path = new ModelPath(10 + random.Next(40), topics, seed) { JitterMs = random.Next(300) };

            // Bursts let the partitions change between the main connection and the lanes.
            path.Run(4_000, ms =>
            {
                var topic = topics[random.Next(topics.Length)];
                var bytes = ms % 10 > 0 ? 0 : random.Chance(0.05) ? random.Next(2_000_000) : 1;
                topic.Ends[random.Next(topic.Partitions)] += (bytes + topic.BatchBytes - 1) / topic.BatchBytes;
            });
            for (var seconds = 0; seconds < 120 && !topics.All(static topic => topic.Ends.SequenceEqual(topic.Mirrored)); seconds++)
            {
                path.Run(1_000);
            }

            path.Run(1_000);
            Assert.Equal(topics.SelectMany(static topic => topic.Ends), topics.SelectMany(static topic => topic.Mirrored));
            Assert.Equal(topics.Sum(static topic => topic.Partitions), path.Resumes);
            Assert.All(path.Status, static status =>
                Assert.Equal((MirrorState.Following, status.CopyLogEnd), (status.State, status.SourceLogEnd)));
        }
    }

    private static int WorstLagMs(int rate, string tenant, long backlogBytes)
    {
        ModelTopic[] topics = [new("a.history", Batch, 8, backlogBytes), new($"{tenant}.payments", 500)];
        var path = new ModelPath(rate, topics);
        path.Run(3_000);
        return WorstLagMs(path, topics[1], 5_000);
    }

    /// <summary>Writes 100 records a second, and returns the longest time for which the mirror has lacked one.</summary>
    private static int WorstLagMs(ModelPath path, ModelTopic topic, int milliseconds)
    {
        var (writtenAt, worst) = (new List<int>(), 0);
        path.Run(milliseconds, ms =>
        {
            if (ms % 10 == 0)
            {
                topic.Ends[0]++;
                writtenAt.Add(ms);
            }

            worst = topic.Mirrored[0] < writtenAt.Count ? Math.Max(worst, ms - writtenAt[(int)topic.Mirrored[0]]) : worst;
        });
        return worst;
    }
}
