using System.Collections.Immutable;
using Federation.Clusters;
using Federation.Control.Moves;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Kernel.Ids;
using Tests.Unit.Mirroring;

namespace Tests.Unit.KafkaReplicas;

public sealed class WriteFenceTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly RegionId Us = new("us");
    private static readonly Guid KafkaId = Guid.NewGuid();
    private static readonly FederatedTopic Own = new(new TenantId("demo"), "orders", 1, Eu, [Us, new("ap")], 1, ImmutableSortedDictionary<string, string>.Empty) { HomeId = Guid.NewGuid() };
    private static readonly FederatedTopic OnKafka = Own.WithKafkaReplica(Eu, new(Eu, KafkaId, IsFilling: false));
    private readonly TestView _view = new();

    [Fact]
    public void A_version_with_a_fence_is_settled_when_the_tenants_earlier_writes_have_ended()
    {
        var fence = new WriteFence(_view);
        Set(OnKafka, version: 1);
        var earlier = fence.Enter("demo");
        using var ofOtherTenant = fence.Enter("acme");
        Assert.False(fence.IsFenced("demo.orders"));

        Set(OnKafka with { Move = new(Eu, Us, MovePhase.Fencing, 0) }, version: 2);
        Assert.True(fence.IsFenced("demo.orders") && fence.IsFenced("", KafkaId));
        using var later = fence.Enter("demo");
        Assert.Equal(1, fence.SettledVersion);
        earlier.Dispose();
        Assert.Equal(2, fence.SettledVersion);

        Set(OnKafka, version: 3);
        Assert.False(fence.IsAny);
    }

    [Theory]
    [InlineData(FormerMirrorState.Kept, true)]
    [InlineData(FormerMirrorState.Deleting, true)]
    [InlineData(FormerMirrorState.Abandoned, true)]
    [InlineData(FormerMirrorState.Deleted, false)]
    public void Writes_go_to_the_home_while_Apache_Kafka_has_a_removed_mirror(FormerMirrorState state, bool areForwarded)
    {
        var topic = Own.WithKafkaReplica(Us, new(Us, KafkaId, IsFilling: false)) with { Mirrors = [], FormerMirrors = [new(Us, 1, state)] };
        Assert.Equal(areForwarded, RemoteHomes.Of(FederationImage.Empty.WithTopic(topic), Us).HomeOf("", KafkaId) == Eu);
    }

    [Fact]
    public void Federations_brokers_fence_themselves()
    {
        Set(Own with { Move = new(Eu, Us, MovePhase.Fencing, 0) }, version: 1);
        Assert.False(new WriteFence(_view).IsAny);
    }

    [Fact]
    public void A_move_names_the_differences_only_if_the_old_or_the_new_home_is_on_Apache_Kafka()
    {
        var mirrored = Own.WithKafkaReplica(Us, new(Us, KafkaId, IsFilling: false));
        Assert.Empty(KafkaDifferences.OfMoves([Own, mirrored], "ap", isFailover: false));
        Assert.StartsWith("us: Apache Kafka cannot refuse writes", KafkaDifferences.OfMoves([mirrored], to: null, isFailover: false)[0], StringComparison.Ordinal);
        Assert.StartsWith("eu: Apache Kafka cannot truncate", KafkaDifferences.OfMoves([OnKafka], "ap", isFailover: true)[^1], StringComparison.Ordinal);
    }

    private void Set(FederatedTopic topic, long version) => _view.Swap(image => image.WithTopic(topic) with { Version = version });
}
