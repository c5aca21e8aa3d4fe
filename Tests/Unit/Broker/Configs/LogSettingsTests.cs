using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Kernel;
using Protocol.Wire.Records;
using Tests.Unit.Metadata;

namespace Tests.Unit.Configs;

public partial class LogSettingsTests
{
    [Fact]
    public void A_coordinators_topic_has_small_segments_so_that_it_loads_quickly()
    {
        var topic = new TopicImage(Guid.NewGuid(), TopicNames.ConsumerOffsets, 1, ImmutableSortedDictionary<string, string>.Empty);
        Assert.Equal(Limits.MaxCoordinatorSegmentBytes, LogSettings.Of(topic, new BrokerConfigView(Ledgers.Configs(), ClusterImage.Empty)).SegmentBytes);
    }

    private static LogSettings Of((string Name, string Value)[] properties, params (string Name, string? Value)[] own)
    {
        var configs = Ledgers.Configs(properties);
        var ledger = Ledgers.Started(configs);
        return LogSettings.Of(ledger.Create(Ledgers.Topic("t", 1, own)).Topic!, new BrokerConfigView(configs, ledger.Image));
    }

    [Fact]
    public void Without_any_setting_they_are_kafkas_defaults() => Assert.Equal(new LogSettings(), Of([]));

    [Fact]
    public void The_brokers_are_the_topics_defaults()
    {
        var settings = Of(
        [
            ("log.segment.bytes", "2000000"), ("log.roll.hours", "3"), ("log.retention.minutes", "5"), ("log.retention.bytes", "7"), ("message.max.bytes", "9"),
            ("log.cleanup.policy", "compact"), ("compression.type", "zstd"), ("log.message.timestamp.type", "LogAppendTime"), ("producer.id.expiration.ms", "11"),
            ("unclean.leader.election.enable", "true"),
        ]);
        Assert.Equal(
            new LogSettings
            {
                SegmentBytes = 2_000_000,
                SegmentAge = TimeSpan.FromHours(3),
                RetentionAge = TimeSpan.FromMinutes(5),
                RetentionBytes = 7,
                MaxBatchBytes = 9,
                IsDeleted = false,
                IsCompacted = true,
                StoredCompression = CompressionType.Zstd,
                TimestampType = TimestampType.LogAppendTime,
                ProducerExpiration = TimeSpan.FromMilliseconds(11),
                AllowsUncleanLeader = true,
            },
            settings);
    }

    [Fact]
    public void The_topics_own_come_first()
    {
        var settings = Of([("log.retention.ms", "5"), ("log.retention.bytes", "6")], ("retention.ms", "-1"), ("retention.bytes", "-1"), ("cleanup.policy", "compact,delete"), ("compression.type", "uncompressed"));
        Assert.Equal((null, null, true, true, CompressionType.None), (settings.RetentionAge, settings.RetentionBytes, settings.IsDeleted, settings.IsCompacted, settings.StoredCompression));
    }

    [Fact]
    public void Milliseconds_beat_minutes_beat_hours_whatever_the_order()
        => Assert.Equal(TimeSpan.FromMilliseconds(5), Of([("log.retention.hours", "1"), ("log.retention.minutes", "1"), ("log.retention.ms", "5")]).RetentionAge);

    /// <summary>The list of obeyed settings is what the log really reads: each one is set to something else than its default.</summary>
    [Fact]
    public void Settings_that_change_nothing_are_not_called_obeyed()
    {
        string[] candidates = ["1", "2000000", "true", "compact", "zstd", "LogAppendTime", "0.25", "*"];
        var broker = new BrokerConfigView(StaticBrokerConfigs.Default, Ledgers.Started().Image);
        foreach (var definition in TopicConfigs.All)
        {
            var value = candidates.First(c => c != definition.Default && definition.TryParse(c, out _, out _));
            var plain = new TopicImage(Guid.Empty, "t", 1, ImmutableSortedDictionary<string, string>.Empty);
            var tiered = plain with { Configs = plain.Configs.Add(RemoteConfigs.Enable, "true") };
            bool Changes(TopicImage topic) => LogSettings.Of(topic with { Configs = topic.Configs.SetItem(definition.Name, value) }, broker) != LogSettings.Of(topic, broker);

            // The controller reads this one, and no log does.
            var hasEffect = Changes(plain) || Changes(tiered) || definition.Name == "remote.log.delete.on.disable";
            Assert.Equal(new LogSettings(), LogSettings.Of(plain, broker));
            Assert.True(TopicConfigs.HasEffect(definition.Name) == hasEffect, definition.Name);
        }

        Assert.False(BrokerConfigs.HasEffect("num.io.threads"));
        Assert.True(BrokerConfigs.HasEffect("log.retention.hours"));
    }

    /// <summary>If a property is not called obeyed, the broker logs that it behaves the same whatever it is.</summary>
    [Fact]
    public void Settings_that_the_broker_reads_are_called_obeyed()
    {
        var files = Directory.GetFiles(Path.Combine(SourceTree.Root, "Broker", "Node"), "*.cs", SearchOption.AllDirectories);
        var names = files.SelectMany(static file => SettingRead().Matches(File.ReadAllText(file))).Select(static match => match.Groups["name"].Value).ToList();
        Assert.Contains("replica.lag.time.max.ms", names);
        Assert.All(names, static name => Assert.True(BrokerConfigs.HasEffect(name), name));
    }

    [GeneratedRegex("""\b(Int|Long|Milliseconds|Bool)\("(?<name>[a-z.]+)"\)""", RegexOptions.ExplicitCapture)]
    private static partial Regex SettingRead();

    [Fact]
    public void Numbers_beyond_all_time_mean_for_ever()
    {
        var settings = Of([], ("segment.ms", "9223372036854775807"), ("retention.ms", "9223372036854775807"));
        Assert.Equal((TimeSpan.MaxValue, TimeSpan.MaxValue), (settings.SegmentAge, settings.RetentionAge));
    }
}
