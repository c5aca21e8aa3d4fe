namespace Consensus;

// Changes of the configuration: one voter at a time (KIP-853), and the feature level.
public sealed partial class RaftMachine
{
    /// <summary>The largest number of voters. More voters would make every commit slower without making the log safer.</summary>
    public const int MaxVoters = 9;

    /// <summary>How many entries a replica may lag behind when it becomes a voter. From then on, commits may have to wait for it.</summary>
    private const int MaxEntriesBehind = 1000;

    private void AddVoter(RaftInput.AddVoter add)
    {
        var key = add.Voter.Key;
        var refusal = WhyNoChange()
            ?? (Log.Config.Has(key) ? $"node {key.Id} is a voter already"
            : Log.Config.Find(key.Id) is not null ? $"node {key.Id} votes with another directory: remove that voter first"
            : Log.Config.Voters.Length >= MaxVoters ? $"a quorum has at most {MaxVoters} voters"
            : ProgressOf(key) is not { HasFetched: true } progress ? $"node {key.Id} does not fetch from the leader"
            : progress.Level < Log.Config.Level ? $"node {key.Id} runs a version that cannot read this ledger"
            : progress.End < Log.Start ? $"node {key.Id} has to fetch the snapshot first"
            : HighWatermark - progress.End > MaxEntriesBehind ? $"node {key.Id} is {HighWatermark - progress.End} entries behind"
            : WhyNoMajority(Log.Config.With(add.Voter)));
        Answer(add.Token, refusal, refusal is null ? Log.Config.With(add.Voter) : null);
    }

    private void RemoveVoter(RaftInput.RemoveVoter remove)
    {
        var refusal = WhyNoChange()
            ?? (!Log.Config.Has(remove.Voter) ? $"node {remove.Voter.Id} is not a voter with this directory"
            : Log.Config.Voters.Length == 1 ? "the last voter cannot be removed"
            : WhyNoMajority(Log.Config.Without(remove.Voter)));
        Answer(remove.Token, refusal, refusal is null ? Log.Config.Without(remove.Voter) : null);
    }

    /// <summary>
    /// Two sets of voters that differ by one voter always share a majority. So the next change waits until the last one is committed, and until this leader has
    /// committed an entry of its own epoch, which proves that no other change is pending.
    /// </summary>
    private string? WhyNoChange() =>
        Role != RaftRole.Leader ? "this node does not lead the quorum"
        : !IsEstablishedLeader && !Has(PlantedBug.ChangesVotersBeforeItsEpochIsCommitted) ? "the leader was elected just now: try again"
        : Log.ConfigEnd > HighWatermark && !Has(PlantedBug.ChangesTwoVotersAtOnce) ? "another change of the voters is under way: try again"
        : null;

    /// <summary>Refuses a change if the new voters would have no majority: it could be neither committed nor undone.</summary>
    private string? WhyNoMajority(QuorumConfig config)
    {
        var silent = config.Voters.Where(v => v.Key != _self.Key && !IsInTouch(ProgressOf(v.Key))).Select(v => v.Key.Id).ToList();
        return config.Voters.Length - silent.Count >= config.Majority
            ? null
            : $"of the voters {config} that would remain, {string.Join(", ", silent)} {(silent.Count == 1 ? "does" : "do")} not answer: there would be no majority";
    }

    private void Answer(long token, string? refusal, QuorumConfig? config)
    {
        if (config is not null)
        {
            Append(new LogEntry(Epoch, EntryKind.Config, default, config));
        }

        _outbox.Add(new RaftEffect.VotersAnswered(token, Log.End, refusal));
        if (config is not null)
        {
            BeginEpoch();
        }
    }

    /// <summary>From then on the ledger may write new kinds of records, and nodes with an older version are refused.</summary>
    private void RaiseLevel()
    {
        // The voters stay the same, so the oldest level need not wait for other changes of the configuration.
        var level = Math.Max(_settings.OldestLevel, CommonLevel());
        if (level > Log.Config.Level)
        {
            Append(new LogEntry(Epoch, EntryKind.Config, default, Log.Config with { Level = level }));
        }
    }

    /// <summary>
    /// The level that every voter and every known observer can read; 0 if the level has to stay for now. Observers get some time to
    /// connect, if there can be any.
    /// </summary>
    private int CommonLevel()
    {
        var mayHaveUnknownObservers = _leaderSince + (IsWholeQuorum ? _settings.ObserverWait : 2 * _settings.FetchTimeout) > _now.Monotonic;
        if (!_settings.RaisesLevel || WhyNoChange() is not null || mayHaveUnknownObservers)
        {
            return 0;
        }

        var level = _settings.Level;
        foreach (var voter in Log.Config.Voters)
        {
            level = voter.Key == _self.Key ? level : Math.Min(level, ProgressOf(voter.Key).Level);
        }

        foreach (var replica in _replicas)
        {
            level = replica.HasFetched ? Math.Min(level, replica.Level) : level;
        }

        return level;
    }
}
