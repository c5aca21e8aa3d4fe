using System.Collections.Immutable;
using System.Net;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;
using DescribeCall = Federation.Core.ApacheKafka.KafkaCall<
    Protocol.Wire.Messages.DescribeConfigsRequest, Protocol.Wire.Messages.DescribeConfigsResponse>;

namespace Federation.Core.ApacheKafka;

/// <summary>The procedure that gives a topic on Apache Kafka its settings. Create one for each change. Pure.</summary>
/// <param name="wanted">The topic's own settings afterwards. Those that the cluster does not know or refuses are left out.</param>
public sealed class KafkaSettings(KafkaTopic topic, ImmutableSortedDictionary<string, string> wanted)
{
    internal const string TimestampType = "message.timestamp.type";
    internal const string CreateTime = "CreateTime";

    /// <summary>
    /// This setting marks a topic that the federation has just created. It has no effect without compaction. The topic loses it when it gets its settings, so only after
    /// the ledger has its id.
    /// </summary>
    internal const string Mark = "delete.retention.ms";
    internal const string MarkValue = "86400031";

    private const short DescribeVersion = 4;
    private const short AlterVersion = 1;
    private const short CreateVersion = 7;
    private const sbyte TopicResource = 2;
    private const sbyte OwnSetting = 1;
    private const string NoLimit = "9223372036854775807";
    private const int MaxLooks = 40;
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(50);

