using System.Buffers.Binary;
using Federation.Core.Fetching;
using Federation.Core.Routing;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Answer = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Tests.Unit.Gateway;

/// <summary>A client's fetches, divided among three brokers that keep sessions as Kafka does.</summary>
public sealed class ClientFetchesTests
{
    private const short Version = 12;

    [Fact]
    public void Idle_partitions_are_named_in_no_request_and_in_no_response()
    {
        var world = new World(partitions: 5000);
        Assert.Equal(5000, world.Fetch().Count);
        world.Named = 0;
        Assert.Empty(world.Fetch());
        Assert.Equal(0, world.Named);

        world.Ends[77] = 3;
        Assert.Equal(77, Assert.Single(world.Fetch()).PartitionIndex);
        Assert.Empty(world.Fetch());
        Assert.Equal((1, 3), (world.Named, world.Positions[77]));
    }

    [Theory]
    [InlineData(900, 1)]
    [InlineData(6, 12)]
    public void A_client_without_a_session_gets_sessions_with_the_brokers_if_it_has_many_partitions(int partitions, int named)
    {
        var world = new World(partitions) { UsesSession = false };
        world.Fetch();
        world.Fetch();
        (world.Named, world.Ends[5]) = (0, 3);
        Assert.Equal((partitions, partitions), (world.Fetch().Count, world.Fetch().Count));
        Assert.Equal((named, 3, 3), (world.Named, world.Positions[5], world.HighWatermarks[5]));
    }

    [Fact]
    public void Partitions_take_turns_at_a_broker_without_room_for_a_session()
    {
        var world = new World(partitions: 9) { HasRoom = false, PartitionsPerAnswer = 1 };
        world.Fetch();
        Array.Fill(world.Ends, 1);
        var first = world.Fetch();
        Array.Fill(world.Ends, 2);
        Assert.Equal(Enumerable.Range(0, 9), first.Concat(world.Fetch()).Concat(world.Fetch()).Where(p => p.Records.LengthBytes > 0).Select(p => p.PartitionIndex).Order());
    }

    [Theory]
    [InlineData(5, 1, Version, 0, ErrorCode.None)]
    [InlineData(6, 1, Version, 0, ErrorCode.FetchSessionIdNotFound)]
    [InlineData(0, 1, Version, 0, ErrorCode.FetchSessionIdNotFound)]
    [InlineData(5, 2, Version, 0, ErrorCode.InvalidFetchSessionEpoch)]
    [InlineData(5, -2, Version, 0, ErrorCode.InvalidFetchSessionEpoch)]
    [InlineData(5, 1, 13, 0, ErrorCode.FetchSessionTopicIdError)]
    [InlineData(5, 1, Version, 1, ErrorCode.FetchSessionIdNotFound)]
    public void Only_the_next_request_continues_a_session(int id, int epoch, short version, sbyte isolation, ErrorCode expected)
    {
        var fetches = new ClientFetches(Version, isolationLevel: 0);
        fetches.Update(new() { SessionEpoch = 0, Topics = [new() { Topic = "t", Partitions = [new()] }] }, newSessionId: 5);
        Assert.Equal(expected, fetches.Check(new() { SessionId = id, SessionEpoch = epoch, IsolationLevel = isolation }, version));
    }

    /// <summary><see cref="World.Fetch"/> checks each response as the Java client does, and that records begin at the client's position.</summary>
    [Fact]
    public void A_client_reads_everything_in_order_whatever_changes_between_its_fetches()
    {
        for (ulong seed = 1; seed <= 300; seed++)
        {
            var random = new Prng(seed);

            // With about 32 partitions at each broker, the sessions for a client without one begin and end.
            var world = new World(seed % 8 == 0 ? 100 : 8) { UsesSession = seed % 4 != 0, PartitionsPerAnswer = 1 + random.Next(4) };
            for (var step = 0; step < 150; step++)
            {
                world.Disturb(random);
                world.Fetch(arrives: () => random.Chance(0.6));
            }

            (world.Down, world.HasRoom) = (0, true);
            world.Paused.Clear();
            for (var step = 0; step < 60; step++)
            {
                world.Fetch();
            }

            Assert.True(world.Positions.SequenceEqual(world.Ends) && world.HighWatermarks.SequenceEqual(world.Ends), $"seed {seed}");
        }
    }

    /// <summary>The client, the gateway's host and the brokers. A broker makes its answer at once, but the answer may arrive during a later fetch.</summary>
    private sealed class World(int partitions)
    {
        private readonly ClientFetches _fetches = new(Version, isolationLevel: 0);
        private readonly int[] _leaders = [.. Enumerable.Range(0, partitions).Select(static p => 1 + (p % 3))];
        private readonly Dictionary<BrokerFetches, FetchResponse?> _open = [];
        private readonly Dictionary<int, Session> _sessions = [];
        private Dictionary<int, long> _sent = [];
        private (int Id, int Epoch) _session;
        private int _ids;

        public long[] Ends { get; } = new long[partitions];

        public long[] Positions { get; } = new long[partitions];

        public long[] HighWatermarks { get; } = new long[partitions];

        public HashSet<int> Paused { get; } = [];

        public bool UsesSession { get; init; } = true;

        public int PartitionsPerAnswer { get; init; } = int.MaxValue;

        public bool HasRoom { get; set; } = true;

        /// <summary>The broker that cannot be reached; 0 for none.</summary>
        public int Down { get; set; }

        /// <summary>How many partitions the requests to brokers have named.</summary>
        public int Named { get; set; }

