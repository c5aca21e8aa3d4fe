using Broker.Core.Configs;
using Broker.Core.Controllers;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node;
using Broker.Node.Cluster;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Replication;
using Hosting;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Cluster;

/// <summary>
/// A broker: the production partitions and logs on a disk in memory, on one thread. This class does what the production hosts do with threads and connections:
/// it registers, follows the metadata, syncs, and fetches from leaders. The other part of the class serves requests.
/// </summary>
internal sealed partial class SimulatedBroker(ClusterSimulation world, int id) : SimulatedProcess
{
    private const int AnswerWithinMs = 250;
    private const int MaxFetchBytes = 50_000;

    private readonly StaticBrokerConfigs _configs = ConfigsOf(id);
    private readonly Dictionary<Partition, ReplicaFetch> _fetches = [];
    private readonly HashSet<Partition> _flushing = [];
    private PartitionFollower _follower = null!;
    private ClusterImage? _image;
    private Guid _incarnation;
    private long _brokerEpoch;
    private long _faultedAtMs = long.MinValue / 2;
    private long _heardAtMs;
    private long _sentAtMs;
    private bool _isHeard;
    private Fault _fault;
    private BrokerStamp _stamp;
    private (CrashingDisk Disk, BrokerStamp Stamp)? _backup;

    // Called when the controller lets the broker go; null unless the broker wants to stop.
    private Action? _stopped;

    public int Id { get; } = id;

    /// <summary>The id of the folder with the logs. A new disk has another one.</summary>
    public Guid Directory { get; private set; } = world.Random.NextGuid();

    public BrokerClock Time { get; } = new(world.Clock);

    public PartitionTable Partitions { get; private set; } = null!;

    public CrashingDisk Disk { get; private set; } = new(world.Bug);

    /// <summary>This process's controller, if the brokers are also the controllers.</summary>
    public ControllerMachine Controller { get; private set; } = null!;

    /// <summary>Whether this process has read its registration, and asks to be unfenced.</summary>
    public bool CanServe { get; private set; }

    /// <summary>Whether there is a copy of the disk from before the last stamp that the controller has got.</summary>
    public bool HasBackup => _backup?.Stamp.Counter < world.Controller.Image.Stamps.GetValueOrDefault(Id).Counter;

    /// <summary>How long a sync takes at most.</summary>
    public int MaxSyncMs { get; set; } = 4;

    /// <summary>The metadata that the broker has. It does nothing before it has read the current metadata after its start.</summary>
    private ClusterImage Image => _image ?? ClusterImage.Empty;

    /// <summary>The broker epoch in the metadata that the broker has; -1 before its first registration.</summary>
    private long BrokerEpoch => Image.Brokers.GetValueOrDefault(Id)?.BrokerEpoch ?? -1;

    private IEnumerable<Partition> AllPartitions => Partitions.Topics.OrderBy(static topic => topic.Name, StringComparer.Ordinal).SelectMany(static topic => topic.Partitions);

    public override string ToString() => $"broker {Id}";

    /// <summary>Describes the broker's replicas, for the message of a failed run.</summary>
    public string Describe() => $"{this}{(IsUp ? "" : " (down)")}, metadata {Image.Version}: " + string.Join("; ", AllPartitions.Select(static partition =>
        $"{partition.Name} {partition.Role} of {partition.Leader} in epoch {partition.AssignedEpoch}, high watermark {partition.HighWatermark}, end {partition.LogEndOffset}"));

