using Broker.Core.Append;
using Broker.Node.Partitions;
using Protocol.Wire;

namespace Broker.Node.Producing;

/// <summary>The result of a verification.</summary>
/// <param name="Error">The coordinator's error code, but INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED.</param>
/// <param name="Guard">To be passed with the batch if there is no error.</param>
internal readonly record struct Verification(ErrorCode Error, VerificationGuard Guard);

/// <summary>
/// Makes sure that transactional batches belong to an ongoing transaction, so that the coordinator will end them with a marker (KIP-890). It asks the coordinator once for
/// all partitions in which the transaction is not open yet. Thread-safe.
/// </summary>
internal sealed class TransactionCheck(ITransactionVerifier verifier)
{
    // The marker of the producer's last transaction often arrives while the coordinator is asked about its next one. Then a second answer is needed.
    private const int MaxAttempts = 3;

    /// <summary>Verifies a batch without a sequence, such as a group's offsets.</summary>
    public async ValueTask<Verification> VerifyAsync(string transactionalId, long producerId, short producerEpoch, Partition partition, bool adds) =>
        (await VerifyAsync(transactionalId, producerId, producerEpoch, [(partition, -1)], adds).ConfigureAwait(false))[0];

    /// <summary>Returns a result for each batch, in order. Completes before it returns if the coordinator need not be asked.</summary>
    /// <param name="adds">Whether the coordinator adds the partitions to the transaction (transaction version 2).</param>
    public async ValueTask<Verification[]> VerifyAsync(
        string transactionalId, long producerId, short producerEpoch, IReadOnlyList<(Partition Partition, int BaseSequence)> batches, bool adds)
    {
        var results = new Verification[batches.Count];
        Array.Fill(results, new(ErrorCode.ConcurrentTransactions, default));
        var undecided = Enumerable.Range(0, batches.Count).ToList();
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var asked = new List<(int At, VerificationGuard Guard)>();
            foreach (var at in undecided)
            {
                if (batches[at].Partition.Transactions.BeginVerification(producerId, producerEpoch, batches[at].BaseSequence, adds, out var guard))
                {
                    asked.Add((at, guard));
                }
                else
                {
                    results[at] = new(ErrorCode.None, guard);
                }
            }

            if (asked.Count == 0)
            {
                break;
            }

            // A request may name a partition twice.
            var names = asked.Select(batch => batches[batch.At].Partition.Name).Distinct().ToList();
            var errors = names.Zip(await verifier.VerifyAsync(transactionalId, producerId, producerEpoch, names, adds).ConfigureAwait(false)).ToDictionary();
            undecided.Clear();
            foreach (var (at, guard) in asked)
            {
                var partition = batches[at].Partition;
                var error = errors[partition.Name];
                if (error == ErrorCode.None && partition.Transactions.IsStale(producerId, guard))
                {
                    undecided.Add(at);
                }
                else
                {
                    results[at] = new(error == ErrorCode.ProducerFenced ? ErrorCode.InvalidProducerEpoch : error, guard);
                }
            }
        }

        return results;
    }
}
