using System.Buffers.Binary;
using System.Collections.Immutable;
using Broker.Core.Append;
using Broker.Core.Tiering;
using Kernel;
using Kernel.Machines;
using Protocol.Wire.Records;
using Xunit;

namespace Tests.Fuzz;

/// <summary>The manifests and indexes of tiered storage, damaged under a right checksum: read or not, never an exception, and what was read can be used and written again.</summary>
public class RemoteObjectsFuzz
{
    [Fact]
    public void Manifests_and_indexes() => FuzzRun.Repeat(fed => 1_000_000 + (fed * 100L), chance =>
    {
        var batch = new RecordBatchBuilder { ProducerId = 1, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        batch.Append(5, "k"u8.ToArray(), "v"u8.ToArray());
        var marker = new TransactionMarker(IsCommit: false, 0).ToBatch(1, 0, 6);
        RecordBatch.PatchOffsets(marker, 1, 0);
        var index = RemoteIndex.Of(new(0, new(1, 0), chance.NextBits()), [.. batch.Build(), .. marker], new ProducerStates(TimeSpan.FromHours(1)), 1 + chance.Next(200), 7);
        var manifest = RemoteManifest.Empty(new(chance.NextGuid(), 0, 3)) with { Topic = new("t", 4, ImmutableSortedDictionary<string, string>.Empty.Add("a", "b")) };
        for (var i = chance.Next(4); i > 0; i--)
        {
            var segment = index.ToSegment(manifest.EndOffset + 2, chance.Chance(0.5) ? 9u : null, 8);
            manifest = manifest.Add(segment with { Name = segment.Name with { BaseOffset = manifest.EndOffset } }, [new(5 - i, 0)]);
        }

        Assert.Equal(manifest.ToBytes(), RemoteManifest.TryRead(manifest.ToBytes())!.ToBytes());
        Assert.Equal(index.ToBytes(), RemoteIndex.TryRead(index.ToBytes())!.ToBytes());
        var (manifestBytes, indexBytes) = (Damaged(manifest.ToBytes(), chance), Damaged(index.ToBytes(), chance));
        if (RemoteManifest.TryRead(manifestBytes) is { } read)
        {
            Assert.NotNull(RemoteManifest.TryRead(read.From(chance.Next(8)).Before(chance.Next(8)).ToBytes()));
        }

        if (RemoteIndex.TryRead(indexBytes) is { } found)
        {
            Assert.InRange(found.IndexOf(chance.Next(4)), 0, found.Chunks.Length);
        }

        return manifestBytes.Length + indexBytes.Length;
    });

    /// <summary>Keeps the version, because a later one is an error of its own.</summary>
    private static byte[] Damaged(byte[] content, Prng chance)
    {
        byte[] bytes = [.. content[..6], .. Mutation.Of(content[6..^4], chance), 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^4), Crc32C.Compute(bytes.AsSpan(..^4)));
        return bytes;
    }
}