    public void Start()
    {
        (IsUp, _brokerEpoch, _image, _coordinator, _isHeard) = (true, -1, null, null, false);
        (CanServe, _stopped) = (false, null);
        Controller = new ControllerMachine(TimeSpan.FromMilliseconds(world.Times.SessionMs));
        Life++;
        _incarnation = world.Random.NextGuid();
        _fetches.Clear();
        _flushing.Clear();
        Partitions = OpenLogs(new PartitionTableOptions(
            CrashingDisk.Root, FlushMode.Batch, new Clock(Time), world.Errors, OnFailure: (_, _) => world.RestartLater(this), Storage: Disk)
        {
            NodeId = Id,
            FlusherThreads = 0,
            JournalFileBytes = 8000,
            ReplicaMaxLag = TimeSpan.FromMilliseconds(world.Times.MaxLagMs),
            OnIsrChange = AskForIsr,
        });
        _follower = new PartitionFollower(Partitions, _configs, _incarnation, world.Errors);
        Every(30, SendHeartbeatIfDue);
        Every(30, ReadMetadata);
        Every(30, FetchAll);
        Every(200, ReportDisk);
        Every(Math.Min(1_000, world.Times.MaxLagMs / 4), TickReplicas);
        Every(5_000, Partitions.RunUpkeep);
        Every(1_000, Partitions.RunFlushes);
        if (world.Compaction is { } compaction)
        {
            Every(700, () => Clean(compaction));
        }
    }

    /// <summary>The process ends. With a power cut, the disk may lose what was not synced.</summary>
    public void Crash(bool isPowerCut)
    {
        IsUp = false;
        if (!isPowerCut)
        {
            var connection = (Id, Life);
            world.Send(Id, ClusterSimulation.Controllers, () => world.Controller.Disconnect(Id, connection));
        }

        Disk = isPowerCut ? new CrashPoint(Disk, Disk.Operations.Count).After(world.Random) : Disk;
    }

    /// <summary>The broker, which is down, gets an empty disk.</summary>
    public void LoseDisk() => (Disk, Directory, _backup, _stamp) = (new CrashingDisk(world.Bug), world.Random.NextGuid(), null, default);

    /// <summary>Copies the disk as it is now, like the snapshot of a volume.</summary>
    public void BackUp() => _backup = (new CrashPoint(Disk, Disk.Operations.Count).After(world.Random), _stamp);

    /// <summary>The broker, which is down, gets the older copy of its disk.</summary>
    public void RestoreBackup() => ((Disk, _stamp), _backup) = (_backup!.Value, null);

    /// <summary>Begins a controlled shutdown.</summary>
    public void ShutDown(Action stopped) => _stopped = stopped;

    /// <summary>A fault hits this broker. For some time, the coverage table counts what the broker does under this fault.</summary>
    public void Suffer(Fault fault) => (_fault, _faultedAtMs) = (fault, world.NowMs);

    /// <summary>Counts an operation of this broker in the coverage table.</summary>
    public void Cover(string operation, string role) =>
        world.Coverage.Count(operation, role, world.NowMs - _faultedAtMs < ClusterSimulation.FaultCountsForMs ? _fault : Fault.None);

    private static StaticBrokerConfigs ConfigsOf(int id)
    {
        var isValid = StaticBrokerConfigs.TryCreate(id, [], [], out var configs, out var problem);
        Invariant.Require("A1", isValid, problem);
        return configs;
    }

    /// <summary>Runs an action later, unless the broker crashes before. The action waits while the process is paused.</summary>
    private void After(int delayMs, Action action)
    {
        var life = Life;
        world.After(delayMs, () => world.Run(this, life, action));
    }

    private void Every(int periodMs, Action action) => After(1 + world.Random.Next(periodMs * 2), () =>
    {
        action();
        Every(periodMs, action);
    });

    /// <summary>Sends a request. The network may lose the request or the answer.</summary>
    private void Ask(int to, Func<byte[]?> serve, Action<byte[]> answered)
    {
        var life = Life;
        world.Send(Id, to, () =>
        {
            if (serve() is { } answer)
            {
                world.Send(to, Id, () => world.Run(this, life, () => answered(answer)));
            }
        });
    }

    private void Command(ClusterCommand command, Action<ClusterReply> answered)
    {
        var json = ClusterJson.Write(command);
        Ask(ClusterSimulation.Controllers, () => world.Controller.Execute(json), reply => answered(ClusterJson.ReadReply(reply)));
    }

