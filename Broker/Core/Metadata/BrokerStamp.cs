namespace Broker.Core.Metadata;

/// <summary>
/// Shows how new a broker's disk is. The broker stores each stamp beside its logs before it reports it, and the controllers remember the
/// last one. So only an old or empty disk is behind the remembered stamp. The default value means no stamp, and no disk is behind that.
/// </summary>
/// <param name="Run">The incarnation id of the process that has stored it.</param>
public readonly record struct BrokerStamp(Guid Run, long Counter)
{
    /// <summary>How often a broker that appends records advances its stamp. A shorter rollback is not noticed.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>The stamp that follows this remembered one.</summary>
    public BrokerStamp Next(Guid run) => new(run, Counter + 1);

    /// <summary>Two runs have stored the same counter if the first one ended before it could report that.</summary>
    public bool IsBehind(BrokerStamp remembered) =>
        Counter < remembered.Counter || (Counter == remembered.Counter && Run != remembered.Run);
}

/// <summary>Mistakes that the search over old disks must find. Only tests set them.</summary>
internal enum StampBug
{
    None,
    CounterIgnored,
    RunIgnored,
    FirstReportWins,
}
