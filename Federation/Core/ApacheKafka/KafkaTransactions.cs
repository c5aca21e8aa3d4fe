using System.Net;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// The procedure that ends the transactions in topics on Apache Kafka which get no more writes. A coordinator writes a marker to each partition that was added to a transaction,
/// also to one without its records. In a mirror, that marker would shift all later offsets. Pure.
/// </summary>
public static class KafkaTransactions
{
    private const string Ongoing = "Ongoing";
    private const short InitVersion = 4;

    // As on Federation's brokers, producers get a second to commit. Then they are fenced.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>Fails if a broker does not answer, or a transaction does not end.</summary>
    /// <param name="isFenced">Whether a topic, by its qualified name, is one of them.</param>
    public static IEnumerable<RegionCall> End(RegionMachine machine, IReadOnlyList<DnsEndPoint> brokers, Func<string, bool> isFenced)
    {
        for (var began = machine.Now; ;)
        {
            var (open, aborts) = (new List<string>(), machine.Now - began >= Grace);
            yield return new All(brokers.Select(broker => End(broker, isFenced, aborts, open)));
            if (open.Count == 0)
            {
                yield break;
            }

            yield return machine.Now - began < Limit ? new Pause(LookAgainAfter) : new Fail($"the transaction of {open[0]} has not ended yet");
        }
    }

    private static IEnumerable<RegionCall> End(DnsEndPoint coordinator, Func<string, bool> isFenced, bool aborts, List<string> open)
    {
        var list = new KafkaCall<ListTransactionsRequest, ListTransactionsResponse>(coordinator, new() { StateFilters = [Ongoing, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"] }, 0);
        yield return list;
        if (list.Answer.ErrorCode != 0)
        {
            yield return new Fail($"Apache Kafka does not list its transactions: {(ErrorCode)list.Answer.ErrorCode}");
        }

        if (list.Answer.TransactionStates.ConvertAll(static state => state.TransactionalId) is not { Count: > 0 } ids)
        {
            yield break;
        }

        var describe = new KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse>(coordinator, new() { TransactionalIds = ids }, 0);
        yield return describe;
        foreach (var transaction in describe.Answer.TransactionStates.Where(state => state.ErrorCode != 0 || state.Topics.Exists(topic => isFenced(topic.Topic))))
        {
            open.Add(transaction.TransactionalId);
            if (aborts && transaction is { ErrorCode: 0, TransactionState: Ongoing })
            {
                // For the coordinator, this is a new instance of the producer.
                var init = new InitProducerIdRequest { TransactionalId = transaction.TransactionalId, TransactionTimeoutMs = transaction.TransactionTimeoutMs };
                yield return new KafkaCall<InitProducerIdRequest, InitProducerIdResponse>(coordinator, init, InitVersion);
            }
        }
    }
}