    private void Register()
    {
        var registration = new BrokerRegistration(ClusterSimulation.ClusterId, Id, _incarnation, Directory, [], null)
        {
            Stamp = world.ChecksStamps ? _stamp : world.Controller.Image.Stamps.GetValueOrDefault(Id),
        };
        Command(new ClusterCommand.RegisterBroker(registration, KeptRecords: true, IsOtherAlive: false), reply => _brokerEpoch = ((ClusterReply.Registered)reply).BrokerEpoch);
        After(150, () =>
        {
            if (_brokerEpoch < 0)
            {
                Register();
            }
        });
    }

    /// <summary>There is a new controller, which must soon hear from this broker.</summary>
    public void SendHeartbeatNow() => _isHeard = false;

    /// <summary>Sends heartbeats at intervals, and more of them until a controller has heard and unfenced this broker.</summary>
    private void SendHeartbeatIfDue()
    {
        if (_brokerEpoch < 0 || (_isHeard && world.NowMs - _sentAtMs < world.Times.HeartbeatMs))
        {
            return;
        }

        (_sentAtMs, _isHeard) = (world.NowMs, false);
        var (epoch, connection) = (_brokerEpoch, (Id, Life));
        var request = MessageBytes.Write(
            new BrokerHeartbeatRequest { BrokerId = Id, BrokerEpoch = epoch, CurrentMetadataOffset = Image.Version, WantFence = !CanServe, WantShutDown = _stopped is not null },
            MessageBytes.HeartbeatVersion);
        Ask(ClusterSimulation.Controllers, () => world.Controller.Hear(request, connection), answer =>
        {
            var response = MessageBytes.Read<BrokerHeartbeatResponse>(answer, MessageBytes.HeartbeatVersion);
            if (response.ErrorCode == (short)ErrorCode.NotController)
            {
                return;
            }

            (_heardAtMs, _isHeard) = (world.NowMs, !response.IsFenced);
            if (response.ShouldShutDown)
            {
                Cover("shut down", "broker");
                _stopped!();
                return;
            }

            if (response.ErrorCode == (short)ErrorCode.StaleBrokerEpoch && epoch == _brokerEpoch)
            {
                // A late request of an earlier process has replaced the registration.
                _brokerEpoch = -1;
                Register();
            }
        });
    }

    /// <summary>Applies newer metadata, not always the newest. As in production, a broker that starts first waits until it has the current metadata, then registers.</summary>
    private void ReadMetadata()
    {
        var images = world.Controller.Images;
        if (images[^1].Version == _image?.Version || !world.IsConnected(ClusterSimulation.Controllers, Id) || !world.IsConnected(Id, ClusterSimulation.Controllers))
        {
            return;
        }

        if (_image is null)
        {
            if (!world.Controller.IsAway)
            {
                _image = images[^1];
                Register();
            }

            return;
        }

        var known = images.FindLastIndex(image => image.Version <= _image.Version);
        var next = images[world.Random.Chance(0.5) ? ^1 : known + 1 + world.Random.Next(images.Count - known - 1)];
        _follower.Apply(_image, next, world.Controller.Records.GetRange((int)_image.Version, (int)(next.Version - _image.Version)));
        _image = next;
        FetchAll();
        CanServe |= next.Brokers.GetValueOrDefault(Id)?.IncarnationId == _incarnation;
    }

    /// <summary>What <see cref="DiskReports"/> does.</summary>
    private void ReportDisk()
    {
        if (Image.Brokers.GetValueOrDefault(Id)?.IncarnationId != _incarnation)
        {
            return;
        }

        if (DiskReports.WantedLogs(Image, Partitions).ToList() is { Count: > 0 } logs)
        {
            Cover("report its log", "replica without a leader");
            Command(new ClusterCommand.ElectLongestLogs([new(Id, BrokerEpoch, logs)]), static _ => { });
        }

        _stamp = Image.Stamps.GetValueOrDefault(Id).Next(_incarnation);
        Command(new ClusterCommand.StampBroker(Id, _stamp), static _ => { });
    }

