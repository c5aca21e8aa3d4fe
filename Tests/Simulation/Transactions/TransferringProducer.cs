using Broker.Core.Transactions;
using Protocol.Wire;

namespace Tests.Simulation.Transactions;

/// <summary>
/// An instance of an application that makes one transfer for each input record. With transaction version 2 it repeats unanswered requests. With version 1 it asks for a
/// new epoch instead, and the network does not repeat its requests: in that version, a late request can become part of the next transaction.
/// </summary>
internal sealed class TransferringProducer(TransactionSimulation world, string application, bool isVersion2)
{
    private const int Address = 20;

    private readonly Dictionary<SimulatedPartition, int> _sequences = [];
    private ProducerSession _producer = ProducerSession.None;
    private int _input;

    /// <summary>It has crashed, or has found that it is fenced.</summary>
    public bool HasStopped { get; set; }

    public void Init() => Ask(new TransactionCommand.Init(application, world.TimeoutMs, _producer), null, reply =>
    {
        if (reply is TransactionReply.Granted { Producer: var granted })
        {
            world.GrantedEpochs[granted.Id] = Math.Max(granted.Epoch, world.GrantedEpochs.GetValueOrDefault(granted.Id));
            Adopt(granted);
            FetchOffset();
        }
        else if (reply is null || IsRetriable(reply.Error))
        {
            Later(Init);
        }
        else
        {
            HasStopped = true;
        }
    });

    private static bool IsRetriable(ErrorCode error)
        => error is ErrorCode.ConcurrentTransactions or ErrorCode.NotCoordinator or ErrorCode.NotEnoughReplicas or ErrorCode.NotLeaderOrFollower;

    private void FetchOffset() => world.Call<int?>(Address, world.Offsets.Address, mayRepeat: true, answer => world.Offsets.FetchOffset(application, answer), offset =>
    {
        _input = offset ?? _input;
        Later(offset is null ? FetchOffset : Begin);
    });

    private void Begin()
    {
        var transfer = new Transfer(application, _input, 1 + world.Random.Next(1_000_000));
        world.Transfers.Add(transfer);
        var from = world.Random.Next(world.Accounts.Count);
        var to = (from + 1 + world.Random.Next(world.Accounts.Count - 1)) % world.Accounts.Count;
        Continue(transfer, [(world.Accounts[from], -transfer.Amount), (world.Accounts[to], transfer.Amount), (world.Offsets, 0)]);
    }

    private void Continue(Transfer transfer, (SimulatedPartition Partition, int Amount)[] parts)
    {
        if (parts.Length == 0 || (parts.Length < Transfer.Parts && world.FaultHappens(0.05)))
        {
            End(transfer, isCommit: parts.Length == 0 && !world.FaultHappens(0.1));
        }
        else if (isVersion2 || (!_sequences.ContainsKey(parts[0].Partition) && world.FaultHappens(0.05)))
        {
            // In version 1, this is the bug of a client that KIP-890 describes: it has not added the partition. Only version 2 can notice that while the partition
            // still waits for the marker of the last transaction, so it happens only in the first write of an epoch.
            Produce(transfer, parts);
        }
        else
        {
            Ask(new TransactionCommand.Add(application, _producer, [parts[0].Partition.Name]), null, reply
                => Proceed(transfer, reply?.Error, () => Produce(transfer, parts), () => Continue(transfer, parts)));
        }
    }

    private void Produce(Transfer transfer, (SimulatedPartition Partition, int Amount)[] parts)
    {
        var (partition, amount) = parts[0];
        var (producer, sequence) = (_producer, _sequences.GetValueOrDefault(partition));
        world.Call<ErrorCode?>(
            Address, partition.Address, isVersion2, answer => partition.Produce(transfer, amount, producer, sequence, isVersion2, error => answer(error)),
            error => Proceed(transfer, error, Next, () => Produce(transfer, parts)));

        void Next()
        {
            _sequences[partition] = sequence + 1;
            Continue(transfer, parts[1..]);
        }
    }

    /// <param name="error">Null if there was no answer.</param>
    private void Proceed(Transfer transfer, ErrorCode? error, Action next, Action again)
    {
        var repeats = error is null ? isVersion2 && world.Random.Chance(0.6) : IsRetriable(error.Value);
        Later(error == ErrorCode.None ? next : repeats ? again : isVersion2 && world.Random.Chance(0.8) ? () => End(transfer, isCommit: false) : Init);
    }

    private void End(Transfer transfer, bool isCommit) => Ask(new TransactionCommand.EndTransaction(application, _producer, isCommit, isVersion2), transfer, reply =>
    {
        if (reply is TransactionReply.Granted granted)
        {
            Invariant.Require("T1", !isCommit || transfer.IsCommitted, $"{transfer} is reported as committed, but is not");
            transfer.IsReportedAborted = !isCommit;
            _input += isCommit ? 1 : 0;
            Adopt(granted.Producer);
            Later(Begin);
        }
        else
        {
            Later((reply is null ? isVersion2 : IsRetriable(reply.Error)) ? () => End(transfer, isCommit) : Init);
        }
    });

    private void Adopt(ProducerSession producer)
    {
        if (producer != _producer)
        {
            _producer = producer;
            _sequences.Clear();
        }
    }

    private void Ask(TransactionCommand command, Transfer? ended, Action<TransactionReply?> then) => world.AskCoordinator(Address, command, isVersion2, ended, then);

    /// <summary>Continues after a moment, or after a pause that can be longer than the transaction's timeout.</summary>
    private void Later(Action action) => world.After(world.NextPauseMs(), () =>
    {
        if (!HasStopped)
        {
            action();
        }
    });
}
