using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.ClusterCalls;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>What a move would do. It is sent to other regions as JSON.</summary>
/// <param name="Records">The offsets between the starts and the ends of all logs.</param>
/// <param name="Refusal">Why the tenant cannot move; null if it can.</param>
/// <param name="Notes">What the operator should know before.</param>
public sealed record MoveOutlook(
    ClusterKind SourceKind, ClusterKind TargetKind, int Topics, long Records, string? Refusal, IReadOnlyList<string> Notes)
{
    /// <inheritdoc cref="TenantMoveOptions.NewTopics"/>
    public TopicCreation? NewTopics { get; init; }
}

/// <summary>The procedure that asks both clusters whether a tenant can move. It changes nothing, and fails if one does not answer. Create one for each question. Pure.</summary>
public sealed class MovePlan(RegionMachine machine, TenantId tenant, string to)
{
    /// <summary>See <see cref="TimeSearch"/>.</summary>
    internal const string TimeWarning = "Where copied records have gaps from transactions or compaction, Kafka itself answers a search "
        + "for a time before the copy with too early an offset. Only gateways correct that";

    private const int MaxNamed = 3;

    private readonly List<string> _notes = [];
    private string? _refusal;
    private TopicCreation? _newTopics;

    /// <summary>Valid once the procedure has ended.</summary>
    public MoveOutlook Outlook { get; private set; } = null!;

    /// <summary>They decide what becomes of an old copy on the target.</summary>
    internal TenantMoveOptions Options { get; init; } = new() { Replaces = true };

    private OldCopy? Continued =>
        machine.Image.OldCopyOn(machine.Image.FindCluster(to)!, tenant.Name) is { } old && old.IsContinuedBy(Options) ? old : null;

    private RegionId Region => machine.Image.FindCluster(to)?.Region ?? throw new IOException($"cluster {to} is not known here");

    private string From { get => field ??= machine.Image.PlacementOf(Region, tenant.Name); }

    public IEnumerable<RegionCall> Run()
    {
        var (fromKind, toKind) = (new ReadKind { Cluster = From }, new ReadKind { Cluster = to });
        yield return All.Calls([fromKind, toKind]);
        yield return LeftBehind.Find(machine.Image, tenant, From, fromKind.Result, why => _refusal = why);
        if (_refusal is not null)
        {
            Outlook = new(fromKind.Result, toKind.Result, Topics: 0, Records: 0, _refusal, _notes);
            yield break;
        }

        var (source, target) = (new ClusterTopics(tenant, From, fromKind.Result), new ClusterTopics(tenant, to, toKind.Result));
        var transactions = new ReadTransactions(tenant) { Cluster = From };
        yield return All.Calls([source.Read(withSettings: true), target.Read(), transactions, new ReadGroups(tenant) { Cluster = From }, new ReadGroups(tenant) { Cluster = to }]);
        source.RequireLeaders();
        target.LeaveOutSharedCopies(machine.Image);
        _refusal = MoveConflicts.WhyNotMovable(machine.Image, Region, tenant, toKind.Result) ?? WhyNotCopied(source, target)
            ?? WhyDuplicates(toKind.Result);
        if (_refusal is null)
        {
            var isToKafka = toKind.Result == ClusterKind.ApacheKafka;
            yield return new All(
            [
                CheckTopics(source, target), CheckDisks(), CheckGroups(), CheckCreation(),
                fromKind.Result == ClusterKind.ApacheKafka ? CheckFormats(source) : [],
                isToKafka ? CheckGaps(source, transactions.Result.Count > 0) : [],
                isToKafka || fromKind.Result == ClusterKind.ApacheKafka ? CheckOffsets(source, isToKafka) : [],
            ]);
        }

        Explain(fromKind.Result, toKind.Result, transactions.Result.Count);
        var records = source.Topics.Values.SelectMany(static topic => topic.Logs).Sum(static log => log.End - log.Start);
        Outlook = new(fromKind.Result, toKind.Result, source.Topics.Count, records, _refusal, _notes) { NewTopics = _newTopics };
    }

