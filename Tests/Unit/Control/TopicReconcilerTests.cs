using Federation.Control.Ledger;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

/// <summary>The regions' topic reconcilers. Each region has its own cluster.</summary>
public sealed class TopicReconcilerTests : IAsyncDisposable
{
    private static readonly Guid FirstId = new("11111111-2222-3333-4444-555555555555");
    private static readonly Guid OtherId = new("99999999-8888-7777-6666-555555555555");
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-reconciler-").FullName;
    private readonly FakeBroker _broker = new();
    private readonly ControlStore _store;
    private readonly ClusterAdmin _admin;

    /// <summary>What the cluster has.</summary>
    private volatile ClusterTopic? _present;
    private volatile string? _mirroredFrom;
    private volatile bool _refusesNew;
    private volatile string _name = "t";

    public TopicReconcilerTests()
    {
        _store = ControlStore.Open(_folder, Clock.System);
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        _broker.Answer = r => new(r.Message switch
        {
            CreateTopicsRequest create => new CreateTopicsResponse { Topics = [Created(create.Topics[0])] },
            DeleteTopicsRequest delete => new DeleteTopicsResponse { Responses = [Removed(delete.Topics[0], _present, () => _present = null)] },
            CreatePartitionsRequest extend => new CreatePartitionsResponse { Results = [Extended(extend.Topics[0])] },
            MetadataRequest => new MetadataResponse { Brokers = _broker.DefaultMetadata().Brokers, Topics = [Known()] },
            MirrorAppendRequest => new MirrorAppendResponse(),
            DescribeConfigsRequest => new DescribeConfigsResponse
            {
                Results = [new() { ResourceName = "demo.t", Configs = [new() { Name = "retention.ms", Value = "-1", ConfigSource = 4 }] }],
            },
            DescribeHomesRequest homes =>
                new DescribeHomesResponse { Topics = [new() { TopicId = homes.Topics[0], HomeRegion = _mirroredFrom }] },
            _ => null,
        });
        _admin = new ClusterAdmin([new("127.0.0.1", _broker.EndPoint.Port)], Clock.System);
    }

    public async ValueTask DisposeAsync()
    {
        await _admin.DisposeAsync();
        await _broker.DisposeAsync();
        _store.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(5, true)]
    [InlineData(2, false)]
    public async Task A_home_may_have_more_partitions_than_the_ledger_says_and_not_fewer(int partitions, bool isThere)
    {
        _present = new(FirstId, partitions);
        Create("t", partitions: 3);
        await using var reconciler = Reconciler();
        var (stands, reason) = await HomeAsync(reconciler);
        Assert.Equal((isThere, isThere), (stands, reason is null));
        Assert.Equal(isThere ? FirstId : null, Topic.HomeId);
    }

    [Fact]
    public async Task A_topic_that_was_created_a_second_time_before_the_first_id_arrived_is_reported()
    {
        var answer = _broker.Answer;
        _broker.Answer = request =>
        {
            if (request.Key == ApiKey.CreateTopics)
            {
                _store.Execute(new FederationCommand.NoteHome("demo", "t", OtherId));
            }

            return answer(request);
        };
        Create("t");
        await using var reconciler = Reconciler();
        await Wait.UntilAsync(() =>
            Task.FromResult(reconciler.HomeOf(Topic).Reason?.Contains("has another topic", StringComparison.Ordinal) == true));
        Assert.False(reconciler.HomeOf(Topic).IsThere);
    }

    [Fact]
    public async Task A_new_topic_waits_until_the_mirror_of_a_deleted_one_is_gone()
    {
        (_present, _mirroredFrom) = (new(OtherId, 3), "us");
        Create("t", partitions: 3);
        await using var reconciler = Reconciler();
        Assert.Contains("has a mirror of another topic", (await HomeAsync(reconciler)).Item2, StringComparison.Ordinal);
        Assert.Null(Topic.HomeId);

        _present = null;
        await Wait.UntilAsync(() => Task.FromResult(Topic.HomeId == FirstId));
    }

