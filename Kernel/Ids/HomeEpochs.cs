namespace Kernel.Ids;

/// <summary>How the leader epochs of a federated topic follow from its fencing epochs.</summary>
public static class HomeEpochs
{
    private const int Large = 1 << 14;

    /// <summary>
    /// The lowest leader epoch that a home with this fencing epoch may use. Every home gets a range of its own, so that (leader epoch, offset) identifies one
    /// record across all regions, even if an earlier home has records that no other region has. A range has 65,536 epochs. From the 16,384th home on it has
    /// only 256, so that the epochs of two million homes fit into an Int32. All versions must use the same ranges.
    /// </summary>
    public static int FirstLeaderEpochOf(long fencingEpoch)
    {
        return fencingEpoch <= Large ? (int)fencingEpoch << 16 : (Large << 16) + ((int)Math.Min(fencingEpoch - Large, 1 << 21) << 8);
    }

    /// <summary>The fencing epoch whose range has a leader epoch. The first home also has the epochs below its range.</summary>
    public static long FencingEpochOf(int epoch) => epoch < Large << 16 ? Math.Max(1, epoch >> 16) : Large + ((epoch - (Large << 16)) >> 8);

    /// <summary>
    /// The leader epoch that gateways give to the records of a cluster whose own epochs mean nothing elsewhere. These count down from the
    /// top of the range, because no home has so many elections that it reaches its upper half.
    /// </summary>
    /// <param name="slot">The cluster's.</param>
    public static int LabelOf(long fencingEpoch, int slot) =>
        FirstLeaderEpochOf(Math.Max(1, fencingEpoch) + 1) - 1 - (slot % HalfOf(fencingEpoch));

    /// <summary>Whether a leader epoch is from <see cref="LabelOf"/>, so that no log has it.</summary>
    public static bool IsLabel(int epoch) => FencingEpochOf(epoch) is var home && epoch - FirstLeaderEpochOf(home) >= HalfOf(home);

    /// <summary>
    /// Whether a label is from before a cluster's fencing epoch. A gateway that asks with it has an older ledger than the cluster, so it
    /// may lack the term of a truncation there.
    /// </summary>
    public static bool IsOutdated(int label, long fencingEpoch) => FencingEpochOf(label) < fencingEpoch;

    private static int HalfOf(long fencingEpoch) => fencingEpoch < Large ? 1 << 15 : 1 << 7;
}
