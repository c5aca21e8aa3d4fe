using Federation.Core.Routing;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.ProduceRequest.TopicProduceData;

namespace Tests.Simulation.Routing;

/// <summary>
/// The connections of a gateway. Where a batch goes, and whether it goes, is decided by the gateway's own <see cref="RouteTable"/>, <see cref="LeaderSplit"/> and
/// <see cref="ProduceOrder"/>.
/// </summary>
internal sealed class SimulatedGateway(RoutingSimulation world, PlantedBug bug)
{
    private RouteTable _routes = RouteTable.Empty;
    private Connection? _connection;

    /// <summary>The topic's home, as far as the gateway knows.</summary>
    public RegionId Home { get; set; } = RoutingSimulation.Regions[0];

    public long OverQuotaUntilMs { get; set; }

    public void LearnLeaders() => _routes = _routes.Merge(world.Topic.Metadata());

    /// <summary>Ends the connections to a killed broker.</summary>
    public void Disconnect(ProduceTarget broker)
    {
        if (_connection is { } connection && connection.Links.Remove(broker, out var link))
        {
            link.IsBroken = true;
            link.Unanswered.ForEach(static exchange => exchange.IsLost = true);
            connection.Flush();
        }
    }

    /// <summary>Opens the client's connection, and returns the function that sends a request on it.</summary>
    /// <param name="answered">Gets the answers in the order of the requests, and null when the connection is closed.</param>
    public Action<ProduceRequest> Connect(Action<ProduceResponse?> answered)
    {
        var (requests, answers) = (world.Pipe(), world.Pipe());
        var connection = _connection = new(new() { Bug = bug }, answer => answers(() => answered(answer)));
        return request => requests(() => Receive(connection, request));
    }

    private static ProduceResponse Answer(List<Topic> topics, Func<Topic.PartitionProduceData, ErrorCode> error) => new()
    {
        Responses = topics.ConvertAll(topic => new ProduceResponse.TopicProduceResponse
        {
            Name = topic.Name,
            PartitionResponses = topic.PartitionData.ConvertAll(p => new ProduceResponse.TopicProduceResponse.PartitionProduceResponse { Index = p.Index, ErrorCode = (short)error(p) }),
        }),
    };

    private void Receive(Connection connection, ProduceRequest request)
    {
        if (connection.IsClosed)
        {
            return;
        }

        var exchange = new Exchange(request, connection.Order.Receive());
        connection.Exchanges.Enqueue(exchange);
        if (world.NowMs < OverQuotaUntilMs)
        {
            // The quota is checked at once, also while earlier requests wait for a look-up.
            request.TopicData[0].PartitionData.ForEach(p => connection.Order.Refuse(exchange.Written, SimulatedTopic.Name, Guid.Empty, p, ErrorCode.NotEnoughReplicas));
            exchange.Response = Answer(request.TopicData, static _ => ErrorCode.NotEnoughReplicas);
            connection.Flush();
            return;
        }

        connection.Waiting.Enqueue(exchange);
        if (connection.Waiting.Count == 1)
        {
            ServeWaiting(connection);
        }
    }

    private void ServeWaiting(Connection connection)
    {
        while (!connection.IsClosed && connection.Waiting.Count > 0)
        {
            if (!_routes.Knows(SimulatedTopic.Name, Guid.Empty))
            {
                var metadata = world.Topic.Metadata();
                world.After(world.Random.Next(30), () =>
                {
                    _routes = _routes.Merge(metadata);
                    ServeWaiting(connection);
                });
                return;
            }

            Serve(connection, connection.Waiting.Dequeue());
        }
    }

    private void Serve(Connection connection, Exchange exchange)
    {
        // Each request of librdkafka has one partition.
        var (nodeId, topics) = LeaderSplit.ByLeader(
            exchange.Request.TopicData,
            static topic => topic.PartitionData,
            (topic, partition) => _routes.TryLeader(topic.Name, partition.Index, out var leader) ? leader : 1,
            static (topic, partitions) => new Topic { Name = topic.Name, PartitionData = partitions }).Single();
        var broker = new ProduceTarget(Home, nodeId);
        if (!connection.Order.Forward(exchange.Written, new() { TopicData = topics }, broker) || !world.Topic.IsUp(broker))
        {
            world.After(world.Random.Next(3), () => Finish(connection, exchange, Answer(topics, static _ => ErrorCode.NotLeaderOrFollower)));
            return;
        }

        if (!connection.Links.TryGetValue(broker, out var link))
        {
            connection.Links[broker] = link = new(world.Pipe(), world.Pipe());
        }

        link.Unanswered.Add(exchange);
        link.Requests(() =>
        {
            if (link.IsBroken)
            {
                return;
            }

            var response = Answer(topics, partition => world.Topic.Append(broker, partition.Index, partition.Records.Memory.Span));
            link.Answers(() =>
            {
                if (!link.IsBroken)
                {
                    link.Unanswered.Remove(exchange);
                    Finish(connection, exchange, response);
                }
            });
        });
    }

    private void Finish(Connection connection, Exchange exchange, ProduceResponse response)
    {
        if (response.Responses.Exists(static topic => topic.PartitionResponses.Exists(static p => p.ErrorCode == (short)ErrorCode.NotLeaderOrFollower)))
        {
            _routes = _routes.Without(SimulatedTopic.Name, Guid.Empty);
        }

        connection.Order.Answer(exchange.Written, response);
        exchange.Response = response;
        connection.Flush();
    }

    private sealed class Connection(ProduceOrder order, Action<ProduceResponse?> answer)
    {
        public ProduceOrder Order => order;

        public Dictionary<ProduceTarget, Link> Links { get; } = [];

        /// <summary>The requests that have no answer yet.</summary>
        public Queue<Exchange> Exchanges { get; } = new();

        /// <summary>The requests that wait for a look-up of the leaders.</summary>
        public Queue<Exchange> Waiting { get; } = new();

        public bool IsClosed { get; private set; }

        /// <summary>Answers in the order of the requests. Closes the connection at a request that a broker may or may not have carried out.</summary>
        public void Flush()
        {
            while (!IsClosed && Exchanges.TryPeek(out var first) && (first.IsLost || first.Response is not null))
            {
                IsClosed = Exchanges.Dequeue().IsLost;
                answer(first.Response);
            }
        }
    }

    private sealed class Exchange(ProduceRequest request, ProduceOrder.Request written)
    {
        public ProduceRequest Request => request;

        public ProduceOrder.Request Written => written;

        public ProduceResponse? Response { get; set; }

        public bool IsLost { get; set; }
    }

    private sealed record Link(Action<Action> Requests, Action<Action> Answers)
    {
        public List<Exchange> Unanswered { get; } = [];

        public bool IsBroken { get; set; }
    }
}
