using Federation.Core.RegionControl;
using Kernel.Machines;

namespace Federation.Core.Moves;

/// <summary>The steps of <see cref="MoveProcedure"/>, in their order.</summary>
internal enum MoveStep
{
    Mirror,
    EndTransactions,
    Fence,
    Drain,
    CopyGroups,
    Switch,
    Promote,
}

/// <summary>
/// What moves from one cluster to another: a topic, a bundle or a tenant. It knows its topics, and how the ledger stores its steps.
/// Create one for each attempt. All procedures can be repeated, also by another process.
/// </summary>
internal interface IMoveUnit
{
    /// <summary>The steps that this region has to take in the phase that the ledger has.</summary>
    (MoveStep First, MoveStep Last) Steps { get; }

    /// <summary>The attempt cannot go on yet, or the ledger has changed. That is no failure.</summary>
    bool IsWaiting { get; }

    /// <summary>The name of the source cluster.</summary>
    string Source { get; }

    /// <summary>The topics to which clients that bypass the gateways can write even after the fence.</summary>
    IReadOnlyList<string> Unguarded { get; }

    /// <summary>For how long the source has to stay unchanged after the fence.</summary>
    TimeSpan Watch { get; }

    /// <summary>When this process has learned the end offsets of the fenced source.</summary>
    Instant FencedAt { get; }

    /// <summary>Null if no transaction can be open.</summary>
    ITransactionGate? Transactions { get; }

    /// <summary>Lets the target come close to the source.</summary>
    IEnumerable<RegionCall> Mirror();

    /// <summary>Lets consumers commit, and has gateways hold new transactions.</summary>
    IEnumerable<RegionCall> PauseClients();

    /// <summary>Ends the source's writes, and reads its end offsets.</summary>
    IEnumerable<RegionCall> Fence();

    /// <summary>Gives the target the last records.</summary>
    IEnumerable<RegionCall> Drain();

    /// <summary>Gives the target the offsets and settings that it needs before clients use it.</summary>
    IEnumerable<RegionCall> CopyGroups();

    /// <summary>Compares both clusters for the last time.</summary>
    IEnumerable<RegionCall> Compare(Action<MoveComparison> result);

    /// <summary>Tells the ledger with one command that the target is complete.</summary>
    IEnumerable<RegionCall> Switch();

    /// <summary>Lets the target accept writes, and tells the ledger.</summary>
    IEnumerable<RegionCall> Promote();

    /// <summary>Lets clients continue on the source, and ends the attempt.</summary>
    IEnumerable<RegionCall> GiveUp(string reason);
}

/// <param name="Written">The topics that have got records on the source after the fence.</param>
internal sealed record MoveComparison(IReadOnlyList<string> Written, bool IsEqual);