    // Unlike MirrorAppend, Produce applies the topic's rules for new records. These records have passed them at the home.
    private static readonly ImmutableSortedDictionary<string, string> ForMirrors = new Dictionary<string, string>
    {
        [TimestampType] = CreateTime,
        ["message.timestamp.before.max.ms"] = NoLimit,
        ["message.timestamp.after.max.ms"] = NoLimit,
        ["message.timestamp.difference.max.ms"] = NoLimit,
        ["compression.type"] = "producer",
        ["max.message.bytes"] = "104857600",
        ["unclean.leader.election.enable"] = "false",
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    private readonly List<string> _leftOut = [];

    /// <summary>The settings that the topic has not got, for operators; null if there are none.</summary>
    public string? Remark => _leftOut.Count == 0 ? null : $"Apache Kafka does not accept {string.Join(", ", _leftOut)}";

    /// <summary>A setting that the cluster has refused, and by whose own value it deletes records sooner; null if there is none.</summary>
    internal string? ShorterRetention { get; private set; }

    /// <summary>The settings of a mirror whose home has these. It gets the home's defaults as its own settings.</summary>
    public static ImmutableSortedDictionary<string, string> OfMirror(ImmutableSortedDictionary<string, string> home) =>
        HomeDefaults.Effective(home).SetItems(ForMirrors);

    /// <summary>Takes back what <see cref="OfMirror"/> has replaced, for a mirror that leaves Apache Kafka.</summary>
    internal static ImmutableSortedDictionary<string, string> Restore(
        ImmutableSortedDictionary<string, string> mirror, ImmutableSortedDictionary<string, string> home) =>
        mirror.RemoveRange(ForMirrors.Keys).SetItems(ReplacedIn(home));

    /// <summary>The procedure that does this for a copy that begins to accept writes on Apache Kafka. Its other settings stay.</summary>
    internal static IEnumerable<RegionCall> Restore(KafkaTopic kafka, ImmutableSortedDictionary<string, string> home)
    {
        var describe = Describe(kafka);
        yield return describe;
        yield return All.One(new KafkaSettings(kafka, Restore(OwnIn(describe), home)).Apply());
    }

    /// <summary>Those of a home's settings that <see cref="OfMirror"/> replaces.</summary>
    internal static ImmutableSortedDictionary<string, string> ReplacedIn(ImmutableSortedDictionary<string, string> home) =>
        HomeDefaults.Effective(home).Where(static one => IsReplacedInMirrors(one.Key)).ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>Whether a mirror has another value for this setting than its home.</summary>
    internal static bool IsReplacedInMirrors(string name) => ForMirrors.ContainsKey(name);

    /// <summary>
    /// Whether a home has the settings of a mirror, because a ledger from a backup does not know that the topic had moved away. Kafka
    /// stores nothing else that shows this.
    /// </summary>
    /// <param name="present">The home's own settings.</param>
    internal static bool AreOfForgottenMirror(FederatedTopic topic, IReadOnlyDictionary<string, string> present)
    {
        // Newer versions of Kafka lack message.timestamp.difference.max.ms, and older ones the two settings that replace it.
        static bool AreOfMirror(IReadOnlyDictionary<string, string> settings) =>
            ForMirrors.All(one => settings.GetValueOrDefault(one.Key) is { } value ? value == one.Value : one.Value == NoLimit);

        return topic.ReservedEpoch > topic.HomeSince && topic.IsOnKafka(topic.Home) && AreOfMirror(present) && !AreOfMirror(topic.Configs);
    }

    /// <summary>
    /// The procedure that gives such a home its settings back, unless the ledger meanwhile learns of another home. The link may have
    /// brought later changes than the backup has, so only the settings that a mirror replaces come from the ledger.
    /// </summary>
    internal static IEnumerable<RegionCall> PromoteForgottenMirror(FederatedTopic topic, Func<FederationImage> ledger)
    {
        var kafka = new KafkaTopic(topic.ClusterName);
        var describe = Describe(kafka);
        yield return All.Calls([kafka.Find(), describe]);

        // A mirror has its home's defaults as its own settings.
        var own = Restore(OwnIn(describe), topic.Configs).RemoveRange(HomeDefaults.Standard.Keys.Except(topic.Configs.Keys));
        var isCurrent = ReferenceEquals(ledger().Topics.GetValueOrDefault(kafka.Name), topic) && kafka.Id == topic.IdIn(topic.Home);
        yield return All.One(isCurrent ? Promote(kafka, topic with { Configs = own }, acceptsWrites: true) : []);
    }

    /// <summary>
    /// The procedure that gives a mirror the ledger's settings while it becomes the home. The defaults that the link has given the mirror
    /// are newer than the ledger's. A home keeps them as its own settings only where the cluster has other ones.
    /// </summary>
    /// <param name="acceptsWrites">False while the topic still copies records from other mirrors.</param>
    internal static IEnumerable<RegionCall> Promote(KafkaTopic kafka, FederatedTopic home, bool acceptsWrites)
    {
        var known = MirroredConfigs.Of(home);
        var (own, describe) = (HomeDefaults.Without(known), Describe(kafka));
        yield return describe;
        var present = OwnIn(describe);

        // A home's old disk has its own former settings, and none from the link.
        var isRestored = home is { Move.IsRestore: true, SettingsVersion: not null, Defaults: not null };
        var isOpened = present.GetValueOrDefault(Mark) != MarkValue && !isRestored;
        var linked = present.Where(one => isOpened && HomeDefaults.Standard.ContainsKey(one.Key) && !IsReplacedInMirrors(one.Key));
        var defaults = HomeDefaults.In(known).SetItems(linked).RemoveRange(own.Keys);
        if (acceptsWrites && !defaults.IsEmpty)
        {
            // An imported default cluster keeps the schema logs of other tenants, and takes no further names of theirs.
            const string TrialName = "__federation_move";
            var (tenant, topic) = QualifiedName.Parse(kafka.Name);
            var name = topic == Homes.FederatedTopic.SchemaLogName ? TrialName : QualifiedName.Of(tenant, TrialName);
            var request = new CreateTopicsRequest { TimeoutMs = KafkaTopic.TimeoutMs, ValidateOnly = true };
            request.Topics.Add(new() { Name = name, NumPartitions = 1, ReplicationFactor = -1 });
            var trial = new KafkaCall<CreateTopicsRequest, CreateTopicsResponse>(null, request, CreateVersion);
            yield return trial;
            var same = (trial.Answer.Topics[0].Configs ?? []).FindAll(one => defaults.GetValueOrDefault(one.Name) == one.Value);
            defaults = defaults.RemoveRange(same.Select(static one => one.Name));
        }

        var all = defaults.SetItems(own);
        yield return All.One(new KafkaSettings(kafka, acceptsWrites ? all : OfMirror(all)).Apply());
    }

    /// <summary>Changes what differs, and waits until the partitions' leaders apply it. Fails if the timestamp type is refused.</summary>
    public IEnumerable<RegionCall> Apply()
    {
        wanted = wanted.RemoveRange(WriteGuards.KafkaRpo.Names);
        var describe = Describe(topic);
        yield return describe;
        var present = SettingsIn(describe).Where(static setting => MirroredConfigs.IsMirrored(setting.Name)).ToList();
        _leftOut.AddRange(wanted.Keys.Where(name => !ForMirrors.ContainsKey(name) && !present.Exists(setting => setting.Name == name)));
        var changes = present.Where(setting => Own(setting) != wanted.GetValueOrDefault(setting.Name)).Select(static setting => setting.Name).ToList();
        if (changes.Count > 0)
        {
            var all = Alter(changes);
            yield return all;

            // One setting, such as that for tiered storage, must not keep the topic from getting the others.
            foreach (var name in IsRefused(all) ? changes : [])
            {
                var one = Alter([name]);
                yield return one;
                if (IsRefused(one))
                {
                    _leftOut.Add(name);
                }
            }
        }

        static ulong Kept(string? value) => long.TryParse(value, out var limit) && limit >= 0 ? (ulong)limit : ulong.MaxValue;
        ShorterRetention = present.Where(one => one.Name is "retention.ms" or "retention.bytes" && _leftOut.Contains(one.Name))
            .FirstOrDefault(one => Kept(one.Value) < Kept(wanted.GetValueOrDefault(one.Name)))?.Name;

        // Another process may have made the change a moment ago. A record that gets the broker's time cannot be corrected.
        if (wanted.GetValueOrDefault(TimestampType) is { } type)
        {
            yield return _leftOut.Contains(TimestampType) ? new Fail($"Apache Kafka does not accept {TimestampType}={type} for {topic.Name}")
                : new All(topic.Leaders.OfType<DnsEndPoint>().Distinct().Select(leader => AwaitBroker(leader, type)));
        }
    }

    /// <summary>The procedure that reads whether a topic has the <see cref="Mark"/>.</summary>
    internal static IEnumerable<RegionCall> ReadMark(KafkaTopic topic, Action<bool> result)
    {
        var describe = Describe(topic);
        yield return describe;
        result(OwnIn(describe).GetValueOrDefault(Mark) == MarkValue);
    }

    private static string? Own(DescribeConfigsResponse.DescribeConfigsResult.DescribeConfigsResourceResult setting) => setting.ConfigSource == OwnSetting ? setting.Value : null;

    private static List<DescribeConfigsResponse.DescribeConfigsResult.DescribeConfigsResourceResult> SettingsIn(DescribeCall describe)
    {
        var result = describe.Answer.Results[0];
        return result.ErrorCode == 0 ? result.Configs
            : throw new IOException($"Apache Kafka does not describe the settings of {result.ResourceName}: {(ErrorCode)result.ErrorCode}");
    }

    private static ImmutableSortedDictionary<string, string> OwnIn(DescribeCall describe) =>
        SettingsIn(describe).Where(static one => Own(one) is not null)
            .ToImmutableSortedDictionary(static one => one.Name, static one => one.Value!, StringComparer.Ordinal);

    private bool IsRefused(KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> alter) => (ErrorCode)alter.Answer.Responses[0].ErrorCode switch
    {
        ErrorCode.None => false,
        ErrorCode.InvalidConfig or ErrorCode.InvalidRequest or ErrorCode.PolicyViolation => true,
        var error => throw new IOException($"Apache Kafka does not change the settings of {topic.Name}: {error}"),
    };

    /// <summary>A broker that does not answer is not waited for, because its partitions get no records either.</summary>
    private IEnumerable<RegionCall> AwaitBroker(DnsEndPoint broker, string timestampType)
    {
        for (var looks = 0; looks < MaxLooks; looks++)
        {
            var describe = Describe(topic, broker) with { MayFail = true };
            yield return describe;
            if (describe.Failure is not null || describe.Answer.Results[0].Configs.Exists(setting => setting.Name == TimestampType && Own(setting) == timestampType))
            {
                yield break;
            }

            yield return new Pause(LookAgainAfter);
        }

        yield return new Fail($"{broker.Host}:{broker.Port} does not apply the settings of {topic.Name} yet");
    }

    private static DescribeCall Describe(KafkaTopic topic, DnsEndPoint? broker = null) =>
        new(broker, new() { Resources = [new() { ResourceType = TopicResource, ResourceName = topic.Name, ConfigurationKeys = null }] }, DescribeVersion);

    private KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse> Alter(List<string> names)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource { ResourceType = TopicResource, ResourceName = topic.Name };
        foreach (var name in names)
        {
            // 0 sets a value, and 1 deletes it.
            resource.Configs.Add(new() { Name = name, Value = wanted.GetValueOrDefault(name), ConfigOperation = (sbyte)(wanted.ContainsKey(name) ? 0 : 1) });
        }

        return new(null, new() { Resources = [resource] }, AlterVersion);
    }
}
