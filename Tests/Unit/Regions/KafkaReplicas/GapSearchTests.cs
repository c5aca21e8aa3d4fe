using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Kernel;
using Tests.Unit.Homes;
using Tests.Unit.Partitions;

namespace Tests.Unit.KafkaReplicas;

public sealed class GapSearchTests
{
    [Fact]
    public void The_first_gap_that_is_too_long_is_found_and_no_shorter_one()
    {
        const int Most = Limits.MaxKafkaGap;
        var random = new Random(RandomSeed.Choose());
        for (var run = 0; run < 2_000; run++)
        {
            var start = (long)random.Next(3 * Most);
            var (offsets, end, expected) = (new List<long>(), start, (long?)null);
            foreach (var gap in random.GetItems([0, 0, 1, random.Next(Most), Most / 2, Most - 1, Most, Most + 1, 2 * Most], 5))
            {
                offsets.Add(end + gap);
                (expected, end) = (expected ?? (gap > Most ? offsets[^1] : null), offsets[^1] + 1);
            }

            IEnumerable<RegionCall> Read(long offset, Action<(byte[], long)> result)
            {
                result((PartitionWorld.Batch(records: 1, baseOffset: offsets.First(one => one >= offset)), offset));
                return [];
            }

            var (search, driver) = (new GapSearch(Read, start, end), new MachineDriver(OrdersLedger.Us));
            driver.Machine.Start(search.Run());
            driver.Run(new(), seconds: 0, static _ => null);
            Assert.Equal((expected, null), (search.GapEnd, driver.Machine.Failure));
        }
    }
}