    /// <summary>The call whose result has the settings and replicas that a new topic of the tenant gets.</summary>
    internal static TryTopics TryDefaults(TenantId tenant, string cluster) =>
        new([new(QualifiedName.Of(tenant, "__federation_move"), 1, ImmutableDictionary<string, string>.Empty)]) { Cluster = cluster };

    /// <summary>The source's defaults that topics get as their own settings, because the target has other ones.</summary>
    internal static ImmutableSortedDictionary<string, string> DefaultsToKeep(SampledTopic topic, TopicTrial target) =>
        topic.Defaults.Except(target.Settings).ToImmutableSortedDictionary(StringComparer.Ordinal);

    internal static string Named(IEnumerable<string> names) => names.Take(MaxNamed + 1).ToList() is var some && some.Count > MaxNamed
        ? $"{string.Join(", ", some.Take(MaxNamed))}, …" : string.Join(", ", some);

    /// <summary>Some topics or groups, as a cluster's own brokers name them.</summary>
    internal static string NamedOn(FederationImage image, string cluster, IEnumerable<string> names) => Named(names.Select(name => ImportRules.NameOn(image, cluster, name)));

    /// <summary>The settings to try on the target: each value of those that decide which records are deleted, and one value of each other one.</summary>
    internal static List<KeyValuePair<string, string>> SettingsToTry(IEnumerable<SampledTopic> topics) =>
    [
        .. topics.SelectMany(static topic => topic.Settings.Concat(topic.Defaults.Where(static setting => KeepsRecords(setting.Key))))
            .Where(static setting => !RpoRules.IsSetting(setting.Key))
            .DistinctBy(static setting => (setting.Key, KeepsRecords(setting.Key) ? setting.Value : null)),
    ];

    /// <summary>The settings of the topic that tries one. A target that compacts by default would refuse tiered storage alone.</summary>
    internal static Dictionary<string, string> TrialOf(KeyValuePair<string, string> setting) =>
        new(setting.Key == TieredTopics.Setting ? [setting, new("cleanup.policy", "delete")] : [setting]);

    /// <summary>Without such a setting, the target's default would delete records after the move. Null if the target accepts them all.</summary>
    internal static string? WhyNotKept(string cluster, IEnumerable<KeyValuePair<string, string>> settings, IEnumerable<TopicTrial> trials) => settings.Zip(trials)
        .Where(static tried => KeepsRecords(tried.First.Key) && tried.Second.Error is ErrorCode.InvalidConfig or ErrorCode.PolicyViolation)
        .Select(tried => $"{cluster} does not accept {tried.First.Key}={tried.First.Value}, and might delete records that are kept now. "
            + $"Give the topics a value that it accepts: {tried.Second.Message ?? $"{tried.Second.Error}"}").FirstOrDefault();

    private static bool KeepsRecords(string setting) =>
        HomeDefaults.Standard.ContainsKey(setting) && !KafkaSettings.IsReplacedInMirrors(setting);

    private string? WhyNotCopied(ClusterTopics source, ClusterTopics target)
    {
        var (old, topics) = (machine.Image.OldCopyOn(machine.Image.FindCluster(to)!, tenant.Name), source.Topics.Values);
        var others = target.Topics.Values.Where(topic => old?.Topics.GetValueOrDefault(topic.Name)?.SourceId != topic.Id).Select(static topic => topic.Name).ToList();
        return others.Count > 0 ? $"{to} has topics of tenant {tenant} that no move has left there: {NamedOn(machine.Image, to, others)}. "
                + "A move never replaces them: save their records, and delete them on that cluster"
            : old is { AcceptsLoss: false } && Continued is null
                && OldCopies.WhyWritten(machine.Image, tenant, old, target) is { } written ? written
            : topics.Count > TenantMoveLimits.MaxTopics ? $"a tenant that moves has at most {TenantMoveLimits.MaxTopics} topics"
            : topics.FirstOrDefault(static topic => topic.Name.Length > Limits.MaxTopicNameChars) is { } named
                ? $"with the tenant's prefix, the name of {named.Name} is longer than {Limits.MaxTopicNameChars} characters"
            : null;
    }

