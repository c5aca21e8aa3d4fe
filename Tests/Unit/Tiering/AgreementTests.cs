using System.Collections.Immutable;
using Broker.Core.Tiering;

namespace Tests.Unit.Tiering;

/// <summary>A mirror has lost its disk, and is filled again from a home on Apache Kafka, which took over at offset 10.</summary>
public sealed class AgreementTests
{
    private const int NewHome = 2 << 16;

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

        var log = new ReplicaView
        {
            Settings = new(),
            Topic = new("t", 1, ImmutableSortedDictionary<string, string>.Empty),
            Owner = new(new(2, NewHome), IsHome: false),
            IsLeader = true,
            Start = 0,
            HighWatermark = 25,
            Segments = [new(0, 25, 2_500, 0)],
            Epochs = epoch == NewHome ? [new(NewHome, 0)] : [new(epoch, 0), new(NewHome, 10)],
            ExpiryMs = 0,
            NewestMs = static _ => 0,
            FingerprintBefore = static _ => null,
        };

        Assert.Equal(new Agreement(kind, end, end), Agreement.Of(manifest, log));
    }
}
