using Broker.Core.Tiering;
using Broker.Node.Partitions;

namespace Broker.Node.Tiering;

/// <summary>How a replica's records are divided between the disk and the object store. A follower may not know the newest uploads.</summary>
/// <param name="IsLoaded">Whether the replica has read its manifest since the broker's start, and will not continue after further records in the store.</param>
/// <param name="RemoteEnd">The first offset that is not uploaded.</param>
/// <param name="RemoteBytes">The size of the segments in the store.</param>
/// <param name="OnlyRemoteBytes">Those before <paramref name="LocalStart"/>. With the size of the local segments, this counts each byte once.</param>
/// <param name="LagBytes">The bytes of closed segments that wait for their upload.</param>
/// <param name="LagSinceMs">When the first of these segments was closed, ms since the epoch; null if there is none.</param>
internal sealed record RemoteLogState(bool IsLoaded, long LogStart, long LocalStart, long RemoteEnd, long RemoteBytes, long OnlyRemoteBytes, long LagBytes, long? LagSinceMs)
{
    /// <summary>Null if the topic is not tiered, or the broker has no log of the partition. It is computed from the log, so it is current also while the store is down.</summary>
    public static RemoteLogState? Of(Partition partition)
    {
        if (partition.Topic.Settings.Remote is not { } settings || partition.OpenOrNull() is not { } log)
        {
            return null;
        }

        var status = partition.History.Tier?.Status;
        var manifest = status?.Manifest ?? log.History?.Manifest;
        var (start, localStart, segments) = (partition.LogStartOffset, partition.LocalStartOffset, log.Segments);
        var end = Math.Max(localStart, Math.Min(manifest?.EndOffset ?? 0, partition.LogEndOffset));
        var (remoteBytes, onlyRemoteBytes, lagBytes, lagSinceMs) = (0L, 0L, 0L, (long?)null);
        foreach (var remote in manifest?.Segments.Skip(manifest.IndexOf(start)) ?? [])
        {
            remoteBytes += remote.SizeBytes;
            onlyRemoteBytes += start < localStart ? remote.SizeBytes - new LocalSegment(remote.BaseOffset, remote.EndOffset, remote.SizeBytes, 0).BytesFrom(localStart) : 0;
        }

        for (var i = 0; i < segments.Length - 1 && settings.Uploads; i++)
        {
            if (segments[i].NextOffset > end)
            {
                lagBytes += new LocalSegment(segments[i].BaseOffset, segments[i].NextOffset, segments[i].SizeBytes, 0).BytesFrom(end);
                lagSinceMs ??= segments[i + 1].CreatedMs;
            }
        }

        return new(status is { Opening: TierOpening.Settled }, start, localStart, end, remoteBytes, onlyRemoteBytes, lagBytes, lagSinceMs);
    }
}