    /// <summary>A move to Kafka must not begin, and delete an old copy, if it cannot end. A move from there warns of that.</summary>
    private IEnumerable<RegionCall> CheckOffsets(ClusterTopics source, bool isToKafka)
    {
        var (deadline, old) = (machine.Now + OffsetLimits.Timeout, Continued);
        var (limits, target) = (new OffsetLimits(machine, IsInTime), new ClusterTopics(tenant, to, ClusterKind.ApacheKafka));
        bool IsInTime() => machine.Now < deadline;

        yield return All.Calls(old is null ? [] : [target.Read(withSettings: true)]);
        target.RequireLeaders();
        var searches = limits.Check(source.Topics.Values, target.Topics.GetValueOrDefault) with { Cluster = From, MayFail = true };
        yield return searches;
        var why = limits.WhyExceeded;
        var hasOldCopy = machine.Image.OldCopyOn(machine.Image.FindCluster(to)!, tenant.Name)?.IsContinuedBy(new()) == true;
        var advice = hasOldCopy && old is null ? ". Or move without --replace, which continues the old topics" : "";
        _refusal ??= isToKafka && why is not null ? why + advice : null;
        Note(why is not null && !isToKafka, $"the tenant can move back to Apache Kafka only by continuing its old copy, because of {why}");
        Note(why is null && searches.Failure is not null,
            $"it is not checked that Apache Kafka can take all compacted topics: {searches.Failure?.Message}");
        Note(isToKafka, $"records are copied to {to}. {TimeWarning}");
        target.LeaveOutSharedCopies(machine.Image);
        yield return All.One(old is null ? [] : CheckOldCopy(old, source, target, IsInTime));
    }

    private IEnumerable<RegionCall> CheckOldCopy(OldCopy old, ClusterTopics source, ClusterTopics target, Func<bool> isInTime)
    {
        var (review, copies) = (new OldTopicReview(machine, tenant, From, old, isInTime), target.Topics.Values.Where(old.Has).ToList());
        var (comparison, groups) = (review.Run(source, copies) with { MayFail = true }, new ReadGroups(tenant) { Cluster = to });
        yield return All.Calls([comparison, groups]);
        _refusal ??= review.WhyRefused(Options.ReplacesOutdated) ?? OldTopicReview.WhyGroupsInUse(machine, old, target, groups.Result);
        _notes.Add($"{copies.Count - review.Outdated.Count} old topic(s) on {to} are continued, so only their later records are copied");
        Note(review.Outdated.Count > 0, $"{review.Outdated.Count} old topic(s) on {to} are deleted: {review.DescribeOutdated()}");
        Note(comparison.Failure is not null, $"the move compares the old topics before it changes them: {comparison.Failure?.Message}");
    }

    private IEnumerable<RegionCall> CheckTopics(ClusterTopics source, ClusterTopics target)
    {
        var (defaults, topics) = (TryDefaults(tenant, to), source.Topics.Values);
        var plain = new TryTopics([.. topics.Select(static topic => new TriedTopic(topic.Name, topic.Logs.Length, topic.Settings.Clear()))]) { Cluster = to };

        // Settings are tried under other names, because an old copy has the topics' own.
        var settings = SettingsToTry(topics);
        var tried = settings.Select((setting, i) => new TriedTopic($"{defaults.Topics[0].Name}-{i}", 1, TrialOf(setting)));
        var single = new TryTopics([.. tried]) { Cluster = to };
        yield return All.Calls([defaults, plain, single]);
        if (plain.Result.Concat(defaults.Result).FirstOrDefault(static trial => trial.Error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists)) is { } refused)
        {
            _refusal ??= $"{to} does not create {(refused == defaults.Result[0] ? "topics" : refused.Name)}: {refused.Error} {refused.Message}".TrimEnd();
            yield break;
        }

