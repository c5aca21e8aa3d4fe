namespace Kernel.Ids;

/// <summary>How the leader epochs of a federated topic follow from its fencing epochs.</summary>
public static class HomeEpochs
{
    /// <summary>
    /// The lowest leader epoch that a home with this fencing epoch may use. Every home gets a range of its own, so that (leader epoch, offset) identifies one
    /// record across all regions, even if an earlier home has records that no other region has. A range has 65,536 epochs. From the 16,384th home on it has
    /// only 256, so that the epochs of two million homes fit into an Int32. All versions must use the same ranges.
    /// </summary>
    public static int FirstLeaderEpochOf(long fencingEpoch)
    {
        const int Large = 1 << 14;
        return fencingEpoch <= Large ? (int)fencingEpoch << 16 : (Large << 16) + ((int)Math.Min(fencingEpoch - Large, 1 << 21) << 8);
    }
}