    /// <summary>A round of the log cleaner. If the disk fails, the next round tries again.</summary>
    private void Clean(CompactionHistory compaction)
    {
        foreach (var partition in AllPartitions.Where(static partition => partition.IsOpen))
        {
            var before = compaction.RemovedRecords;
            try
            {
                compaction.Clean(partition, long.MaxValue, world.CleaningBug);
            }
            catch (IOException)
            {
                Cover("fail to compact", partition.IsLeader ? "leader" : "follower");
            }

            if (compaction.RemovedRecords > before)
            {
                Cover("compact", partition.IsLeader ? "leader" : "follower");
            }
        }
    }

    private void TickReplicas()
    {
        foreach (var partition in AllPartitions)
        {
            partition.TickReplica(Image.IsActive, hasController: world.NowMs - _heardAtMs < world.Times.SessionMs);
        }

        LeavePartitions([.. AllPartitions.Where(static partition => partition.MustLeave)]);
    }

    /// <summary>Takes this broker out of the ISR of partitions that it cannot store. If the controller does not do it, the next tick tries again.</summary>
    private void LeavePartitions(Partition[] partitions)
    {
        if (partitions.Length == 0)
        {
            return;
        }

        foreach (var partition in partitions)
        {
            Cover("leave the ISR", partition.IsLeader ? "leader" : "follower");
        }

        var references = Array.ConvertAll(partitions, static partition => new PartitionReference(partition.Topic.Id, partition.Index));
        Command(new ClusterCommand.LeavePartitions(Id, BrokerEpoch, references), static _ => { });
    }

    private void AskForIsr(Partition partition, IsrChange change)
    {
        Cover("change the ISR", "leader");
        var isAnswered = false;
        var asked = new PartitionChange(partition.Topic.Id, partition.Index, change.LeaderEpoch, change.PartitionEpoch, change.InSync);
        Command(new ClusterCommand.AlterPartitions(Id, BrokerEpoch, [asked]), reply =>
        {
            if (isAnswered)
            {
                return;
            }

            isAnswered = true;
            var answer = (ClusterReply.Partitions)reply;
            if (answer.Results is [{ Error: ErrorCode.None, State: { } state }])
            {
                partition.OnIsrChanged(change, state.PartitionEpoch);
            }
            else
            {
                partition.OnIsrNotChanged(change, IsrChanges.AnswerOf(answer.Results is [var result] ? result.Error : answer.Error));
            }
        });
        After(AnswerWithinMs, () =>
        {
            if (!isAnswered)
            {
                isAnswered = true;
                partition.OnIsrNotChanged(change, IsrAnswer.Unknown);
            }
        });
    }

    /// <summary>If a sync fails during the journal's replay, the process ends, and its supervisor starts it again.</summary>
    private PartitionTable OpenLogs(PartitionTableOptions options)
    {
        var failsOnce = Disk.FailsNextSync;
        try
        {
            return new(options);
        }
        catch (IOException) when (failsOnce)
        {
            return new(options);
        }
    }

    /// <summary>Syncs what was appended, after the time that the disk takes.</summary>
    private void FlushSoon(Partition partition)
    {
        if (partition.IsOpen && _flushing.Add(partition))
        {
            After(world.Random.Next(MaxSyncMs + 1), () =>
            {
                _flushing.Remove(partition);
                Partitions.RunFlushes();
            });
        }
    }

    private void FetchAll()
    {
        foreach (var partition in AllPartitions)
        {
            Fetch(partition);
        }
    }

    /// <summary>Fetches from the partition's leader, if no fetch is under way. As in production, a fetch says that everything before its offset is on disk.</summary>
    private void Fetch(Partition partition)
    {
        if (!_fetches.TryGetValue(partition, out var fetch))
        {
            _fetches.Add(partition, fetch = new ReplicaFetch());
        }

        if (fetch.IsSyncing || world.NowMs < fetch.AskAgainAtMs)
        {
            return;
        }

        if (partition.NextFetch() is not { } position)
        {
            StopFetching(partition);
            return;
        }

        fetch.AskAgainAtMs = world.NowMs + AnswerWithinMs;
        var number = ++fetch.Number;
        var request = MessageBytes.Write(FetchOf(partition.Topic.Id, partition.Index, position), MessageBytes.FetchVersion);
        Ask(position.Leader, () => world.Brokers[position.Leader].Fetch(request), answer =>
        {
            if (number == fetch.Number && fetch.AskAgainAtMs > 0)
            {
                fetch.AskAgainAtMs = 0;
                Take(partition, fetch, position, MessageBytes.ReadFetchResponse(answer).Responses[0].Partitions[0]);
            }
        });
    }