        public void Disturb(Prng random)
        {
            var partition = random.Next(partitions);
            Action change = random.Next(14) switch
            {
                0 => () => Positions[partition] = random.Next((int)Ends[partition] + 1),
                1 => () => Paused.Add(partition),
                2 or 3 => () => Paused.Remove(partition),
                4 => () => _leaders[partition] = 1 + random.Next(3),
                5 => () => _sessions.Remove(1 + random.Next(3)),
                6 => () => Down = random.Next(8),
                7 => () => HasRoom = random.Chance(0.7),
                8 => () => _session = (_session.Id, 0),
                _ => () => Ends[partition]++,
            };
            change();
        }

        public List<Answer> Fetch(Func<bool>? arrives = null)
        {
            var request = NextRequest();
            Assert.Equal(ErrorCode.None, _fetches.Check(request, Version));
            _fetches.Update(request, ++_ids);
            var routes = Routes();
            foreach (var ended in _fetches.Route(routes, routes.Brokers[1]))
            {
                _open.Remove(ended);
            }

            foreach (var broker in _fetches.Brokers)
            {
                Ask(broker, request);
                while (_open.ContainsKey(broker) && arrives?.Invoke() != false && _open.Remove(broker, out var answer) && _fetches.Take(broker, answer) == FetchOutcome.AskAgain)
                {
                    Ask(broker, request);
                }
            }

            var answers = _fetches.Respond().SelectMany(static topic => topic.Partitions).ToList();
            var named = answers.Select(static p => p.PartitionIndex).Order().ToList();
            Assert.Equal(_sent.Keys.Where(p => ClientFetches.IsFull(request) || named.Contains(p)).Order(), named);
            foreach (var answer in answers.Where(static p => p.ErrorCode == 0))
            {
                HighWatermarks[answer.PartitionIndex] = answer.HighWatermark;
                if (answer.Records.LengthBytes > 0)
                {
                    Assert.Equal(Positions[answer.PartitionIndex], BinaryPrimitives.ReadInt64BigEndian(answer.Records.Memory.Span));
                    Positions[answer.PartitionIndex] = answer.HighWatermark;
                }
            }

            _session = (_fetches.SessionId, _fetches.SessionId == 0 ? 0 : _session.Epoch + 1);
            return answers;
        }

        private FetchRequest NextRequest()
        {
            var before = _session.Epoch > 0 ? _sent : [];
            _sent = Enumerable.Range(0, partitions).Except(Paused).ToDictionary(static p => p, p => Positions[p]);
            return new()
            {
                SessionId = _session.Id,
                SessionEpoch = UsesSession ? _session.Epoch : -1,
                Topics = [new() { Topic = "t", Partitions = [.. _sent.Except(before).Select(static p => new FetchRequest.FetchTopic.FetchPartition { Partition = p.Key, FetchOffset = p.Value })] }],
                ForgottenTopicsData = [new() { Topic = "t", Partitions = [.. before.Keys.Except(_sent.Keys)] }],
            };
        }

        private RouteTable Routes() => RouteTable.Empty.Merge(new()
        {
            Brokers = [.. Enumerable.Range(1, 3).Select(static id => new MetadataResponse.MetadataResponseBroker { NodeId = id })],
            Topics =
            [
                new()
                {
                    Name = "t", Partitions = [.. _leaders.Select(static (id, p) => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = p, LeaderId = id })],
                },
            ],
        });

        private void Ask(BrokerFetches broker, FetchRequest client)
        {
            if (!broker.IsEmpty && !_open.ContainsKey(broker))
            {
                var request = _fetches.NextRequest(broker, client);
                _open[broker] = broker.Address.NodeId == Down ? null : Serve(broker.Address.NodeId, request);
            }
        }

        private FetchResponse Serve(int broker, FetchRequest request)
        {
            var session = ClientFetches.IsFull(request) ? _sessions[broker] = new(HasRoom && request.SessionEpoch == 0 ? ++_ids : 0) : _sessions.GetValueOrDefault(broker);
            if (session is null)
            {
                return new() { ErrorCode = (short)ErrorCode.FetchSessionIdNotFound };
            }

            Assert.True(ClientFetches.IsFull(request) || (request.SessionId, request.SessionEpoch) == (session.Id, ++session.Epoch));
            foreach (var asked in request.Topics.SelectMany(static topic => topic.Partitions))
            {
                Named++;
                session.Offsets[asked.Partition] = asked.FetchOffset;
            }

            foreach (var forgotten in request.ForgottenTopicsData.SelectMany(static topic => topic.Partitions))
            {
                Assert.True(session.Offsets.Remove(forgotten));
                session.Told.Remove(forgotten);
            }

            List<Answer> answers = [];
            var room = PartitionsPerAnswer;
            foreach (var (partition, offset) in session.Offsets)
            {
                var (isLeader, records) = (_leaders[partition] == broker, new byte[sizeof(long)]);
                var hasRecords = isLeader && offset < Ends[partition] && room-- > 0;
                BinaryPrimitives.WriteInt64BigEndian(records, offset);
                if (!isLeader || hasRecords || session.Told.GetValueOrDefault(partition, -1) != Ends[partition])
                {
                    session.Told[partition] = isLeader ? Ends[partition] : -1;
                    answers.Add(new()
                    {
                        PartitionIndex = partition, ErrorCode = (short)(isLeader ? ErrorCode.None : ErrorCode.NotLeaderOrFollower), HighWatermark = session.Told[partition],
                        Records = hasRecords ? new WireRecords(records) : WireRecords.Empty,
                    });
                }
            }

            return new() { SessionId = session.Id, Responses = [new() { Topic = "t", Partitions = answers }] };
        }

        private sealed class Session(int id)
        {
            public int Id => id;

            public int Epoch { get; set; }

            public Dictionary<int, long> Offsets { get; } = [];

            public Dictionary<int, long> Told { get; } = [];
        }
    }
}