    [Fact]
    public async Task A_new_topic_does_not_take_over_a_deleted_home_that_an_old_disk_has_brought_back()
    {
        Create("t");
        _store.Execute(new FederationCommand.NoteHome("demo", "t", OtherId));
        _store.Execute(new FederationCommand.DeleteTopic("demo", "t"));
        _store.Execute(new FederationCommand.NoteRemoved("demo", "t", "eu"));
        Create("t", partitions: 3);
        _present = new(OtherId, 3);
        await using var reconciler = Reconciler();
        Assert.Contains("has a deleted topic with this name", (await HomeAsync(reconciler)).Item2, StringComparison.Ordinal);
        Assert.Null(Topic.HomeId);
    }

    [Fact]
    public async Task A_home_gets_the_partitions_that_are_added_in_the_ledger()
    {
        Create("t", partitions: 3);
        await using var reconciler = Reconciler();
        Assert.Equal((true, null), await HomeAsync(reconciler));
        Assert.Equal(FederationError.None, _store.Execute(new FederationCommand.AddPartitions("demo", "t", 8)).Error);
        Assert.Equal((true, null), await HomeAsync(reconciler));
        Assert.Equal(new ClusterTopic(FirstId, 8), _present);

        // A region that was down when partitions were added adds them when it starts.
        _present = new(FirstId, 5);
        await using var again = Reconciler();
        Assert.Equal((true, null), await HomeAsync(again));
        Assert.Equal(8, _present.Partitions);
    }