    /// <summary>If the log has failed, tells the leader that this replica does not fetch the partition. In production, the fetch session does this.</summary>
    private void StopFetching(Partition partition)
    {
        if (partition is { HasFailed: true, Role: ReplicaRole.Follower, Leader: >= 0 and var leader })
        {
            var request = new FetchRequest
            {
                ReplicaState = new() { ReplicaId = Id, ReplicaEpoch = BrokerEpoch },
                ForgottenTopicsData = [new() { TopicId = partition.Topic.Id, Partitions = [partition.Index] }],
            };
            var bytes = MessageBytes.Write(request, MessageBytes.FetchVersion);
            world.Send(Id, leader, () => world.Brokers[leader].ForgetFollower(bytes));
        }
    }

    private FetchRequest FetchOf(Guid topicId, int index, in FetchPosition position) => new()
    {
        ReplicaState = new() { ReplicaId = Id, ReplicaEpoch = BrokerEpoch },
        MaxBytes = MaxFetchBytes,
        Topics =
        [
            new()
            {
                TopicId = topicId,
                Partitions =
                [
                    new()
                    {
                        Partition = index,
                        CurrentLeaderEpoch = position.LeaderEpoch,
                        FetchOffset = position.Offset,
                        LastFetchedEpoch = position.LastEpoch,
                        LogStartOffset = position.LogStartOffset,
                        PartitionMaxBytes = MaxFetchBytes,
                    },
                ],
            },
        ],
    };

    /// <summary>Does what <see cref="ReplicaFetcher"/> does with an answer.</summary>
    private void Take(Partition partition, ReplicaFetch fetch, FetchPosition asked, FetchResponse.FetchableTopicResponse.PartitionData answer)
    {
        var error = (ErrorCode)answer.ErrorCode;
        if (error == ErrorCode.None && answer.DivergingEpoch.EndOffset >= 0)
        {
            Cover("truncate", "follower");
            if (partition.CutTo(asked.LeaderEpoch, answer.DivergingEpoch.Epoch, answer.DivergingEpoch.EndOffset) == ErrorCode.None)
            {
                After(0, () => Fetch(partition));
            }
        }
        else if (error == ErrorCode.None)
        {
            var hasRecords = answer.Records.LengthBytes > 0;
            fetch.IsSyncing = true;
            var synced = new CommitCall(result =>
            {
                fetch.IsSyncing = false;
                if (hasRecords && result == ErrorCode.None)
                {
                    Cover("replicate", "follower");
                    After(0, () => Fetch(partition));
                }
            });
            var outcome = partition.AppendFetched(
                answer.Records.Memory, asked.LeaderEpoch, asked.Offset, answer.HighWatermark, answer.LogStartOffset, synced);
            fetch.IsSyncing &= outcome.Error == ErrorCode.None;
            FlushSoon(partition);
        }
    }

    /// <summary>The fetches of one replica. One is under way at a time.</summary>
    private sealed class ReplicaFetch
    {
        public int Number { get; set; }

        /// <summary>While a fetch has no response: when the broker sends it again. 0 if no fetch is in progress.</summary>
        public long AskAgainAtMs { get; set; }

        /// <summary>The records of the last answer are not on disk yet.</summary>
        public bool IsSyncing { get; set; }
    }

    private sealed class CommitCall(Action<ErrorCode> call) : ICommitWaiter
    {
        public void OnCommitted(int tag, ErrorCode error) => call(error);
    }
}
