namespace Tests.Simulation.Transactions;

/// <summary>One attempt to process an input record: a transaction that moves an amount between two partitions, and commits the input's offset.</summary>
internal sealed class Transfer(string application, int input, int amount)
{
    /// <summary>The two records and the offset.</summary>
    public const int Parts = 3;

    /// <summary>Its transactional id, which is also the name of its group.</summary>
    public string Application => application;

    public int Input => input;

    public int Amount => amount;

    /// <summary>The decision to commit it is committed in the coordinator's log.</summary>
    public bool IsCommitted { get; set; }

    /// <summary>Its producer was told that it is aborted.</summary>
    public bool IsReportedAborted { get; set; }

    /// <summary>How many of its parts read_committed readers have got.</summary>
    public int PartsRead { get; set; }

    public override string ToString() => $"the transfer of {amount} for input {input} of {application}";
}