    /// <summary>The federation was started again with fewer regions: their topics wait, and hold up nobody's creation or deletion.</summary>
    [Fact]
    public async Task A_region_that_does_not_run_holds_up_no_other_topic()
    {
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("ap")));
        foreach (var name in (string[])["absent", "leaving"])
        {
            Assert.Equal(FederationError.None, _store.Execute(new FederationCommand.CreateTopic("demo", name, 1, "ap", ["eu"], new Dictionary<string, string>())).Error);
        }

        Create("going");
        _store.Execute(new FederationCommand.DeleteTopic("demo", "leaving"));
        _store.Execute(new FederationCommand.DeleteTopic("demo", "going"));
        Create("t");
        await using var reconciler = Reconciler();
        Assert.Equal((true, null), await HomeAsync(reconciler));
        await Wait.UntilAsync(() => !_store.Image.Leaving.ContainsKey("demo.going"));
        Assert.True(_store.Image.Leaving.ContainsKey("demo.leaving"));
    }

    [Fact]
    public async Task A_region_whose_cluster_hangs_delays_no_other_region()
    {
        await using var silent = new FakeBroker();
        silent.Answer = _ => new((Protocol.Wire.Codec.IWireMessage?)null);
        await using var us = new ClusterAdmin([new("127.0.0.1", silent.EndPoint.Port)], Clock.System);
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        Assert.Equal(FederationError.None, _store.Execute(new FederationCommand.CreateTopic("demo", "a", 1, "us", [], new Dictionary<string, string>())).Error);
        await using var hanging = Reconciler(us, "us");
        await Wait.UntilAsync(() => silent.RequestsOf(ApiKey.CreateTopics).Any());
        Create("t");
        await using var reconciler = Reconciler();
        Assert.Equal((true, null), await HomeAsync(reconciler));
        Assert.Equal((false, null), hanging.HomeOf(_store.Image.Topics["demo.a"]));
    }

    [Fact]
    public async Task A_home_that_was_made_and_vanished_is_not_made_anew()
    {
        Create("t");
        await using (var first = Reconciler())
        {
            Assert.Equal((true, null), await HomeAsync(first));
        }

        Assert.Equal(FirstId, Topic.HomeId);
        _present = null;
        await using var again = Reconciler();
        var (isThere, reason) = await HomeAsync(again);
        Assert.False(isThere);
        Assert.Contains("eu had the topic and lost it, with its records", reason, StringComparison.Ordinal);
        Assert.Single(_broker.RequestsOf(ApiKey.CreateTopics));
    }

    [Fact]
    public async Task Another_topic_of_the_name_is_not_the_home()
    {
        Create("t");
        await using (var first = Reconciler())
        {
            Assert.Equal((true, null), await HomeAsync(first));
        }

        _present = new(OtherId, 1);
        await using var again = Reconciler();
        var (isThere, reason) = await HomeAsync(again);
        Assert.False(isThere);
        Assert.Contains($"id {OtherId}, not {FirstId}", reason, StringComparison.Ordinal);
        Assert.Contains("`fed topic create t --adopt`", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_topic_that_replaces_another_one_in_the_ledger_gets_the_id_that_the_cluster_has()
    {
        Create("t");
        await using var reconciler = Reconciler();
        Assert.Equal((true, null), await HomeAsync(reconciler));
        _present = new(OtherId, 1);
        _store.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", [], new Dictionary<string, string>()) { Replaces = FirstId });
        await Wait.UntilAsync(() => Topic.HomeId == OtherId);
        Assert.Empty(_broker.RequestsOf(ApiKey.DeleteTopics));
    }

    [Theory]
    [InlineData("__remote_log_metadata", false)]
    [InlineData("orders", true)]
    public async Task A_topic_of_the_brokers_that_an_earlier_release_has_adopted_is_not_deleted(string name, bool isDeleted)
    {
        // The lookup by name finds nothing, so only the ledger's id could lead to the topic.
        Create(_name = name);
        _store.Execute(new FederationCommand.NoteHome("demo", name, FirstId));
        _store.Execute(new FederationCommand.DeleteTopic("demo", name));
        var ledger = new MemoryLedger(Clock.System, _store.Image);
        await using var admin = new ClusterAdmin(_admin.Cluster with { ImportedTenant = new("demo") }, Clock.System);
        await using var reconciler = new TopicReconciler(new("eu"), ledger, admin, NullLogger.Instance);
        await Wait.UntilAsync(() => ledger.Image.Leaving.IsEmpty);
        Assert.Equal(isDeleted, _broker.RequestsOf(ApiKey.DeleteTopics).Any());
    }

    [Fact]
    public async Task The_ledger_has_the_defaults_of_a_new_topic_as_soon_as_that_can_fail_over()
    {
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        _store.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>()));
        await using var reconciler = new TopicReconciler(new("eu"), _store, _admin, NullLogger.Instance);
        await Wait.UntilAsync(() => Topic.HomeId is not null);
        Assert.Equal("-1", Topic.Defaults?["retention.ms"]);
    }

    [Fact]
    public async Task A_deletion_that_a_backup_has_caught_leaves_a_newer_topic_with_the_name_alone()
    {
        Create("t");
        _store.Execute(new FederationCommand.NoteHome("demo", "t", FirstId));
        _store.Execute(new FederationCommand.DeleteTopic("demo", "t"));
        _present = new(OtherId, 1);
        var restored = new MemoryLedger(Clock.System, RepairRules.AfterRestore(_store.Image));
        await using var reconciler = new TopicReconciler(new("eu"), restored, _admin, NullLogger.Instance);
        await Wait.UntilAsync(() => restored.Image.Leaving.IsEmpty);
        Assert.Equal(OtherId, _present?.Id);
    }

    [Fact]
    public async Task A_running_region_notices_that_a_restored_ledger_has_an_earlier_topic_with_the_name()
    {
        Create("t");
        _store.Execute(new FederationCommand.NoteHome("demo", "t", FirstId));
        var (backup, later) = (_store.Image, Topic with { HomeId = OtherId });
        _present = new(OtherId, 1);
        var ledger = new MemoryLedger(Clock.System, backup.WithTopic(later));
        await using var reconciler = new TopicReconciler(new("eu"), ledger, _admin, NullLogger.Instance);
        await Wait.UntilAsync(() => reconciler.HomeOf(later).IsThere);

        ledger.Restore(backup);
        await Wait.UntilAsync(() => reconciler.HomeOf(Topic).Reason is not null);
        Assert.Contains($"id {OtherId}, not {FirstId}", reconciler.HomeOf(Topic).Reason, StringComparison.Ordinal);
    }

    /// <summary>Whoever followed such advice would delete the schemas that the copies still have.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Nobody_is_told_to_delete_a_schema_log(bool isReplaced)
    {
        _name = FederatedTopic.SchemaLogName;
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        Create(_name, mirrors: ["us"]);
        await using (var first = Reconciler())
        {
            Assert.Equal((true, null), await HomeAsync(first));
        }

        _present = isReplaced ? new(OtherId, 1) : null;
        await using var again = Reconciler();
        var (_, reason) = await HomeAsync(again);
        Assert.DoesNotContain("delete _schemas", reason, StringComparison.Ordinal);
        Assert.DoesNotContain("create an empty topic", reason, StringComparison.Ordinal);
        Assert.Contains("eu copies the records back as soon as a mirror in us answers with them", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_home_that_an_older_ledger_does_not_tell_of_is_noted_when_it_is_seen()
    {
        _present = new(FirstId, 1);
        Create("t");
        Assert.Null(Topic.HomeId);
        await using var reconciler = Reconciler();
        Assert.Equal((true, null), await HomeAsync(reconciler));
        Assert.Equal(FirstId, Topic.HomeId);
    }

    [Fact]
    public async Task A_ledger_that_cannot_be_written_does_not_end_the_care_for_the_topics()
    {
        Create("t");
        Create("gone");
        _store.Execute(new FederationCommand.DeleteTopic("demo", "gone"));
        _refusesNew = true;

        // From the first failure on, the log refuses with IOException, as on a full disk.
        _store.Dispose();
        Assert.ThrowsAny<Exception>(() => _store.Execute(new FederationCommand.JoinRegion(new RegionId("us"))));
        var reconciler = Reconciler();
        await Wait.UntilAsync(() => _broker.RequestsOf(ApiKey.Metadata).Any());
        _refusesNew = false;
        await Wait.UntilAsync(() => reconciler.HomeOf(Topic).Reason?.Contains("the federation's ledger cannot be written", StringComparison.Ordinal) == true);
        Assert.True(_store.Image.Leaving.ContainsKey("demo.gone"));
        await reconciler.DisposeAsync();
    }

    /// <summary>An ordinary topic of the name may be what was in the way of the copy, and why the topic is given up.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_topic_that_is_given_up_goes_from_a_mirrors_cluster_only_if_it_is_the_copy(bool isCopy)
    {
        ClusterTopic? standing = new(isCopy ? FirstId : OtherId, 1);
        await using var broker = new FakeBroker();
        broker.Answer = r => new(new DeleteTopicsResponse { Responses = [Removed(((DeleteTopicsRequest)r.Message).Topics[0], standing, () => standing = null)] });
        await using var us = new ClusterAdmin([new("127.0.0.1", broker.EndPoint.Port)], Clock.System);
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        Create("t", mirrors: ["us"]);
        await using var reconciler = Reconciler();
        await using var other = Reconciler(us, "us");
        Assert.Equal((true, null), await HomeAsync(reconciler));
        _store.Execute(new FederationCommand.DeleteTopic("demo", "t"));
        await Wait.UntilAsync(() => !_store.Image.Leaving.ContainsKey("demo.t"));
        Assert.Null(_present);
        Assert.Equal(isCopy ? null : OtherId, standing?.Id);
    }

    [Fact]
    public async Task A_topic_that_was_never_taken_for_the_home_stays_when_the_name_is_given_up()
    {
        _present = new(OtherId, 2);
        Create("t", partitions: 3);
        await using var reconciler = Reconciler();
        Assert.Contains("2 partitions, not 3", (await HomeAsync(reconciler)).Reason, StringComparison.Ordinal);
        _store.Execute(new FederationCommand.DeleteTopic("demo", "t"));
        await Wait.UntilAsync(() => !_store.Image.Leaving.ContainsKey("demo.t"));
        Assert.Equal(OtherId, _present?.Id);
    }

    /// <summary>The topic was deleted before the ledger had its id. Only the topic in the home's cluster tells which id the mirrors have.</summary>
    [Fact]
    public async Task A_home_writes_its_id_into_the_ledger_before_it_goes_so_that_mirrors_can_follow()
    {
        ClusterTopic? copy = new(FirstId, 1);
        var isFull = true;
        await using var broker = new FakeBroker();
        broker.Answer = r => new(new DeleteTopicsResponse
        {
            Responses =
            [
                Volatile.Read(ref isFull) ? new() { ErrorCode = (short)ErrorCode.KafkaStorageError }
                    : Removed(((DeleteTopicsRequest)r.Message).Topics[0], copy, () => copy = null),
            ],
        });
        await using var us = new ClusterAdmin([new("127.0.0.1", broker.EndPoint.Port)], Clock.System);
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        Create("t", mirrors: ["us"]);
        _store.Execute(new FederationCommand.DeleteTopic("demo", "t"));
        _present = new(FirstId, 1);
        await using var reconciler = Reconciler();
        await using var other = Reconciler(us, "us");
        await Wait.UntilAsync(() => _present is null && broker.RequestsOf(ApiKey.DeleteTopics).Count() > 1);
        Assert.Equal([FirstId], _store.Image.Leaving["demo.t"].Ids);
        Volatile.Write(ref isFull, false);
        await Wait.UntilAsync(() => !_store.Image.Leaving.ContainsKey("demo.t"));
        Assert.Equal((null, null), (copy, _present));
    }

    private FederatedTopic Topic => _store.Image.Topics[$"demo.{_name}"];

    private TopicReconciler Reconciler(ClusterAdmin? cluster = null, string region = "eu") => new(new(region), _store, cluster ?? _admin, NullLogger.Instance);

    private void Create(string name, int partitions = 1, string[]? mirrors = null)
    {
        var create = new FederationCommand.CreateTopic("demo", name, partitions, "eu", mirrors ?? [], new Dictionary<string, string>());
        Assert.Equal(FederationError.None, _store.Execute(create).Error);
    }

    /// <summary>Waits until the reconciler has found the home's topic or a reason why it is not there.</summary>
    private async Task<(bool IsThere, string? Reason)> HomeAsync(TopicReconciler reconciler)
    {
        await Wait.UntilAsync(() => reconciler.HomeOf(Topic) is { IsThere: true } or { Reason: not null });
        return reconciler.HomeOf(Topic);
    }

    private CreateTopicsResponse.CreatableTopicResult Created(CreateTopicsRequest.CreatableTopic topic)
    {
        if (_refusesNew || _present is not null)
        {
            return new() { Name = topic.Name, ErrorCode = (short)(_refusesNew ? ErrorCode.PolicyViolation : ErrorCode.TopicAlreadyExists) };
        }

        _present = new(FirstId, topic.NumPartitions);
        return new() { Name = topic.Name, TopicId = FirstId };
    }

    private CreatePartitionsResponse.CreatePartitionsTopicResult Extended(CreatePartitionsRequest.CreatePartitionsTopic topic)
    {
        _present = _present! with { Partitions = topic.Count };
        return new() { Name = topic.Name };
    }

    /// <summary>What a cluster does that has one topic: by id it removes that one alone, by name whatever has the name.</summary>
    private static DeleteTopicsResponse.DeletableTopicResult Removed(DeleteTopicsRequest.DeleteTopicState which, ClusterTopic? present, Action remove)
    {
        if (which.Name is null && which.TopicId != present?.Id)
        {
            return new() { TopicId = which.TopicId, ErrorCode = (short)ErrorCode.UnknownTopicId };
        }

        remove();
        return new() { Name = which.Name, TopicId = which.TopicId };
    }

    private MetadataResponse.MetadataResponseTopic Known() => _present is { } present
        ? new()
        {
            Name = $"demo.{_name}",
            TopicId = present.Id,
            Partitions =
            [
                .. Enumerable.Range(0, present.Partitions)
                    .Select(p => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = p }),
            ],
        }
        : new() { Name = $"demo.{_name}", ErrorCode = (short)ErrorCode.UnknownTopicOrPartition };
}
