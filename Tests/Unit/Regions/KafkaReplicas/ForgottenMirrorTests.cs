using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Tests.Unit.KafkaReplicas;

/// <summary>A ledger from a backup names a home on Apache Kafka that has become a mirror since.</summary>
public sealed class ForgottenMirrorTests
{
    private static readonly ImmutableSortedDictionary<string, string> OfHome =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).Add("message.timestamp.type", "LogAppendTime");

    // Kafka 4 lacks this setting.
    private static readonly ImmutableSortedDictionary<string, string> OfMirror =
        KafkaSettings.OfMirror(OfHome).Remove("message.timestamp.difference.max.ms");

    private static readonly FederatedTopic Topic = new(new TenantId("demo"), "t", 1, new("eu"), [new("us")], 1, OfHome)
    {
        HomeId = Guid.AllBitsSet, KafkaReplicas = [new(new("eu"), Guid.AllBitsSet, IsFilling: false)],
    };

    private static readonly FederationImage Restored = RepairRules.AfterRestore(FederationImage.Empty.WithTopic(Topic));

    [Fact]
    public void The_ledger_keeps_the_settings_of_the_home()
    {
        Assert.True(KafkaSettings.AreOfForgottenMirror(Restored.Topics["demo.t"], OfMirror));
        Assert.Empty(Note(Restored, OfMirror));
    }

    [Fact]
    public void Clients_can_still_change_settings()
    {
        Assert.Single(Note(Restored, OfHome.Add("max.message.bytes", OfMirror["max.message.bytes"])));
        Assert.Single(Note(FederationImage.Empty.WithTopic(Topic), OfMirror));
    }

    /// <summary>Other batches would make the mirror's records a fork, and `fed moves reconcile` would store them twice.</summary>
    [Fact]
    public void Replicas_are_compared_by_their_records()
    {
        Assert.True(Topic.HasEqualBytes(new("us")));
        Assert.False(Restored.Topics["demo.t"].HasEqualBytes(new("us")));
    }

    private static IEnumerable<FederationRecord> Note(FederationImage image, ImmutableSortedDictionary<string, string> settings) =>
        SettingsRules.Decide(image, new("demo", "t", "eu", settings)).Records;
}