        var (had, gets) = (topics.Select(static topic => topic.Replicas).DefaultIfEmpty().Max(), defaults.Result[0].Replicas);
        if (gets > 0 && gets < Math.Min(Math.Min(had, target.Brokers), 3))
        {
            _refusal ??= $"{to} gives topics {gets} replica(s), and they have up to {had} on {From}. Raise default.replication.factor on {to}";
        }

        _refusal ??= WhyNotKept(to, settings, single.Result);
        var leftOut = settings.Where((_, i) => single.Result[i].Error != ErrorCode.None).Select(static setting => setting.Key).Distinct().ToList();
        Note(gets > 0 && gets < had, $"topics get {gets} replica(s) on {to}, and have up to {had} on {From}");
        Note(leftOut.Remove(TieredTopics.Setting), $"{to} has no tiered storage, so its disks also need room for the records in the store. "
            + "The topics are tiered again when the tenant moves to a cluster with a store");
        Note(leftOut.Count > 0, $"{to} may not accept these settings of topics, which are then left out: {string.Join(", ", leftOut)}");
        var kept = topics.SelectMany(topic => DefaultsToKeep(topic, defaults.Result[0])).Select(static one => $"{one.Key}={one.Value}")
            .Distinct().ToList();
        Note(kept.Count > 0, $"{to} has other defaults, so topics get these as their own settings: {string.Join(", ", kept)}. "
            + "Each topic keeps the values that apply to it now");
    }

    private IEnumerable<RegionCall> CheckFormats(ClusterTopics source)
    {
        var search = new OldFormatSearch(machine);
        yield return All.One(search.Run(source.Topics.Keys)) with { Cluster = From };
        Note(search.Unread.Count > 0, $"not searched for {OldFormatSearch.Problem}: {NamedOn(machine.Image, From, search.Unread)}");
        _refusal ??= search.Found.Count == 0 ? null
            : $"{OldFormatSearch.Problem} cannot be copied: {NamedOn(machine.Image, From, search.Found)}. {OldFormatSearch.Remedy}";
    }

    private IEnumerable<RegionCall> CheckCreation()
    {
        var (had, gets) = (TryDefaults(tenant, From), TryDefaults(tenant, to));
        yield return All.Calls([had, gets]);
        _newTopics = TopicCreation.Of(machine.Image, Region, tenant.Name)?.WithDefaults(had.Result[0], gets.Result[0]);
        if (_newTopics is null)
        {
            TopicCreation? source = null, target = null;
            yield return All.Calls([TopicCreation.Read(From, found => source = found), TopicCreation.Read(to, found => target = found)]);
            Note(source is null, $"{From} does not show auto.create.topics.enable and num.partitions, so those of {to} will apply");
            source = source?.WithDefaults(had.Result[0], gets.Result[0]);
            var isSame = source?.Settings is null && (source?.IsAutomatic, source?.Partitions) == (target?.IsAutomatic, target?.Partitions);
            _newTopics = isSame ? null : source;
        }
    }

    private IEnumerable<RegionCall> CheckDisks()
    {
        var (source, target) = (new ReadDisks(tenant) { Cluster = From, MayFail = true }, new ReadDisks(tenant) { Cluster = to, MayFail = true });
        var defaults = TryDefaults(tenant, to);
        yield return All.Calls([source, target, defaults]);
        if (source.Failure is not null || target is not { Failure: null, Result.FreeBytes: { } free })
        {
            _notes.Add($"it is not checked that {to} has room: {(source.Failure ?? target.Failure)?.Message ?? "its brokers do not say how much is free"}");
        }
        else if ((source.Result.TenantBytes - target.Result.TenantBytes) * Math.Max(1, defaults.Result[0].Replicas) is var needed && needed > free)
        {
            _refusal ??= $"{to} has no room: the tenant needs {needed / 1_000_000} MB there, and {free / 1_000_000} MB are free";
        }
    }

    private IEnumerable<RegionCall> CheckGroups()
    {
        var read = new ReadGroupSettings(tenant) { Cluster = From };
        yield return read;
        foreach (var (group, settings) in read.Result.DistinctBy(static group => string.Join(' ', group.Value)))
        {
            // The target does not have the dead-letter topic yet. An empty name shows whether it knows the setting.
            var tried = settings.Select(static one => (one.Key, (string?)(one.Key == DeadLetter.TopicSetting ? "" : one.Value)));
            var alter = GroupSettings.Alter(group, tried, validateOnly: true, why => _refusal ??= GroupCopies.WhyNotCopied(to, group, why));
            yield return All.One(alter) with { Cluster = to };
        }
    }

    private IEnumerable<RegionCall> CheckGaps(ClusterTopics source, bool hasTransactions)
    {
        string? refusal = null;
        yield return All.One(GapSupport.Ask(why => refusal = why)) with { Cluster = to };
        if (refusal is not null && (hasTransactions || source.Topics.Values.Any(static topic => topic.IsCompacted || Array.Exists(topic.Logs, static log => log.Start > 0))))
        {
            _refusal ??= $"{to}: {refusal}";
        }
    }

    /// <summary>Operators accept the duplicates of an automatic failover to Apache Kafka for each topic.</summary>
    private string? WhyDuplicates(ClusterKind target) => machine.Image.TopicsOf(tenant)
        .Where(topic => target == ClusterKind.ApacheKafka && topic.Failover == FailoverMode.Auto && topic.IsIn(Region))
        .Where(static topic => !topic.Mirrors.Add(topic.Home).Any(topic.IsOnKafka))
        .Select(static topic => $"topic {topic.Name} would fail over to Apache Kafka by itself, which may store batches twice. Set "
            + "--failover manual with `fed topic alter`, and after the move --failover auto --accept-duplicates")
        .FirstOrDefault();

    private void Explain(ClusterKind source, ClusterKind target, int ids)
    {
        var abilities = ClusterAbilities.Of(target);
        _notes.AddRange(abilities.WhyNot(Guarantee.EqualBytes) is { } rebuilt ? [rebuilt] : []);
        Note(target == ClusterKind.ApacheKafka,
            "on Apache Kafka, consumers no longer notice by leader epochs that a log was truncated");
        Note(target == ClusterKind.ApacheKafka,
            $"consumers with group.protocol=consumer, and share groups, stop unless {to} has their protocol enabled. This is not checked");
        Note(source == ClusterKind.ApacheKafka, $"Apache Kafka cannot refuse clients that bypass the gateways. If they write to {From} after the switch, `fed status` reports it");
        Note(ids > 0, "a transactional producer may have to abort its first transaction after the switch, and then continues");
        var shared = machine.Image.TopicsReadBy(tenant.Name, Region).Where(topic => machine.Image.IdOn(topic, Region, to) is null).ToList();
        Note(shared.Count > 0, $"{to} also needs room for copies of shared topics: {Named(shared.Select(static one => one.ClusterName))}");
        var logs = machine.Image.BundlesOf(tenant.Name).Select(machine.Image.LogOf).Where(log => log.IsIn(Region)).ToList();
        Note(logs.Exists(log => log.Home == Region), "the producers of a bundle may be fenced, as when it moves between regions");
        _notes.AddRange(logs.Count > 0 && abilities.WhyNot(Guarantee.ConsistentCut) is { } noCut ? [noCut] : []);
        Note(ids > TenantMoveLimits.MaxIds, $"only the producers of the {TenantMoveLimits.MaxIds} most recently used transactional ids continue; the others have to be created again");
        Note(machine.Image.FindCluster(From)?.Owner is not null, $"if another schema registry has its topic _schemas on {From}, that topic stays there");
    }

    private void Note(bool applies, string text)
    {
        if (applies)
        {
            _notes.Add(text);
        }
    }
}
