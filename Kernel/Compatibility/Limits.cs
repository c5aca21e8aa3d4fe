namespace Kernel;

public static partial class Limits
{
    /// <summary>Version 0.2.0 did not rewrite a coordinator's partition below this size.</summary>
    [Obsolete("Has no effect: the log cleaner compacts the coordinators' partitions.")]
    public const long MinGroupLogRewriteBytes = 4 * 1024 * 1024;

    /// <summary>Version 0.2.0 rewrote a coordinator's partition when it had this many times the size of its live state.</summary>
    [Obsolete("Has no effect: the log cleaner compacts the coordinators' partitions.")]
    public const int GroupLogGrowth = 4;

    /// <summary>The segment files that a broker of version 0.2.0 kept open.</summary>
    [Obsolete("Has no effect: see ProcessSize.OpenSegments.")]
    public const int MaxOpenSegmentFiles = 2048;
}
