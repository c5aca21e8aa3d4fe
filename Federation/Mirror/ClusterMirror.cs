using System.Net;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.TenantMoves;
using Federation.Mirror.Destination;
using Federation.Mirror.Groups;
using Federation.Mirror.Source;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport.Clusters;

namespace Federation.Mirror;

/// <summary>What a <see cref="ClusterMirror"/> copies between.</summary>
/// <param name="Name">
/// Names this mirror in logs, and its progress in the committed offsets on the destination. It must be legal as a region's name, differ from those of all regions, clusters
/// and other such mirrors, and stay the same after a restart.
/// </param>
/// <param name="Region">The region of both clusters.</param>
public sealed record ClusterMirrorOptions(string Name, RegionId Region, ClusterAddress From, ClusterAddress To)
{
    /// <inheritdoc cref="MirrorOptions.Secret"/>
    public ReadOnlyMemory<byte> Secret { get; init; }

    public Clock Clock { get; init; } = Clock.System;

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <inheritdoc cref="MirrorOptions.Settings"/>
    public MirrorSettings Settings { get; init; } = new();
}

/// <summary>
/// Mirrors topics and their groups' committed offsets from one cluster of a region to another one, with identical offsets. The caller names the topics; they need not be in the
/// ledger. It is a link whose two sides run in this process, so it continues after any failure, also in another process. Its records do not count for rpo.max. Thread-safe.
/// </summary>
public sealed class ClusterMirror : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly RegionId _source;
    private readonly RegionId _destination;
    private readonly TopicList _all;
    private readonly TopicList _copied = new();
    private readonly LinkService _service;
    private readonly LinkServer _server;
    private readonly MirrorLoops _loops;
    private readonly OffsetsFollowers _offsets;

    private ClusterMirror(RegionId source, MirrorOptions receiving, TopicList topics, LinkService service, LinkServer server)
    {
        (_source, _destination, _all, _service, _server) = (source, receiving.Region, topics, service, server);
        (_loops, _offsets) = (new(receiving with { View = _copied, Adjust = _copied.Adjust }), new(receiving));
    }

    /// <summary>The bytes that were stored on the destination since the start.</summary>
    public long MirroredBytes => _loops.Mirrored().GetValueOrDefault(_source).Bytes;

    /// <summary>Starts without topics. It does not wait for the clusters.</summary>
    public static async Task<ClusterMirror> StartAsync(ClusterMirrorOptions options, CancellationToken cancel = default)
    {
        if (!RegionId.IsLegal(options.Name) || options.Name == options.Region.Name)
        {
            throw new ArgumentException($"'{options.Name}' cannot be the name of a mirror in {options.Region}", nameof(options));
        }

        var (topics, connections) = (new TopicList(), new OwnConnections());
        var sending = new MirrorOptions
        {
            Region = new(options.Name),
            Cluster = options.From,
            Secret = options.Secret,
            LinkBind = new(IPAddress.Loopback, 0),
            LinkOf = static _ => null,
            View = topics,
            GroupsOf = () => topics.Tenant,
            SecureListener = connections.Admit,
            SecureConnections = connections.Connect,
            Clock = options.Clock,
            Logger = options.Logger,
            Settings = options.Settings with { NotesCopies = false, ChecksSchemas = false, Compresses = false },
        };
        var service = new LinkService(sending, others: null);
        var server = await LinkServer.StartAsync(sending, service, processes: null, cancel).ConfigureAwait(false);
        var address = new Uri($"http://{server.EndPoint}");
        var receiving = sending with { Region = options.Region, Cluster = options.To, LinkOf = _ => address };
        return new(sending.Region, receiving, topics, service, server);
    }

    /// <summary>Mirrors these topics from now on, and no others. What the destination has of other topics stays there.</summary>
    /// <param name="topics">
    /// Their mirrors are ignored. The destination stores a topic's home and fencing epoch as the source of its mirror, so the real home's link can continue it later. The mirror
    /// finds further partitions by itself. Their settings count where the source's topic has none of its own.
    /// </param>
    public void SetTopics(IReadOnlyCollection<FederatedTopic> topics) => Set(topics, call: null);

    /// <summary>Like the other overload, with only the groups that the call asks for.</summary>
    internal void SetTopics(TenantCall.CopyTopics call) => Set(call.Topics, call);

    /// <summary>The progress of each partition, by topic and index. Right after <see cref="SetTopics"/>, a new topic may still be missing.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Status() => _loops.Status();

    /// <summary>Returns when the destination has the topic, and all its partitions follow. Throws <see cref="MirrorFailedException"/> when that needs a person.</summary>
    public Task WaitUntilMirroredAsync(string topic, CancellationToken cancel) => _loops.WaitUntilMirroredAsync(topic, needsActive: false, cancel);

    /// <summary>Stops. An append that is on its way may still take effect: raise the fencing epoch on the destination to rule that out.</summary>
    public async ValueTask DisposeAsync()
    {
        await _loops.DisposeAsync().ConfigureAwait(false);
        await _offsets.DisposeAsync().ConfigureAwait(false);
        await _server.DisposeAsync().ConfigureAwait(false);
    }

    private void Set(IReadOnlyCollection<FederatedTopic> topics, TenantCall.CopyTopics? call)
    {
        var isForReaders = call is { Tenant: null };
        lock (_gate)
        {
            (_all.Tenant, _copied.AddsSettings) = (call?.Tenant, !isForReaders);
            _all.Set([.. topics, .. call?.Attached ?? []], _source, _destination);
            _copied.Set(topics, _source, _destination);
            _service.OnImageChanged();
            _loops.OnImageChanged();
            if (!isForReaders)
            {
                _offsets.OnImageChanged();
            }
        }
    }

    private sealed record Listed(FederationImage Image, Dictionary<string, FederatedTopic> Topics);

    /// <summary>The topics, as an image of a federation with the two clusters as its regions.</summary>
    private sealed class TopicList : IFederationView
    {
        // Without accounts, no group needs a grant for its offsets to be copied.
        private volatile Listed _state =
            new(FederationImage.Empty with { Tenants = new() { Tenants = FederationImage.Empty.Tenants.Tenants.Clear() } }, []);

        // The owner tells the readers itself.
        public event Action? Changed
        {
            add { }
            remove { }
        }

        /// <inheritdoc cref="MirrorOptions.GroupsOf"/>
        public TenantId? Tenant { get; set; }

        /// <summary>Whether the topics' settings count where the source has none of its own.</summary>
        public bool AddsSettings { get; set; }

        public FederationImage Image => _state.Image;

        public void Set(IReadOnlyCollection<FederatedTopic> topics, RegionId source, RegionId destination)
        {
            var (before, wanted) = (_state, topics.ToDictionary(static topic => topic.ClusterName, StringComparer.Ordinal));
            var image = before.Topics.Keys.Except(wanted.Keys).Aggregate(before.Image, static (image, name) => image.WithoutTopic(name));
            foreach (var topic in topics.Where(topic => topic != before.Topics.GetValueOrDefault(topic.ClusterName)))
            {
                ArgumentOutOfRangeException.ThrowIfLessThan(topic.Partitions, 1, nameof(topics));
                image = image.WithTopic(topic with { Home = source, Mirrors = [destination] });
            }

            _state = new(image, wanted);
        }

        public MirrorEffect.OpenCopy Adjust(MirrorEffect.OpenCopy open) => _state.Topics.GetValueOrDefault(open.Topic) is { } topic
            ? open with { Source = topic.Home, Configs = AddsSettings ? topic.Configs.SetItems(open.Configs) : open.Configs }
            : open;
    }
}
