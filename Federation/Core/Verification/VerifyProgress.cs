using System.Buffers.Binary;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Verification;

/// <summary>Where and when the comparison of a partition continues.</summary>
/// <param name="IsConfirmed">Two turns in a row have found a difference.</param>
internal sealed record VerifyCursor(long From, Instant DueAt, LogDifference? Difference = null, bool IsConfirmed = false);

/// <summary>How far one partition of a mirror has been compared with its home. Immutable.</summary>
/// <param name="Pass">For the pass over the whole log.</param>
/// <param name="New">For new records. It is at <see cref="Unknown"/> until the mirror has said where it ends.</param>
internal sealed record VerifyProgress(FederatedTopic Topic, int Partition, VerifyCursor Pass, VerifyCursor New)
{
    public const long Unknown = long.MaxValue;

    private const byte Version = 1;

    /// <summary>The offsets of the current pass. Its end is fixed, so that it also ends in a log that grows fast.</summary>
    public (long From, long To) Range { get; init; } = (0, Unknown);

    /// <summary>An estimate of what both regions read in one pass.</summary>
    public long PassBytes { get; init; }

    public LogDifference? Confirmed => Array.Find([Pass, New], static cursor => cursor.IsConfirmed)?.Difference;

    public static VerifyProgress Begin(FederatedTopic topic, int partition, Instant now) =>
        new(topic, partition, new(0, now), new(Unknown, now));

    /// <summary>A version, the entries and a checksum. Differences are left out: a cursor stays at one, and finds it again.</summary>
    public static byte[] Encode(IEnumerable<VerifyProgress> all, RegionId region, Now now)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Version);
        foreach (var one in all)
        {
            writer.Write(one.Topic.ClusterName);
            writer.Write(IdentityOf(one.Topic, region));
            writer.Write(one.Partition);
            var dueMs = now.WallMs + (long)(one.Pass.DueAt - now.Monotonic).TotalMilliseconds;
            Array.ForEach([one.Pass.From, dueMs, one.New.From, one.Range.From, one.Range.To, one.PassBytes], writer.Write);
        }

        writer.Write(Crc32C.Compute(bytes.ToArray()));
        return bytes.ToArray();
    }

    /// <summary>The entries that are about the ledger's current logs; none if the bytes are damaged, or have another version.</summary>
    public static IEnumerable<VerifyProgress> Decode(byte[] bytes, RegionId region, FederationImage image, Now now)
    {
        var length = bytes.Length - sizeof(uint);
        if (length < 1 || bytes[0] != Version
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(length)) != Crc32C.Compute(bytes.AsSpan(0, length)))
        {
            yield break;
        }

        using var reader = new BinaryReader(new MemoryStream(bytes, 1, length - 1));
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            var (name, identity, partition) = (reader.ReadString(), reader.ReadString(), reader.ReadInt32());
            var (passFrom, dueMs, newFrom) = (reader.ReadInt64(), reader.ReadInt64(), reader.ReadInt64());
            var (range, passBytes) = ((reader.ReadInt64(), reader.ReadInt64()), reader.ReadInt64());
            if (image.Topics.GetValueOrDefault(name) is { } topic && IdentityOf(topic, region) == identity)
            {
                // The wall clock may have been wrong.
                var rest = TimeSpan.FromMilliseconds(Math.Clamp(dueMs - now.WallMs, 0, VerifySchedule.PassTime.TotalMilliseconds));
                VerifyCursor pass = new(passFrom, now.Monotonic + rest), latest = new(newFrom, now.Monotonic);
                yield return new(topic, partition, pass, latest) { Range = range, PassBytes = passBytes };
            }
        }
    }

    private static string IdentityOf(FederatedTopic topic, RegionId region) =>
        $"{topic.HomeId:N} {topic.IdIn(region):N} {topic.Home} {topic.FencingEpoch}";
}
