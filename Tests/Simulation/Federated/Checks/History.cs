using System.Text.RegularExpressions;
using Federation.Core.Homes;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Checks;

/// <summary>What the clients have sent, and what they were told. All checks use it.</summary>
internal sealed class History
{
    /// <summary>By their ids.</summary>
    public List<Write> Writes { get; } = [];

    public List<Transaction> Transactions { get; } = [];

    /// <summary>The values that <see cref="SettingChecks.ChangedSetting"/> may have, and whether each was confirmed.</summary>
    public Dictionary<string, bool> SettingValues { get; } = new() { ["4096"] = true };

    public HashSet<string> RegionsThatLostDisks { get; } = [];

    /// <summary>Whether a region may have begun a log again: it has lost a disk, or the operator has removed a mirror.</summary>
    public bool HasCopiedLogs { get => field || RegionsThatLostDisks.Count > 0; set; }

    /// <summary>The regions whose replica the operator has deleted at a broker in this round, so that it is copied again.</summary>
    public HashSet<string> CopiedAgain { get; } = [];

    /// <summary>Where regions have had to end the first partition of `orders`.</summary>
    public HashSet<(string Region, long Offset)> Cuts { get; } = [];

    /// <summary>The bundle's input records and groups that an audit has found processed exactly once.</summary>
    public HashSet<object> Settled { get; } = [];

    /// <summary>Those that were not settled yet when a failover without a cut repeated or skipped them.</summary>
    public HashSet<object> Uncut { get; } = [];

    public HashSet<long> ProducerIds { get; } = [];

    /// <summary>What the operator remembers if the ledger was restored in this round; otherwise null.</summary>
    public FederationImage? LedgerBeforeRestore { get; set; }

    /// <summary>The groups that have committed only for a topic which was deleted afterwards.</summary>
    public List<string> GroupsOfDeletedTopics { get; } = [];

    /// <summary>The records that the operator has taken from a folder that a finding named.</summary>
    public HashSet<int> Saved { get; } = [];
}

/// <summary>A record that a producer has sent.</summary>
internal sealed partial class Write(int id, TopicPlan topic, int partition, int key, Transaction? transaction)
{
    public int Id => id;

    public TopicPlan Topic => topic;

    public int Partition => partition;

    public int Key => key;

    public Transaction? Transaction => transaction;

    /// <summary>No other record has it, so it can be searched for on disks. Some are large enough to fill a slow link.</summary>
    public string Value => $"<record {id}>".PadRight(id % 5 == 0 ? 1_500 : 0);

    public long TimestampMs { get; init; }

    public long SentMs { get; } = World.NowMs;

    public bool WasRetried { get; set; }

    /// <summary>Its producer has bypassed the gateways.</summary>
    public bool IsDirect { get; set; }

    public long? AcknowledgedMs { get; set; }

    /// <summary>The offset in its acknowledgement, or at which the last audit has found it.</summary>
    public long? Offset { get; set; }

    /// <summary>Whether the last audit has found it in all regions; null if it is newer.</summary>
    public bool? WasAudited { get; set; }

    /// <summary>The operator has asked to delete it, or its topic.</summary>
    public bool MayBeDeleted { get; set; }

    /// <summary>The operator has deleted the records before this offset, which may include an earlier attempt of this write.</summary>
    public long DeletedBefore { get; set; }

    /// <summary>No region may have it after the round.</summary>
    public bool MustBeDeleted { get; set; }

    public bool IsAcknowledged => AcknowledgedMs is not null && transaction is null or { Outcome: Outcome.Committed };

    /// <summary>Whether consumers have to get it.</summary>
    public bool IsOwed => !MayBeDeleted && (WasAudited ?? IsAcknowledged);

    public static IEnumerable<int> IdsIn(string text) =>
        Values().Matches(text).Select(static match => int.Parse(match.Groups[1].ValueSpan));

    public override string ToString() => $"record {id} ({topic}-{partition} at {Offset}, sent {SentMs}, acknowledged {AcknowledgedMs})";

    [GeneratedRegex(@"<record (\d+)>")]
    private static partial Regex Values();
}

internal enum Outcome
{
    /// <summary>The producer has not asked for a commit.</summary>
    Aborted,

    /// <summary>It has asked, and got an error or no answer.</summary>
    Unknown,
    Committed,
}

internal sealed class Transaction
{
    public List<Write> Writes { get; } = [];

    /// <summary>The records that it has consumed.</summary>
    public List<Stored> Input { get; } = [];

    /// <summary>A further group for which it commits, and the offset; null for none.</summary>
    public (string Group, long Offset)? Commit { get; set; }

    public Outcome Outcome { get; set; }

    public long? EndSentMs { get; set; }

    public long? EndedMs { get; set; }

    public override string ToString() => $"the transaction ({Outcome} {EndedMs}) of {string.Join(" and ", Writes)}";
}
