using System.Collections.Concurrent;
using System.Globalization;
using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Broker.Stores;
using Hosting;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Groups;

namespace Tests.Unit.Tiering;

/// <summary>A whole broker with the tiered topic t, and a folder as its store. Each batch has one record, and two batches fill a segment.</summary>
internal sealed class TieredNode : IObjectStore, IAsyncDisposable
{
    public const int RecordBytes = 400_000;
    public const int CacheBytes = 8 * 1024 * 1024;

    private readonly string _folder = Directory.CreateTempSubdirectory("tiered-").FullName;
    private readonly FolderStore _store;
    private readonly long _firstMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - 60_000;

    private TieredNode() => _store = new(_folder, Clock.System);

    public GroupNode Broker { get; private set; } = null!;

    public Guid TopicId { get; private set; }

    public bool HoldsWrites { get; set; }

    /// <summary>Whether all calls of the store fail.</summary>
    public bool IsDown { get; set; }

    /// <summary>Reads of records wait for it.</summary>
    public Task ReadGate { get; set; } = Task.CompletedTask;

    /// <summary>Runs whenever the broker reads the wall clock, in the thread that does it.</summary>
    public Action? OnClockRead { get; set; }

    /// <summary>The keys that were read.</summary>
    public ConcurrentQueue<string> Reads { get; } = new();

    public IReadOnlyList<Partition> Partitions => Broker.Node.Partitions.FindTopic("t")!.Partitions;

    public Partition Partition => Partitions[0];

    /// <summary>The keys of all topics' objects.</summary>
    public IReadOnlyList<string> Keys => _store.ListAsync(RemoteKeys.Topics, CancellationToken.None).GetAwaiter().GetResult();

    /// <summary>Starts with local.retention.bytes=0, unless the settings say otherwise.</summary>
    public static Task<TieredNode> StartAsync(int partitions = 1, params (string Name, string Value)[] configs) =>
        StartWithPagesAsync(ManifestPage.DefaultSegments, partitions, configs);

    public static async Task<TieredNode> StartWithPagesAsync(int pageSegments, int partitions, params (string Name, string Value)[] configs)
    {
        var node = new TieredNode();
        node.Broker = await GroupNode.StartAsync(configure: options => options with
        {
            Tiering = new(node) { CacheBytes = CacheBytes, PageSegments = pageSegments },
            HoldsWrites = _ => node.HoldsWrites,
            Clock = new(new WatchedTime(node)),
            Properties = new Dictionary<string, string> { ["remote.log.manager.task.interval.ms"] = "50" },
        });
        var all = new Dictionary<string, string?> { ["remote.storage.enable"] = "true", ["segment.bytes"] = "1048576", ["local.retention.bytes"] = "0" };
        Array.ForEach(configs, config => all[config.Name] = config.Value);
        var created = (ClusterReply.Topics)await node.Broker.ExecuteAsync(new ClusterCommand.CreateTopics([new("t", partitions, 1, [], [.. all])], false, 1));
        Assert.True(created.Results[0].Error == ErrorCode.None, created.Results[0].Message);
        node.TopicId = created.Results[0].Id;
        return node;
    }

    public long TimeOf(long offset) => _firstMs + (10 * offset);

    /// <summary>Appends records whose bytes are their offsets.</summary>
    public async Task ProduceAsync(int records, int partition = 0)
    {
        await Wait.UntilAsync(() => Partitions[partition].IsWritable);
        for (var i = 0; i < records; i++)
        {
            var (batch, offset) = (new RecordBatchBuilder(), Partitions[partition].LogEndOffset);
            batch.Append(TimeOf(offset), (byte[]?)null, Enumerable.Repeat((byte)offset, RecordBytes).ToArray());
            Assert.Equal(ErrorCode.None, Partitions[partition].Append(batch.Build(), 9).Error);
        }
    }

    public Task UntilAllIsRemoteAsync() => Wait.UntilAsync(() => Partitions.All(static partition => partition.LocalStartOffset == partition.LogEndOffset), "local segments stay");

