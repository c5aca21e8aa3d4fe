using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Protocol.Wire;
using Tests.Unit.Metadata;

namespace Tests.Unit.Tiering;

/// <summary>Which settings of tiered storage the cluster accepts, and when it retires a topic's objects.</summary>
public class RemoteSettingsTests
{
    private const string On = "remote.storage.enable=true";
    private static readonly Guid Id = new("11111111-1111-4111-8111-111111111111");

    private readonly ClusterLedger _ledger = Ledgers.Started(Ledgers.Configs(("remote.log.storage.system.enable", "true")));

    [Theory]
    [InlineData("local.retention.ms=5 retention.ms=5", null)]
    [InlineData("local.retention.ms=-1 retention.ms=-1", null)]
    [InlineData("remote.log.copy.disable=true local.retention.bytes=7 retention.bytes=7", null)]
    [InlineData("cleanup.policy=compact,delete", "compacted")]
    [InlineData("local.retention.ms=6 retention.ms=5", "must not exceed retention.ms")]
    [InlineData("local.retention.bytes=-1 retention.bytes=5", "must not exceed retention.bytes")]
    [InlineData("remote.log.copy.disable=true local.retention.bytes=7", "must be -2 or equal")]
    public void Settings_that_contradict_each_other_are_refused(string settings, string? refusal)
    {
        var result = _ledger.Create(Ledgers.Topic("t", 1, Parse($"{On} {settings}")));
        Assert.Equal(refusal is null ? ErrorCode.None : ErrorCode.InvalidConfig, result.Error);
        Assert.Contains(refusal ?? "", result.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void Turning_it_off_needs_consent_and_changes_nothing_without()
    {
        var id = _ledger.Create(Ledgers.Topic("t", 1, Parse(On))).Id;
        Assert.Equal(ErrorCode.InvalidConfig, _ledger.Alter(ConfigResourceType.Topic, "t", Ledgers.Delete("remote.storage.enable")).Error);
        Assert.Null(RemoteGenerations.RetiredOf(_ledger.Image, id));

        _ledger.Alter(ConfigResourceType.Topic, "t", Ledgers.Delete("remote.storage.enable"), Ledgers.Set("remote.log.delete.on.disable", "true"));
        Assert.Equal(0, RemoteGenerations.RetiredOf(_ledger.Image, id));
    }

    [Fact]
    public void A_mirror_stays_tiered_until_its_home_discards_the_remote_records()
    {
        Assert.Equal(0, Open(On));
        Assert.Equal(0, Open("retention.ms=5"));
        Assert.Equal(0, Open("remote.log.delete.on.disable=true"));
        Assert.Null(Open("remote.storage.enable=false remote.log.delete.on.disable=true"));
        Assert.Equal(1, Open(On));
        Assert.Equal(1, Open($"{On} retention.ms=5"));
    }

    [Fact]
    public void A_mirror_that_is_added_again_does_not_use_the_objects_that_are_being_deleted()
    {
        Assert.Equal(4, Open($"{On} {RemoteGenerations.Config}=4"));
        _ledger.Run(new ClusterCommand.DeleteTopics([new(null, Id)]));
        var restored = new ClusterLedger();
        restored.Restore(ClusterLedger.SnapshotOf(_ledger.Image), _ledger.Image.Version);

        Assert.Equal(4, RemoteGenerations.RetiredOf(restored.Image, Id));
        Assert.Equal(5, Open(On));
    }

    [Fact]
    public void A_mirror_in_a_cluster_without_a_store_is_not_tiered_and_says_so()
    {
        var opened = Open(Ledgers.Started(), On);
        Assert.Null(RemoteGenerations.Of(opened.Topic!.Configs));
        Assert.Contains("object store", opened.Message, StringComparison.Ordinal);
    }

    private static (string Name, string? Value)[] Parse(string settings) => [.. settings.Split(' ').Select(static setting => setting.Split('=')).Select(static pair => (pair[0], (string?)pair[1]))];

    private static ClusterReply.MirrorOpened Open(ClusterLedger ledger, string settings) =>
        (ClusterReply.MirrorOpened)ledger.Run(new ClusterCommand.OpenMirror(Id, "m", 1, "eu", 1, [.. Parse(settings).Select(static pair => KeyValuePair.Create(pair.Name, pair.Value))]));

    private int? Open(string settings)
    {
        Assert.Equal(ErrorCode.None, Open(_ledger, settings).Error);
        return RemoteGenerations.Of(_ledger.Image.Find(Id)!.Configs);
    }
}
