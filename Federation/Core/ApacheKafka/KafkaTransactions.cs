using System.Net;
using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// The procedure that ends the transactions in topics on Apache Kafka which get no more writes. A coordinator writes a marker to each partition that was added to a transaction,
/// also to one without its records. In a mirror, that marker would shift all later offsets. Pure.
/// </summary>
internal static class KafkaTransactions
{
    // After a failover, producers get a second to commit. Then they are fenced.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>Fails if a broker does not answer, or a transaction does not end.</summary>
    /// <param name="isFenced">Whether a topic, by its qualified name, is one of them.</param>
    public static IEnumerable<RegionCall> End(RegionMachine machine, IReadOnlyList<DnsEndPoint> brokers, Func<string, bool> isFenced) =>
        End(machine, brokers, isFenced, mayAbort: true);

    /// <param name="mayAbort">False in a planned move, where <see cref="Moves.MoveProcedure"/> decides that.</param>
    internal static IEnumerable<RegionCall> End(
        RegionMachine machine, IReadOnlyList<DnsEndPoint> brokers, Func<string, bool> isFenced, bool mayAbort)
    {
        for (var began = machine.Now; ;)
        {
            var (reading, aborts) = (new OpenTransactions(), mayAbort && machine.Now - began >= Grace);
            yield return reading.Read(brokers);
            var open = reading.Found.FindAll(transaction => !transaction.IsDescribed || transaction.Topics.Any(isFenced));
            if (open.Count == 0)
            {
                yield break;
            }

            if (aborts)
            {
                yield return new All(open.Select(static transaction => transaction.Abort()));
            }

            var isLate = machine.Now - began >= (mayAbort ? Limit : Grace);
            yield return isLate ? new Fail($"the transaction of {open[0].Id} has not ended yet") : new Pause(LookAgainAfter);
        }
    }
}
