namespace Broker.Core.Append;

/// <summary>
/// Where a log ended before its leader asked the coordinator about a transaction (KIP-890). If a marker of the producer follows, the coordinator's answer may
/// concern a transaction that has ended. A batch that was appended then would open a transaction that no coordinator ends. The partition keeps nothing for a guard.
/// </summary>
/// <param name="LeaderEpoch">Offsets of different leader epochs cannot be compared.</param>
/// <param name="Adds">Whether the producer follows transaction version 2: it has a new epoch for each transaction, and leaves it to the leader to add the partition.</param>
public readonly record struct VerificationGuard(int LeaderEpoch, long EndOffset, bool Adds);
