using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Protocol.Wire;

namespace Broker.Core.Metadata;

/// <summary>A topic as the metadata log says. Immutable; a change is a new image under the same id.</summary>
/// <param name="Id">Never zero; a topic made again under the same name has another one.</param>
/// <param name="Partitions">At least one. Partitions are added, never removed.</param>
/// <param name="Configs">The topic's own settings, by name; what is missing has the broker's default.</param>
/// <param name="FirstLeaderEpoch">
/// The value of <see cref="ClusterImage.BrokerEpoch"/> when the topic was created; the topic's leader epochs are counted from it.
/// </param>
/// <param name="Mirror">Set when the topic is the read-only copy of another region's.</param>
[method: JsonConstructor]
public sealed record TopicImage(
    Guid Id,
    string Name,
    ImmutableArray<PartitionImage> Partitions,
    ImmutableSortedDictionary<string, string> Configs,
    int FirstLeaderEpoch = 0,
    MirrorOrigin? Mirror = null)
{
    // Settings of the topic that Kafka does not have. Clients cannot see or change them. Only AlterHome changes them.
    internal const string LeaseConfig = "federation.lease";
    internal const string FailoverConfig = "federation.failover";
    internal const string AbortsConfig = "federation.failover.aborts";

    // Hidden too. A mirror loses it when it gets its home's settings.
    internal const string ChangedConfig = "federation.settings.changed.ms";

    /// <summary>A topic whose partitions are all on one broker.</summary>
    public TopicImage(
        Guid id,
        string name,
        int partitionCount,
        ImmutableSortedDictionary<string, string> configs,
        int firstLeaderEpoch = 0,
        MirrorOrigin? mirror = null,
        int nodeId = 1)
        : this(id, name, OnOneBroker(nodeId, partitionCount), configs, firstLeaderEpoch, mirror)
    {
    }

    /// <summary>The fencing epoch under which this cluster became the topic's home; 0 for a mirror, and for a topic whose home has never moved.</summary>
    public long HomeEpoch { get; init; }

    /// <summary>The fencing epoch of the topic's home, wherever that is.</summary>
    public long FencingEpoch => Mirror?.FencingEpoch ?? HomeEpoch;

    /// <summary>
    /// The states that the topic has left within the current fencing epoch, oldest first: the region of which it was a mirror, or null if this cluster was its
    /// home. AlterHome refuses to return to them.
    /// </summary>
    internal ImmutableArray<string?> EarlierHomes { get; init; } = [];

    /// <summary>
    /// Whether this cluster was the home, and has stopped accepting writes for a planned move that has not ended. No other region has written to the topic since. After a
    /// failover, the fencing epoch is a higher one.
    /// </summary>
    [JsonIgnore]
    public bool IsHandingOver => Mirror is not null && EarlierHomes.Contains(null);

    /// <summary>Whether another region may accept writes to the topic. That region ends the transactions that are open in it.</summary>
    [JsonIgnore]
    public bool HasAnotherHome => Mirror is not null && !IsHandingOver;

    /// <summary>
    /// Each broker accepts and acknowledges writes only while it has a lease for the topic. A home that becomes a mirror keeps this: it may still have to
    /// acknowledge earlier writes.
    /// </summary>
    public bool NeedsLease => Configs.ContainsKey(LeaseConfig);

    /// <summary>
    /// When this cluster last became the home: the fencing epoch of the last home that took over from a lost one, so that records may be missing; 0 if there was none.
    /// </summary>
    public long LastFailover =>
        long.TryParse(Configs.GetValueOrDefault(FailoverConfig), NumberStyles.None, CultureInfo.InvariantCulture, out var epoch) ? epoch : 0;

    /// <summary>
    /// Whether the transactions that were open at <see cref="LastFailover"/> are aborted. If a version without transactions carried it out, they are committed: its mirrors
    /// got only records of committed transactions, and showed them before their markers had arrived.
    /// </summary>
    [JsonIgnore]
    public bool AbortsAfterFailover => Configs.ContainsKey(AbortsConfig);

    /// <summary>
    /// Adds the topic's present settings that only the cluster changes to new settings, which come from clients or from the home's region.
    /// The home's defaults stay unless the new settings have some.
    /// </summary>
    internal ImmutableSortedDictionary<string, string> WithOwn(ImmutableSortedDictionary<string, string> configs) =>
        configs.SetItems(Configs.Where(config =>
            config.Key is LeaseConfig or FailoverConfig or AbortsConfig or Tiering.RemoteGenerations.Config
            || (HomeDefaults.IsDefault(config.Key) && !configs.Keys.Any(HomeDefaults.IsDefault))));

    /// <summary>When a client last changed the settings; 0 if none has. It rises with each change, also if the clock goes back.</summary>
    internal long SettingsChangedMs =>
        long.TryParse(Configs.GetValueOrDefault(ChangedConfig), NumberStyles.None, CultureInfo.InvariantCulture, out var ms) ? ms : 0;

    /// <summary>Adds the time of the change to a client's new settings, if they differ from the present ones.</summary>
    internal ImmutableSortedDictionary<string, string> WithChangeTime(ImmutableSortedDictionary<string, string> configs, long wallMs) =>
        configs.Remove(ChangedConfig).SequenceEqual(Configs.Remove(ChangedConfig)) ? Configs
            : configs.SetItem(ChangedConfig, Math.Max(SettingsChangedMs + 1, wallMs).ToString(CultureInfo.InvariantCulture));

    public int PartitionCount => Partitions.Length;

    /// <summary>Clients may read, but not write: the topics that the broker keeps for itself.</summary>
    public bool IsInternal => TopicNames.IsInternal(Name);

    /// <summary>The partition, or null when there is none of that index.</summary>
    public PartitionImage? Find(int index) => (uint)index < (uint)Partitions.Length ? Partitions[index] : null;

    /// <summary>New partitions on one broker, which share one state object.</summary>
    internal static ImmutableArray<PartitionImage> OnOneBroker(int nodeId, int count)
    {
        var partitions = new PartitionImage[count];
        Array.Fill(partitions, PartitionImage.On(nodeId));
        return System.Runtime.InteropServices.ImmutableCollectionsMarshal.AsImmutableArray(partitions);
    }
}

/// <summary>Where a mirrored topic comes from.</summary>
/// <param name="Region">The region that is home to the topic.</param>
/// <param name="FencingEpoch">Appends with a lower one are refused. It only rises.</param>
public sealed record MirrorOrigin(string Region, long FencingEpoch);
