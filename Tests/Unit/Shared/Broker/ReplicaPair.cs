using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Tests.Unit.Storage;

namespace Tests.Unit.Partitions;

/// <summary>One partition on two brokers. The test triggers each fetch. The controller accepts every ISR change.</summary>
internal sealed class ReplicaPair : IAsyncDisposable
{
    private readonly FaultyStorage[] _disks = [new(), new()];
    private readonly PartitionTable[] _tables = new PartitionTable[2];
    private readonly TimeSpan _maxLag;
    private readonly ILogger _logger;
    private LogSettings _settings;
    private PartitionImage _image = new() { Replicas = [1, 2], InSync = [1, 2], Leader = 1 };

    /// <param name="maxLag">How long a follower may lag behind and stay in the ISR; null: longer than any test.</param>
    /// <param name="logger">Gets the log lines of both brokers.</param>
    public ReplicaPair(int minInSync = 1, TimeSpan? maxLag = null, ILogger? logger = null)
    {
        _logger = logger ?? NullLogger.Instance;
        _maxLag = maxLag ?? TimeSpan.FromHours(1);
        _settings = new LogSettings { MinInSyncReplicas = minInSync, RetentionAge = null };
        Open(1);
        Open(2);
    }

    /// <summary>The partition on broker 1 or 2.</summary>
    public Partition this[int nodeId] => _tables[nodeId - 1].Find("t", 0)!;

    public FaultyStorage Disk(int nodeId) => _disks[nodeId - 1];

    /// <summary>The home if the topic is a mirror. Takes effect at the next election.</summary>
    public MirrorOrigin? Mirror { get; set; }

    /// <summary>The replicas outside the ISR that have every committed record. Takes effect at the next election.</summary>
    public NodeList Eligible { get; set; }

    /// <summary>See <see cref="PartitionImage.IsUnconfirmed"/>. Takes effect at the next election.</summary>
    public bool IsUnconfirmed { get; set; }

    public IEnumerable<string> KeptFolders(int nodeId) => _tables[nodeId - 1].KeptFolders;

    /// <summary>min.insync.replicas. Takes effect at the next election.</summary>
    public int MinInSync
    {
        get => _settings.MinInSyncReplicas;
        set => _settings = _settings with { MinInSyncReplicas = value };
    }

    /// <summary>unclean.leader.election.enable, which may be the broker's default. Takes effect at the next election.</summary>
    public bool AllowsUncleanLeader
    {
        get => _settings.AllowsUncleanLeader;
        set => _settings = _settings with { AllowsUncleanLeader = value };
    }

    /// <summary>The partitions whose replication had to change, in order.</summary>
    public List<Partition> Assigned { get; } = [];

    /// <summary>Sets the leader and the ISR, in a new leader epoch.</summary>
    public void Elect(int leader, params int[] inSync) => Elect(leader, isUnclean: false, inSync);

    /// <summary>As <see cref="Elect(int, int[])"/>; committed records may be lost if the election is unclean.</summary>
    public void Elect(int leader, bool isUnclean, params int[] inSync)
    {
        _image = _image with
        {
            IsRecovering = isUnclean,
            IsUnconfirmed = IsUnconfirmed,
            Leader = leader,
            InSync = NodeList.Of(inSync),
            Eligible = Eligible,
            LeaderChanges = _image.LeaderChanges + 1,
            PartitionEpoch = _image.PartitionEpoch + 1,
        };
        Put(1);
        Put(2);
    }

    /// <summary>Ends a reassignment that leaves only one replica.</summary>
    public void ReassignTo(int nodeId)
    {
        _image = _image with { Replicas = [nodeId] };
        Elect(nodeId, nodeId);
    }

    /// <summary>Deletes the topic on one broker.</summary>
    public void Delete(int nodeId) => _tables[nodeId - 1].Remove(PartitionWorld.TopicId);

    /// <summary>Writes the checkpoints of a broker.</summary>
    public void RunUpkeep(int nodeId) => _tables[nodeId - 1].RunUpkeep();

    /// <summary>Restarts a broker after a power cut, which may lose writes that were not synced.</summary>
    public Task CutPowerAsync(int nodeId) => RestartAsync(nodeId, _disks[nodeId - 1].CutPower(new Random(nodeId)));

    /// <summary>Kills a broker and restarts it. No write is lost.</summary>
    public Task KillAsync(int nodeId) => RestartAsync(nodeId, _disks[nodeId - 1].Kill());

    private async Task RestartAsync(int nodeId, FaultyStorage after)
    {
        await _tables[nodeId - 1].CloseAsync();
        _disks[nodeId - 1] = after;
        Open(nodeId);
    }

    /// <summary>The follower fetches once, and appends the records or truncates its log. Its next fetch tells the leader that the records are on disk.</summary>
    public async Task FetchAsync(int follower)
    {
        var position = this[follower].NextFetch() ?? throw new InvalidOperationException($"broker {follower} does not follow");
        var leader = this[position.Leader];
        Assert.True(leader.OnFollowerFetch(follower, 0, position.LeaderEpoch, position.Offset, position.LastEpoch));
        var end = position.LastEpoch < 0 ? (-1, long.MaxValue) : leader.EndForFollower(position.LastEpoch, position.Offset);
        if (Broker.Core.Replication.LeaderEpochs.HasDiverged(end, position.LastEpoch, position.Offset))
        {
            Assert.Equal(ErrorCode.None, this[follower].CutTo(position.LeaderEpoch, end.Item1, end.Item2));
            return;
        }

        var slice = leader.ReadForFollower(position.Offset, 1_000_000, minOneBatch: true);
        var synced = new PartitionWorld.Committed();
        var outcome = this[follower].AppendFetched(PartitionWorld.Bytes(slice), position.LeaderEpoch, position.Offset, slice.HighWatermark, slice.LogStartOffset, synced);
        Assert.Equal(ErrorCode.None, outcome.Error);
        Assert.Equal(ErrorCode.None, await synced.Task);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var table in _tables)
        {
            await table.CloseAsync();
        }
    }

    private void Open(int nodeId)
    {
        _tables[nodeId - 1] = new PartitionTable(new PartitionTableOptions(
            PartitionWorld.LogDirectory, FlushMode.Batch, new Clock(new ManualTime()), _logger, Storage: _disks[nodeId - 1])
        {
            NodeId = nodeId,
            ReplicaMaxLag = _maxLag,
            OnAssigned = Assigned.Add,
            OnIsrChange = (partition, change) => partition.OnIsrChanged(change, change.PartitionEpoch + 1),
        });
        Put(nodeId);
    }

    private void Put(int nodeId) => _tables[nodeId - 1].Put(
        new TopicImage(PartitionWorld.TopicId, "t", [_image], ImmutableSortedDictionary<string, string>.Empty, Mirror: Mirror), _settings, leaderEpoch: 0);
}
