using System.Collections.Immutable;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Federation.Control.Quorum;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Wire;
using Tests.Unit.Metadata;

namespace Tests.Unit.Copies;

/// <summary>A topic keeps the defaults of its home's brokers on other clusters.</summary>
public sealed class HomeDefaultsTests
{
    private const string Retention = "retention.ms";
    private static readonly Guid Id = Guid.NewGuid();
    private static readonly ImmutableSortedDictionary<string, string> None = HomeDefaults.Standard.Clear();
    private readonly ClusterLedger _cluster = Ledgers.Started();

    private TopicImage Topic => _cluster.Image.Find(Id)!;

    private BrokerConfigView View => new(Ledgers.Configs(), _cluster.Image);

    [Fact]
    public void A_mirror_applies_the_default_of_its_home_and_keeps_it_when_it_becomes_the_home()
    {
        Open(HomeDefaults.Standard.SetItem(Retention, "-1"));
        Assert.Null(LogSettings.Of(Topic, View).RetentionAge);
        var shown = ConfigEntry.OfTopic(Topic, View).Single(static entry => entry.Definition.Name == Retention);
        Assert.Equal(("-1", ConfigSource.DynamicDefaultBroker), (shown.Value, shown.Source));

        // A ledger that does not know the defaults opens the mirror again.
        Open(None);
        Assert.Equal([KeyValuePair.Create(Retention, "-1")], Promote());
    }

    [Fact]
    public void A_mirror_that_leaves_Apache_Kafka_has_the_rules_of_its_home_for_new_records()
    {
        var home = HomeDefaults.With(None.Add("message.timestamp.type", "LogAppendTime"), HomeDefaults.Standard);
        var mirror = KafkaSettings.OfMirror(home).SetItem(Retention, "5");
        Assert.Equal(HomeDefaults.Effective(home).SetItem(Retention, "5"), KafkaSettings.Restore(mirror, home));
    }

    [Fact]
    public void With_equal_defaults_a_move_gives_the_topic_no_settings()
    {
        Open(HomeDefaults.Standard.SetItem(Retention, "-1"));
        Open(HomeDefaults.Standard);
        Assert.Empty(Promote());
    }

    [Fact]
    public void A_later_default_of_the_mirrors_cluster_does_not_apply()
    {
        Open(HomeDefaults.Standard);
        _cluster.Alter(ConfigResourceType.Broker, "", Ledgers.Set("log.cleanup.policy", "compact"));
        Assert.False(LogSettings.Of(Topic, View).IsCompacted);
        Assert.Equal([KeyValuePair.Create("cleanup.policy", "delete")], Promote());
    }

    [Fact]
    public void The_ledger_gives_a_restored_home_only_the_defaults_that_it_knows()
    {
        var ledger = new FederationLedger();
        FederatedTopic Known() => ledger.Image.Topics["demo.t"];
        void Do(FederationCommand command)
        {
            var records = ledger.Decide(command, default).Records.ToList();
            records.ForEach(ledger.Apply);
        }

        Do(new FederationCommand.JoinRegion(new("eu")));
        Do(new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], None));
        Assert.Empty(MirroredConfigs.Of(Known()));
        var read = HomeDefaults.With(None.Add(Retention, "5"), HomeDefaults.Standard.Remove(Retention).SetItem("retention.bytes", "9"));
        Do(SettingsRules.Note(Known(), read));
        Assert.Equal(read, MirroredConfigs.Of(Known()));

        Do(new FederationCommand.NoteSettings("demo", "t", "eu", None));
        Assert.Empty(MirroredConfigs.Of(Known()));
    }

    private void Open(ImmutableSortedDictionary<string, string> defaults)
    {
        var sent = HomeDefaults.With(None, defaults).Select(static one => KeyValuePair.Create(one.Key, (string?)one.Value));
        Assert.Null(((ClusterReply.MirrorOpened)_cluster.Run(new ClusterCommand.OpenMirror(Id, "t", 1, "eu", 1, [.. sent]))).Message);
    }

    private List<KeyValuePair<string, string>> Promote()
    {
        _cluster.Run(new ClusterCommand.AlterHome(Id, null, 2, [0]));
        return [.. Topic.Configs];
    }
}
