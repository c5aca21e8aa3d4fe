using System.Collections.Immutable;
using Broker.Core.Replication;
using Broker.Core.Tiering;

namespace Tests.Unit.Tiering;

/// <summary>A replica has lost its disk, and compares its log with the manifest.</summary>
public sealed class AgreementTests
{
    private const int NewHome = 2 << 16;

    /// <summary>The mirror is filled again from a home on Apache Kafka, which took over at offset 10.</summary>
    [Theory]
    [InlineData(0, AgreementKind.Agrees, 20)]
    [InlineData(NewHome, AgreementKind.Differs, 0)]
    public void A_log_that_ends_like_the_manifest_differs_if_earlier_records_have_other_epochs(int epoch, AgreementKind kind, long end)
    {
        var manifest = RemoteManifest.Empty(default);
        foreach (var offset in (long[])[0, 10])
        {
            var segment = new RemoteSegment(new(offset, default, 0), offset + 10, 1_000, 0, 0, long.MaxValue, null);
            manifest = manifest.Add(segment, [new(0, 0), new(NewHome, 10)]);
        }

        var log = Log(new(new(2, NewHome), IsHome: false), epoch == NewHome ? [new(NewHome, 0)] : [new(epoch, 0), new(NewHome, 10)]);
        Assert.Equal(new Agreement(kind, end, end), Agreement.Of(manifest, log));
    }

    /// <summary>The manifest is from leader epoch 6, and begins after the old disk's end. The broker has just started again.</summary>
    [Theory]
    [InlineData(2, true)]
    [InlineData(6, true)]
    [InlineData(7, false)]
    public void A_home_does_not_give_up_records_that_are_newer_than_the_manifest(int lastEpoch, bool adopts)
    {
        var manifest = (RemoteManifest.Empty(default) with { StartOffset = 100, Owner = new(new(1, 6), IsHome: true) })
            .Add(new(new(100, default, 0), 110, 1_000, 0, 0, long.MaxValue, null), [new(6, 100)]);
        var log = Log(new(new(1, 9), IsHome: true), [new(1, 0), new(lastEpoch, 10)]) with { IsUnchanged = true };
        Assert.Equal(adopts, ManifestRules.Adopts(manifest, Agreement.Of(manifest, log), log));
    }

    private static ReplicaView Log(RemoteOwner owner, ImmutableArray<EpochStart> epochs) => new()
    {
        Settings = new(),
        Topic = new("t", 1, ImmutableSortedDictionary<string, string>.Empty),
        Owner = owner,
        IsLeader = true,
        Start = 0,
        HighWatermark = 25,
        Segments = [new(0, 25, 2_500, 0)],
        Epochs = epochs,
        ExpiryMs = 0,
        NewestMs = static _ => 0,
        FingerprintBefore = static _ => null,
    };
}
