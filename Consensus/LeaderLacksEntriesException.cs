namespace Consensus;

/// <summary>
/// The leader lacks entries that this replica knows to be committed, so the replica must stop. That is no bug if a voter has lost entries
/// with its disk, and has then voted.
/// </summary>
public sealed class LeaderLacksEntriesException(string message) : Exception(message);