    /// <summary>Fetches some partitions at one offset; by default the first.</summary>
    public async Task<List<FetchResponse.FetchableTopicResponse.PartitionData>> FetchAsync(long offset, int maxWaitMs, int maxBytes = 50_000_000, List<int>? partitions = null) =>
        (await Broker.Call<FetchRequest, FetchResponse>(12, new()
        {
            MaxWaitMs = maxWaitMs,
            MinBytes = 1,
            MaxBytes = maxBytes,
            Topics = [new() { Topic = "t", Partitions = (partitions ?? [0]).ConvertAll(index => new FetchRequest.FetchTopic.FetchPartition { Partition = index, FetchOffset = offset, PartitionMaxBytes = 1_000_000 }) }],
        })).Responses[0].Partitions;

    /// <summary>Reads the first partition from its start to its end, checks each record, and returns the offsets.</summary>
    public async Task<List<long>> ConsumeAsync()
    {
        var (offsets, next) = (new List<long>(), Partition.LogStartOffset);
        await Wait.UntilAsync(async () =>
        {
            Take((await FetchAsync(next, maxWaitMs: 200))[0].Records.Memory.Span);
            return next == Partition.LogEndOffset;
        });
        return offsets;

        void Take(ReadOnlySpan<byte> bytes)
        {
            for (var batches = new RecordBatchReader(bytes); batches.MoveNext(); next = batches.Header.NextOffset)
            {
                Assert.True(RecordBatch.HasValidCrc(batches.Current));
                Assert.Equal((byte)batches.Header.BaseOffset, batches.Current[RecordBytes / 2]);
                offsets.Add(batches.Header.BaseOffset);
            }
        }
    }

    public async Task<long> ListOffsetAsync(long timestamp)
    {
        var request = new ListOffsetsRequest { Topics = [new() { Name = "t", Partitions = [new() { Timestamp = timestamp }] }] };
        var answer = (await Broker.Call<ListOffsetsRequest, ListOffsetsResponse>(11, request)).Topics[0].Partitions[0];
        Assert.Equal(0, answer.ErrorCode);
        return answer.Offset;
    }

    public async Task AlterAsync(ConfigResourceType type, string resource, params (string Name, string Value)[] configs)
    {
        ConfigChanges changes = new((sbyte)type, resource, [.. configs.Select(static config => new ConfigChange(config.Name, 0, config.Value))]);
        var result = ((ClusterReply.Configs)await Broker.ExecuteAsync(new ClusterCommand.AlterConfigs([changes], false))).Results[0];
        Assert.True(result.Error == ErrorCode.None, result.Message);
    }

    public double Metric(string name)
    {
        using var text = new StringWriter();
        Broker.Node.WriteMetrics(text);
        return double.Parse(text.ToString().Split('\n').Single(line => line.StartsWith(name + " ", StringComparison.Ordinal))[name.Length..], CultureInfo.InvariantCulture);
    }

    public Task<StoredObject?> GetAsync(string key, CancellationToken cancel)
    {
        Reads.Enqueue(key);
        return Up().GetAsync(key, cancel);
    }

    public async Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel)
    {
        Reads.Enqueue(key);
        await ReadGate.WaitAsync(cancel);
        return await Up().ReadAsync(key, position, destination, cancel);
    }

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) => Up().PutAsync(key, content, cancel);

    public Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel) => Up().ReplaceAsync(key, content, version, cancel);

    public Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel) => Up().ListAsync(prefix, cancel);

    public Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel) => Up().ListFoldersAsync(prefix, cancel);

    public Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel) => Up().DeleteAsync(keys, cancel);

    public void Dispose() => _store.Dispose();

    public async ValueTask DisposeAsync()
    {
        await Broker.DisposeAsync();
        Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private FolderStore Up() => IsDown ? throw new IOException("the store is down") : _store;

    private sealed class WatchedTime(TieredNode node) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow()
        {
            node.OnClockRead?.Invoke();
            return base.GetUtcNow();
        }
    }
}
