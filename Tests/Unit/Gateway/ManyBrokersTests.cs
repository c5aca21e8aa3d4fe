using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Tests.Unit.Gateway;

/// <summary>Several brokers behind one virtual broker: requests go to leaders and coordinators, answers come back as one.</summary>
public class ManyBrokersTests
{
    [Fact]
    public async Task Produce_is_divided_by_leader_and_the_later_entry_stays_the_later()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(r.Message is ProduceRequest p ? PassingTests.Produced(p) : null));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var request = new ProduceRequest
        {
            Acks = -1,
            TopicData =
            [
                new() { Name = "t", PartitionData = [.. new[] { 0, 1, 2, 3, 1 }.Select((p, i) => new ProduceRequest.TopicProduceData.PartitionProduceData { Index = p, Records = new WireRecords(new byte[1 + i]) })] },
                new() { Name = "unknown", PartitionData = [new() { Records = new WireRecords(new byte[9]) }] },
            ],
        };
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, request);
        foreach (var broker in cluster.Brokers)
        {
            var mine = ((ProduceRequest)Assert.Single(broker.RequestsOf(ApiKey.Produce)).Message).TopicData.Where(t => t.Name == "demo.t").SelectMany(t => t.PartitionData).ToList();
            Assert.All(mine, p => Assert.Equal(broker.NodeId, Cluster.Leader(p.Index)));
        }

        var twice = ((ProduceRequest)cluster.Brokers[1].RequestsOf(ApiKey.Produce).Single().Message).TopicData[0].PartitionData;
        Assert.Equal([2, 5], twice.Where(p => p.Index == 1).Select(p => p.Records.LengthBytes));
        Assert.Equal([0, 1, 1, 2, 3], Assert.Single(answer.Responses, t => t.Name == "t").PartitionResponses.Select(p => p.Index).Order());
        Assert.Single(answer.Responses, t => t.Name == "unknown");
    }

    [Fact]
    public async Task A_dead_broker_costs_its_partitions_and_no_others()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(r.Message is ProduceRequest p ? PassingTests.Produced(p) : null));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        await cluster.Brokers[2].DieAsync();
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, new ProduceRequest
        {
            Acks = -1,
            TopicData = [new() { Name = "t", PartitionData = [.. Enumerable.Range(0, 6).Select(p => new ProduceRequest.TopicProduceData.PartitionProduceData { Index = p, Records = new WireRecords(new byte[1]) })] }],
        });
        Assert.All(answer.Responses.SelectMany(t => t.PartitionResponses), p => Assert.Equal(Cluster.Leader(p.Index) == 3 ? (short)ErrorCode.NotLeaderOrFollower : 0, p.ErrorCode));
        Assert.Equal(6, answer.Responses.Sum(t => t.PartitionResponses.Count));
    }

    [Fact]
    public async Task A_broker_that_hangs_at_the_start_keeps_nobody_from_the_others()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(r.Message is ProduceRequest p ? PassingTests.Produced(p) : null));
        cluster.Brokers[0].Awake = new TaskCompletionSource().Task;

        // The timeout is so long that only the other brokers' responses can make the gateway ready in time.
        await using var door = await Door.OpenAsync(cluster.Brokers[0], upstreamTimeout: TimeSpan.FromMinutes(2), others: cluster.Brokers[1..]);
        await using var client = await cluster.ClientAsync(door);
        var answer = await Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 1));
        Assert.Equal(0, answer.Responses[0].PartitionResponses[0].ErrorCode);
    }

    [Fact]
    public async Task Requests_to_a_broker_that_begins_to_hang_end_and_others_go_to_the_next_one()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(r.Message is ProduceRequest p ? PassingTests.Produced(p) : null));
        await using var door = await Door.OpenAsync(cluster.Brokers[0], upstreamTimeout: TimeSpan.FromSeconds(3));
        await using var client = await cluster.ClientAsync(door);
        var hanging = new TaskCompletionSource();
        cluster.Brokers[0].Awake = hanging.Task;
        await Assert.ThrowsAsync<IOException>(() => Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 0)));
        Assert.True(door.Node.IsReady);

        // The client reconnects. Another broker answers requests that any broker can answer. The leader of partition 0 cannot be reached.
        await using var again = await cluster.ClientAsync(door);
        Assert.Equal((short)ErrorCode.NotLeaderOrFollower, (await Door.CallAsync<ProduceResponse>(again, 9, Produce(partition: 0))).Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Equal(0, (await Door.CallAsync<ProduceResponse>(again, 9, Produce(partition: 1))).Responses[0].PartitionResponses[0].ErrorCode);
        hanging.SetResult();
        await Wait.UntilAsync(() => Door.CallAsync<ProduceResponse>(again, 9, Produce(partition: 0)).Result.Responses[0].PartitionResponses[0].ErrorCode == 0);
    }

    /// <summary>The gateway's regular checks take too long for this test, so only the check of a broker that leaves can end the request.</summary>
    [Fact]
    public async Task Requests_to_a_hanging_broker_end_when_it_leaves_the_cluster()
    {
        await using var cluster = new Cluster(3);
        await using var door = await Door.OpenAsync(cluster.Brokers[0], upstreamTimeout: TimeSpan.FromMinutes(10));
        await using var client = await cluster.ClientAsync(door);
        var hanging = cluster.Brokers[2];
        hanging.Awake = new TaskCompletionSource().Task;
        var request = Produce(partition: 2);
        request.TimeoutMs = 600_000;
        var write = Door.CallAsync<ProduceResponse>(client, 9, request);
        await Wait.UntilAsync(() => hanging.RequestsOf(ApiKey.Produce).Any());

        hanging.IsFenced = true;
        await using var other = await cluster.ClientAsync(door);
        await Assert.ThrowsAsync<IOException>(() => write);
    }

    /// <summary>The client would take the other broker's answer for that of the lost request.</summary>
    [Fact]
    public async Task No_later_answer_is_sent_when_a_broker_dies_without_answering()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(PassingTests.Produced((ProduceRequest)r.Message)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        cluster.Brokers[2].Answer = _ => new(new TaskCompletionSource<IWireMessage?>().Task);
        Task[] writes = [Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 2)), Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 0))];
        await Wait.UntilAsync(() => cluster.Brokers[2].RequestsOf(ApiKey.Produce).Any() && cluster.Brokers[0].RequestsOf(ApiKey.Produce).Any());
        await using var other = await cluster.ClientAsync(door);
        await cluster.Brokers[2].DieAsync();
        foreach (var write in writes)
        {
            Assert.DoesNotContain("correlation id", (await Assert.ThrowsAsync<IOException>(() => write)).Message, StringComparison.Ordinal);
        }
    }

    /// <summary>After OUT_OF_ORDER_SEQUENCE_NUMBER from the new leader, librdkafka would write the refused batch again with a new epoch.</summary>
    [Fact]
    public async Task A_batch_does_not_reach_the_new_leader_before_one_that_was_refused()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(PassingTests.Produced((ProduceRequest)r.Message)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        await cluster.Brokers[2].DieAsync();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await ProduceOrderTests.WriteAsync(client, partition: 2, sequence: 181));

        var moved = cluster.Brokers[0].Topics[0].Partitions[2];
        (moved.LeaderId, moved.LeaderEpoch) = (2, 2);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await ProduceOrderTests.WriteAsync(client, partition: 2, sequence: 182));
        Assert.Empty(cluster.Brokers[1].RequestsOf(ApiKey.Produce));

        // The gateway's own check of the cluster may have brought back the old leader. A client then gets one more error.
        await Wait.UntilAsync(async () => await ProduceOrderTests.WriteAsync(client, partition: 2, sequence: 181) == ErrorCode.None);
        Assert.Equal(ErrorCode.None, await ProduceOrderTests.WriteAsync(client, partition: 2, sequence: 182));
        Assert.Equal(2, cluster.Brokers[1].RequestsOf(ApiKey.Produce).Count());
    }

    private static ProduceRequest Produce(int partition, int bytes = 1) => new()
    {
        Acks = -1, TopicData = [new() { Name = "t", PartitionData = [new() { Index = partition, Records = new WireRecords(new byte[bytes]) }] }],
    };

    [Fact]
    public async Task A_fetch_is_answered_by_the_first_broker_with_data_and_the_others_go_on_waiting()
    {
        await using var cluster = new Cluster(2);
        var quiet = new TaskCompletionSource<IWireMessage?>();
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 10));
        cluster.Brokers[1].Answer = r => new(quiet.Task);
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        for (var offset = 0; offset < 5; offset++)
        {
            // Partition 0 moves on, partition 1 stands still.
            var answer = await Door.CallAsync<FetchResponse>(client, 12, Fetch(offset, 0));
            var partitions = answer.Responses.SelectMany(t => t.Partitions).ToDictionary(p => p.PartitionIndex);
            Assert.Equal(10, partitions[0].Records.LengthBytes);
            Assert.Equal((0, (short)0), (partitions[1].Records.LengthBytes, partitions[1].ErrorCode));
            Assert.Equal(0, answer.SessionId);
        }

        Assert.Equal(5, cluster.Brokers[0].RequestsOf(ApiKey.Fetch).Count());
        await Wait.UntilAsync(() => cluster.Brokers[1].RequestsOf(ApiKey.Fetch).Any());
        var waiting = (FetchRequest)Assert.Single(cluster.Brokers[1].RequestsOf(ApiKey.Fetch)).Message;

        // What the second broker then has reaches the client with its next fetch, though that was asked before.
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 0));
        quiet.SetResult(Fetched(waiting, 20));
        var last = await Door.CallAsync<FetchResponse>(client, 12, Fetch(5, 0));
        Assert.Equal(20, last.Responses.SelectMany(t => t.Partitions).Single(p => p.PartitionIndex == 1).Records.LengthBytes);
        Assert.Single(cluster.Brokers[1].RequestsOf(ApiKey.Fetch));
    }

    /// <summary>The gateway lowers MaxBytes while it has little free memory. If the next fetch did not reuse the pending ones, these would delay it.</summary>
    [Fact]
    public async Task A_fetch_goes_on_waiting_although_the_next_one_may_return_fewer_bytes()
    {
        await using var cluster = new Cluster(2);
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 10));
        cluster.Brokers[1].Answer = r => new(new TaskCompletionSource<IWireMessage?>().Task);
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        for (var offset = 0; offset < 5; offset++)
        {
            var fetch = Fetch(offset, 0);
            fetch.MaxBytes = 1_000_000 - (1000 * offset);
            await Door.CallAsync<FetchResponse>(client, 12, fetch);
        }

        await Wait.UntilAsync(() => cluster.Brokers[1].RequestsOf(ApiKey.Fetch).Any());
        Assert.Single(cluster.Brokers[1].RequestsOf(ApiKey.Fetch));
    }

    /// <summary>If a Fetch response lacks a requested partition, Java clients discard the whole response with all its records.</summary>
    [Fact]
    public async Task A_throttled_broker_names_no_partition_and_the_others_records_arrive()
    {
        await using var cluster = new Cluster(2);
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 10));
        cluster.Brokers[1].Answer = r => new(new FetchResponse { ThrottleTimeMs = 700 });
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        using var late = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        FetchResponse answer;
        do
        {
            Assert.False(late.IsCancellationRequested, "the client is not throttled");
            answer = await Door.CallAsync<FetchResponse>(client, 12, Fetch(0, 0));
            Assert.Equal([(0, 10, 0), (1, 0, 0)], answer.Responses.SelectMany(t => t.Partitions).Select(p => (p.PartitionIndex, p.Records.LengthBytes, (int)p.ErrorCode)).Order());
        }
        while (answer.ThrottleTimeMs == 0);
        Assert.Equal(700, answer.ThrottleTimeMs);

        // Both brokers throttle: the client gets no records, waits, and repeats the request.
        cluster.Brokers[0].Answer = r => new(new FetchResponse { ThrottleTimeMs = 300 });
        answer = await Door.CallAsync<FetchResponse>(client, 12, Fetch(1, 0));
        Assert.Equal([(0, 0), (1, 0)], answer.Responses.SelectMany(t => t.Partitions).Select(p => (p.PartitionIndex, p.Records.LengthBytes)).Order());
        Assert.Equal(700, answer.ThrottleTimeMs);
    }

    [Fact]
    public async Task A_client_learns_that_a_broker_throttles_it_although_another_broker_answered_first()
    {
        await using var cluster = new Cluster(2);
        var throttled = new TaskCompletionSource<IWireMessage?>();
        var fetches = 0;
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 10));
        cluster.Brokers[1].Answer = r => Interlocked.Increment(ref fetches) == 1 ? new(throttled.Task) : new(Fetched((FetchRequest)r.Message, 0));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        Assert.Equal(0, (await Door.CallAsync<FetchResponse>(client, 12, Fetch(0, 0))).ThrottleTimeMs);

        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 0));
        throttled.SetResult(new FetchResponse { ThrottleTimeMs = 700 });
        Assert.Equal(700, (await Door.CallAsync<FetchResponse>(client, 12, Fetch(1, 0))).ThrottleTimeMs);
    }

    [Fact]
    public async Task Only_the_brokers_that_are_asked_share_the_limits_of_a_fetch()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll(r => new(Fetched((FetchRequest)r.Message, 0)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var fetch = Fetch(0, 0);
        (fetch.MinBytes, fetch.MaxBytes) = (300, 600);
        await Door.CallAsync<FetchResponse>(client, 12, fetch);
        var part = (FetchRequest)Assert.Single(cluster.Brokers[0].RequestsOf(ApiKey.Fetch)).Message;
        Assert.Equal((150, 300), (part.MinBytes, part.MaxBytes));
    }

    /// <summary>librdkafka closes the connection if a response is much longer than it has asked for.</summary>
    [Fact]
    public async Task Only_the_first_batch_exceeds_the_limit_although_each_broker_returns_one()
    {
        await using var cluster = new Cluster(2);
        cluster.AnswerAll(r => new(Fetched((FetchRequest)r.Message, 900)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var offsets = new long[2];
        while (offsets.Min() < 20)
        {
            var fetch = Fetch(offsets[0], offsets[1]);
            fetch.MaxBytes = 1000;
            var answer = await Door.CallAsync<FetchResponse>(client, 12, fetch);
            offsets[Assert.Single(answer.Responses.SelectMany(t => t.Partitions), p => p.Records.LengthBytes > 0).PartitionIndex]++;
        }
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(300, false)]
    public async Task A_long_wait_is_divided_so_that_a_seek_need_not_wait_for_it(int minBytes, bool isDivided)
    {
        await using var cluster = new Cluster(2);
        cluster.AnswerAll(r => new(Fetched((FetchRequest)r.Message, 0)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var fetch = Fetch(0, 0);
        (fetch.MinBytes, fetch.MaxWaitMs) = (minBytes, 600_000);
        await Door.CallAsync<FetchResponse>(client, 12, fetch);
        Assert.All(cluster.Brokers, broker => Assert.Equal(isDivided, ((FetchRequest)broker.RequestsOf(ApiKey.Fetch).First().Message).MaxWaitMs <= 500));
    }

    [Fact]
    public async Task An_error_of_one_brokers_whole_answer_costs_its_partitions_and_no_others()
    {
        await using var cluster = new Cluster(2);
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 0));
        cluster.Brokers[1].Answer = r => new(new FetchResponse { ErrorCode = (short)ErrorCode.UnknownServerError });
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var answer = await Door.CallAsync<FetchResponse>(client, 12, Fetch(0, 0));
        Assert.Equal(0, answer.ErrorCode);
        Assert.Equal([(0, ErrorCode.None), (1, ErrorCode.NotLeaderOrFollower)], answer.Responses.SelectMany(t => t.Partitions).Select(p => (p.PartitionIndex, (ErrorCode)p.ErrorCode)).Order());
    }

    [Fact]
    public async Task A_fetch_that_moved_on_does_not_get_what_the_older_one_asked_for()
    {
        await using var cluster = new Cluster(2);
        var quiet = new TaskCompletionSource<IWireMessage?>();
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 10));
        cluster.Brokers[1].Answer = r => r.Message is FetchRequest f && f.Topics[0].Partitions[0].FetchOffset == 0 ? new(quiet.Task) : new(Fetched((FetchRequest)r.Message, 30));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        await Door.CallAsync<FetchResponse>(client, 12, Fetch(0, 0));
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 0));
        var moved = Door.CallAsync<FetchResponse>(client, 12, Fetch(1, 7));
        quiet.SetResult(Fetched(Fetch(0, 0), 20));
        Assert.Equal(30, (await moved).Responses.SelectMany(t => t.Partitions).Single(p => p.PartitionIndex == 1).Records.LengthBytes);
    }

    [Fact]
    public async Task A_clients_session_has_one_at_each_broker_and_closes_them()
    {
        await using var cluster = new Cluster(2);
        cluster.AnswerAll((broker, r) => new(InSession(broker, (FetchRequest)r.Message)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var opening = Fetch(0, 0);
        opening.SessionEpoch = 0;
        var id = (await Door.CallAsync<FetchResponse>(client, 12, opening)).SessionId;

        var idle = await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { SessionId = id, SessionEpoch = 1 });
        Assert.Equal((0, id, 0), (idle.ErrorCode, idle.SessionId, idle.Responses.Count));
        Assert.Equal((short)ErrorCode.InvalidFetchSessionEpoch, (await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { SessionId = id, SessionEpoch = 1 })).ErrorCode);
        Assert.Equal(0, (await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { SessionId = id, SessionEpoch = -1 })).SessionId);
        foreach (var broker in cluster.Brokers)
        {
            await Wait.UntilAsync(() => broker.RequestsOf(ApiKey.Fetch).Count() == 3);
            Assert.Equal(
                [(0, 0, 1), (broker.NodeId, 1, 0), (broker.NodeId, -1, 0)],
                broker.RequestsOf(ApiKey.Fetch).Select(r => (FetchRequest)r.Message).Select(fetch => (fetch.SessionId, fetch.SessionEpoch, fetch.Topics.Count)));
        }
    }

    /// <summary>The client may get its metadata from another gateway, and need not name the partition again.</summary>
    [Fact]
    public async Task A_partition_of_a_session_follows_its_leader()
    {
        await using var cluster = new Cluster(2);
        cluster.AnswerAll((broker, r) => new(InSession(broker, (FetchRequest)r.Message)));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        var opening = Fetch(0, 0);
        opening.SessionEpoch = 0;
        var id = (await Door.CallAsync<FetchResponse>(client, 12, opening)).SessionId;

        var moved = cluster.Brokers[0].Topics[0].Partitions[1];
        (moved.LeaderId, moved.LeaderEpoch) = (1, 2);
        cluster.Brokers[0].Answer = r => new(InSession(cluster.Brokers[0], (FetchRequest)r.Message, bytes: 10));
        cluster.Brokers[1].Answer = _ => new(new FetchResponse
        {
            SessionId = 2, Responses = [new() { Topic = "demo.t", Partitions = [new() { PartitionIndex = 1, ErrorCode = (short)ErrorCode.NotLeaderOrFollower }] }],
        });
        foreach (var (epoch, error, bytes) in new[] { (1, ErrorCode.NotLeaderOrFollower, 0), (2, ErrorCode.None, 10) })
        {
            var answer = await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { SessionId = id, SessionEpoch = epoch });
            var partition = Assert.Single(Assert.Single(answer.Responses, topic => topic.Topic == "t").Partitions);
            Assert.Equal((1, error, bytes), (partition.PartitionIndex, (ErrorCode)partition.ErrorCode, partition.Records.LengthBytes));
        }
    }

    [Fact]
    public async Task A_broker_that_dies_between_two_fetches_costs_its_partitions_and_not_the_connection()
    {
        await using var cluster = new Cluster(2);
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 10));
        cluster.Brokers[1].Answer = r => new(new TaskCompletionSource<IWireMessage?>().Task);
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        await Door.CallAsync<FetchResponse>(client, 12, Fetch(0, 0));
        await Wait.UntilAsync(() => cluster.Brokers[1].RequestsOf(ApiKey.Fetch).Any());
        await cluster.Brokers[1].DieAsync();
        cluster.Brokers[0].Answer = r => new(Fetched((FetchRequest)r.Message, 0));
        var answer = await Door.CallAsync<FetchResponse>(client, 12, Fetch(1, 0));
        Assert.Equal([(0, ErrorCode.None), (1, ErrorCode.NotLeaderOrFollower)], answer.Responses.SelectMany(t => t.Partitions).Select(p => (p.PartitionIndex, (ErrorCode)p.ErrorCode)).Order());
    }

    [Fact]
    public async Task Groups_go_to_their_coordinators_and_are_listed_from_all()
    {
        await using var cluster = new Cluster(3);
        cluster.AnswerAll((broker, r) => new(r.Message switch
        {
            FindCoordinatorRequest f => new FindCoordinatorResponse { Coordinators = f.CoordinatorKeys.ConvertAll(k => new FindCoordinatorResponse.Coordinator { Key = k, NodeId = k[^1] - '0', Host = "x", Port = 1 }) },
            HeartbeatRequest => new HeartbeatResponse(),
            DescribeGroupsRequest d => new DescribeGroupsResponse { Groups = d.Groups.ConvertAll(g => new DescribeGroupsResponse.DescribedGroup { GroupId = g, GroupState = $"at {broker.NodeId}" }) },

            // While a group gets another coordinator, several brokers may list it.
            ListGroupsRequest => new ListGroupsResponse { Groups = [new() { GroupId = $"demo.g{broker.NodeId}" }, new() { GroupId = "demo.g1" }, new() { GroupId = "acme.g" }] },
            _ => null,
        }));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);

        // The gateway looks up a coordinator that it does not know.
        Assert.Equal(0, (await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "g3" })).ErrorCode);
        var found = await Door.CallAsync<FindCoordinatorResponse>(client, 4, new FindCoordinatorRequest { CoordinatorKeys = ["g1", "g2", "g3"] });
        Assert.All(found.Coordinators, c => Assert.Equal((Door.NodeId, door.Node.EndPoint.Port), (c.NodeId, c.Port)));
        Assert.Equal(0, (await Door.CallAsync<HeartbeatResponse>(client, 4, new HeartbeatRequest { GroupId = "g3" })).ErrorCode);
        Assert.Equal(2, cluster.Brokers[2].RequestsOf(ApiKey.Heartbeat).Count());
        var described = await Door.CallAsync<DescribeGroupsResponse>(client, 5, new DescribeGroupsRequest { Groups = ["g1", "g2", "g3", "g9"] });
        Assert.Equal([("g1", "at 1", 0), ("g2", "at 2", 0), ("g3", "at 3", 0), ("g9", "", 16)], described.Groups.Select(g => (g.GroupId, g.GroupState, (int)g.ErrorCode)).Order());
        var listed = await Door.CallAsync<ListGroupsResponse>(client, 4, new ListGroupsRequest());
        Assert.Equal(["g1", "g2", "g3"], listed.Groups.Select(g => g.GroupId).Order());
    }

    /// <summary>librdkafka repeats OffsetFetch after COORDINATOR_LOAD_IN_PROGRESS, but not after the errors of the old coordinator.</summary>
    /// <param name="refusal">What the old coordinator answers; null if it is dead.</param>
    [Theory]
    [InlineData(7, ErrorCode.NotCoordinator)]
    [InlineData(9, ErrorCode.NotCoordinator)]
    [InlineData(9, ErrorCode.CoordinatorNotAvailable)]
    [InlineData(7, null)]
    [InlineData(9, null)]
    public async Task A_client_gets_its_offsets_from_a_new_coordinator_by_repeating_the_request(short version, ErrorCode? refusal)
    {
        var coordinator = 2;
        await using var cluster = new Cluster(3);
        cluster.AnswerAll((broker, r) =>
        {
            var error = (short)(broker.NodeId == coordinator ? ErrorCode.None : refusal ?? ErrorCode.UnknownServerError);
            return new(r.Message switch
            {
                FindCoordinatorRequest => new FindCoordinatorResponse { Coordinators = [new() { Key = "demo.g", NodeId = coordinator, Host = "x", Port = 1 }] },
                OffsetFetchRequest when r.Version < 8 => new OffsetFetchResponse { ErrorCode = error },
                OffsetFetchRequest => new OffsetFetchResponse { Groups = [new() { GroupId = "demo.g", ErrorCode = error }] },
                _ => null,
            });
        });
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await cluster.ClientAsync(door);
        Assert.Equal(ErrorCode.None, await FetchOffsetsAsync());

        coordinator = 3;
        await (refusal is null ? cluster.Brokers[1].DieAsync() : Task.CompletedTask);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await FetchOffsetsAsync());
        await Wait.UntilAsync(async () => await FetchOffsetsAsync() == ErrorCode.None);
        Assert.Single(cluster.Brokers[2].RequestsOf(ApiKey.OffsetFetch));

        async Task<ErrorCode> FetchOffsetsAsync()
        {
            OffsetFetchRequest request = version < 8 ? new() { GroupId = "g", Topics = null } : new() { Groups = [new() { GroupId = "g", Topics = null }] };
            var answer = await Door.CallAsync<OffsetFetchResponse>(client, version, request);
            return (ErrorCode)(version < 8 ? answer.ErrorCode : Assert.Single(answer.Groups).ErrorCode);
        }
    }

    /// <summary>If a region has several gateways, a client may get its metadata from one and produce through another.</summary>
    [Fact]
    public async Task Leaders_that_the_gateway_has_not_seen_or_that_have_moved_are_looked_up_and_requests_keep_their_order()
    {
        await using var cluster = new Cluster(3);
        var topics = cluster.Brokers[0].Topics;

        // The brokers answer the gateway's own metadata requests without the topic, so the gateway knows no leaders.
        cluster.Brokers.ForEach(b => b.Topics = []);
        var leader = 1;
        cluster.AnswerAll((broker, r) =>
        {
            if (r.Message is not ProduceRequest request)
            {
                var metadata = broker.DefaultMetadata();
                metadata.Topics = topics;
                return new(metadata);
            }

            var answer = PassingTests.Produced(request);
            answer.Responses[0].PartitionResponses[0].ErrorCode = (short)(broker.NodeId == leader ? ErrorCode.None : ErrorCode.NotLeaderOrFollower);
            return new(answer);
        });
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await door.ConnectAsync();
        var answers = Enumerable.Range(1, 5).Select(bytes => Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 0, bytes))).ToList();
        Assert.All(await Task.WhenAll(answers), a => Assert.Equal(0, a.Responses[0].PartitionResponses[0].ErrorCode));
        Assert.Equal([1, 2, 3, 4, 5], cluster.Brokers[0].RequestsOf(ApiKey.Produce).Select(r => ((ProduceRequest)r.Message).TopicData[0].PartitionData[0].Records.LengthBytes));

        leader = 2;
        var moved = topics[0].Partitions[0];
        (moved.LeaderId, moved.LeaderEpoch) = (2, 2);
        Assert.Equal((short)ErrorCode.NotLeaderOrFollower, (await Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 0))).Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Equal(0, (await Door.CallAsync<ProduceResponse>(client, 9, Produce(partition: 0))).Responses[0].PartitionResponses[0].ErrorCode);
    }

    /// <summary>Only the broker that made a change is sure to know it. Other brokers may learn of it later.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Changes_go_to_the_broker_that_answers_the_next_question_or_to_the_controller_that_alone_takes_them(bool isKRaft)
    {
        await using var cluster = new Cluster(3);
        var versions = MessageCatalog.All.Where(api => isKRaft || api.Key != ApiKey.DescribeQuorum)
            .Select(api => new ApiVersionsResponse.ApiVersion { ApiKey = (short)api.Key, MinVersion = api.Versions.Min, MaxVersion = api.Versions.Max }).ToList();
        cluster.Brokers.ForEach(b => (b.Versions, b.ControllerId) = (versions, 3));
        cluster.AnswerAll(r => new(r.Message is CreateTopicsRequest ? new CreateTopicsResponse() : new MetadataResponse()));
        await using var door = await Door.OpenAsync(cluster.Brokers[0]);
        await using var client = await door.ConnectAsync();
        await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest { Topics = [new() { Name = "n", NumPartitions = 1, ReplicationFactor = 1 }] });
        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "n" }] });
        var changed = Assert.Single(cluster.Brokers, b => b.RequestsOf(ApiKey.CreateTopics).Any());
        var asked = Assert.Single(cluster.Brokers, b => b.RequestsOf(ApiKey.Metadata).Any(r => r.ClientId == "test"));
        Assert.Equal(isKRaft ? asked.NodeId : 3, changed.NodeId);
    }

    private static FetchRequest Fetch(long first, long second) => new()
    {
        MaxWaitMs = 60_000,
        MinBytes = 1,
        Topics = [new() { Topic = "t", Partitions = [new() { Partition = 0, FetchOffset = first, PartitionMaxBytes = 100 }, new() { Partition = 1, FetchOffset = second, PartitionMaxBytes = 100 }] }],
    };

    private static FetchResponse Fetched(FetchRequest request, int bytes) => new()
    {
        Responses = request.Topics.ConvertAll(t => new FetchResponse.FetchableTopicResponse
        {
            Topic = t.Topic.StartsWith("demo.", StringComparison.Ordinal) ? t.Topic : "demo." + t.Topic,
            Partitions = [.. t.Partitions.Where(p => p.Partition < 2).Select(p => new FetchResponse.FetchableTopicResponse.PartitionData { PartitionIndex = p.Partition, HighWatermark = 5, Records = new WireRecords(new byte[bytes]) })],
        }),
    };

    /// <summary>The broker's session has the broker's id.</summary>
    private static FetchResponse InSession(FakeBroker broker, FetchRequest request, int bytes = 0)
    {
        var response = Fetched(request, bytes);
        response.SessionId = request.SessionEpoch < 0 ? 0 : broker.NodeId;
        return response;
    }

    /// <summary>Brokers 1 to n; partition p of topic "t" is led by broker 1 + p modulo 3.</summary>
    private sealed class Cluster : IAsyncDisposable
    {
        public Cluster(int size)
        {
            for (var i = 1; i <= size; i++)
            {
                _ = new FakeBroker(i, Brokers);
            }

            var topic = new MetadataResponse.MetadataResponseTopic
            {
                Name = "demo.t",
                TopicId = Guid.NewGuid(),
                Partitions = [.. Enumerable.Range(0, 6).Select(p => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = p, LeaderId = Leader(p), LeaderEpoch = 1 })],
            };
            Brokers.ForEach(b => b.Topics = [topic]);
        }

        public List<FakeBroker> Brokers { get; } = [];

        public static int Leader(int partition) => 1 + (partition % 3);

        public void AnswerAll(Func<FakeBroker.Received, ValueTask<IWireMessage?>> answer) => Brokers.ForEach(b => b.Answer = answer);

        public void AnswerAll(Func<FakeBroker, FakeBroker.Received, ValueTask<IWireMessage?>> answer) => Brokers.ForEach(b => b.Answer = r => answer(b, r));

        /// <summary>A client that has asked for Metadata, as clients do before anything else.</summary>
        public async Task<FrameClient> ClientAsync(Door door)
        {
            var client = await door.ConnectAsync("default-metadata");
            await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [new() { Name = "t" }] });
            return client;
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var broker in Brokers)
            {
                await broker.DisposeAsync();
            }
        }
    }
}
