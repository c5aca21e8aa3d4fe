using Federation.Core.TenantMoves;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Tests.Simulation.TenantMoves.MoveSimulation;

namespace Tests.Simulation.TenantMoves;

/// <summary>The tenant's applications, and the steps that MoveStep takes for their requests. They note what they may rely on in <see cref="MoveChecks"/>.</summary>
internal sealed class MoveClients(MoveSimulation world)
{
    private const string Id = "payments";
    private const string QualifiedId = $"{Tenant}.{Id}";
    private const int RetryMs = 400;

    private (long Id, short Epoch) _producer;
    private long _values;
    private int _attempts;

    /// <summary>Whether the transactional producer has stopped, or does not exist.</summary>
    public bool IsIdle { get; private set; } = true;

    public void Start()
    {
        Repeat(400, Write);
        if (world.Random.Chance(0.7))
        {
            Repeat(700, Consume);
        }

        if (world.Random.Chance(0.6))
        {
            (_producer, IsIdle) = (world.Present.Init(QualifiedId), false);
            Transact();
        }
    }

    /// <summary>Creates, deletes, grows or reconfigures a local topic.</summary>
    public void Administer()
    {
        var (name, kind) = ($"{Tenant}.local-{world.Random.Next(2)}", world.Random.Next(3));
        Change(cluster =>
        {
            var topic = cluster.Model.Topics.GetValueOrDefault(name);
            world.Checks.Administer(cluster, name, topic is null ? () => cluster.Create(name, 1) : kind switch
            {
                0 => () => cluster.Delete(topic.Id),
                1 => () => cluster.Grow(name, topic.Logs.Count + 1),
                _ => () => topic.Configs = topic.Configs.SetItem(MoveCluster.Retention, $"{world.NowMs + 86_400_000}"),
            });
            return static () => { };
        });
    }

    /// <summary>Writes to a cluster directly, again and again.</summary>
    public void Bypass(MoveCluster cluster, long sinceMs, long untilMs)
    {
        // Nothing can keep a client from writing to Apache Kafka between the last check and the deletion.
        var old = world.Image.OldCopyOn(world.Image.FindCluster(cluster.Name)!, Tenant);
        var isTenants = cluster == world.Present || (old is not null && !(old.IsGivenUp && old.Kind == Federation.Core.Homes.ClusterKind.ApacheKafka) && !old.AcceptsLoss);
        if (isTenants && world.NowMs < untilMs && cluster.Writable(Orders, 0) is { } log)
        {
            log.Add([++_values], world.NowMs);
            world.Checks.Bypassed(cluster, _values, sinceMs);
            world.After(100, () => Bypass(cluster, sinceMs, untilMs));
        }
    }

    private void Repeat(int maxPauseMs, Action action) => world.After(1 + world.Random.Next(maxPauseMs), () =>
    {
        if (!world.IsEnding)
        {
            action();
            Repeat(maxPauseMs, action);
        }
    });

    private void Write()
    {
        var (topic, partition, value) = (world.Random.Chance(0.5) ? Orders : $"{Tenant}.local-{world.Random.Next(2)}", world.Random.Next(2), ++_values);
        Change(cluster =>
        {
            if (cluster.Model.Find(topic, partition) is not null)
            {
                var log = cluster.Writable(topic, partition);
                Invariant.Require("N3", log is not null, $"{cluster.Name} has the tenant, and refuses writes to {topic}");
                world.Checks.Stored(topic, partition, log!.Add([value], world.NowMs), value);
            }

            return static () => { };
        });
    }

    private void Consume() => Change(cluster =>
    {
        cluster.HasMember = true;
        world.Checks.Committed = cluster.Model.Find(Orders, 0)!.Stable;
        cluster.Offsets[new(Orders, 0)] = new(world.Checks.Committed);
        return static () => { };
    });

    private void Transact()
    {
        if (IsIdle = world.IsEnding)
        {
            return;
        }

        var (value, commits, offset) = (++_values, world.Random.Chance(0.7), -1L);
        void Pause(Action next) => world.After(1 + world.Random.Next(world.Random.Chance(0.1) ? 3_000 : 300), next);
        void End() => Send(new EndTxnRequest { TransactionalId = Id, ProducerId = _producer.Id, ProducerEpoch = _producer.Epoch, Committed = commits }, () => Pause(Transact), cluster =>
        {
            if (cluster.Model.EndTransaction(QualifiedId, commits))
            {
                cluster.Transaction = cluster.Transaction! with { State = commits ? "CompleteCommit" : "CompleteAbort" };
                world.Checks.Stored(Orders, 0, offset, value, isAborted: !commits);
            }
        });
        Send(new AddPartitionsToTxnRequest { V3AndBelowTransactionalId = Id, V3AndBelowProducerId = _producer.Id, V3AndBelowProducerEpoch = _producer.Epoch }, () => Pause(End), cluster =>
        {
            if (offset < 0)
            {
                cluster.Transaction = cluster.Transaction! with { State = "Ongoing", StartedMs = world.Now.WallMs };
                offset = cluster.Model.Find(Orders, 0)!.Add([value], world.NowMs, cluster.Model.AddToTransaction(QualifiedId, Orders, 0));
            }
        });
    }

    /// <summary>Repeats a request of the transactional producer until it has an answer. An attempt that it has given up has no effect any more.</summary>
    private void Send(IWireMessage request, Action next, Action<MoveCluster> serve)
    {
        var attempt = ++_attempts;
        Action Once(Action action) => () =>
        {
            if (attempt == _attempts)
            {
                _attempts++;
                action();
            }
        };

        world.After(RetryMs, Once(() => Send(request, next, serve)));
        var node = world.Nodes[world.Random.Next(world.Nodes.Length)];
        var arrival = node.Image.MovesOf(Region, Tenant)?.Arrival ?? Arrival.None;
        if (node.IsRunning && !node.Image.IsHeld(Region, new(Tenant)) && MovedProducers.Decide(arrival, request, 3) is (_, var error))
        {
            Invariant.Require("N6", error == ErrorCode.None || request is not EndTxnRequest, "a transaction was open at the switch");
            if (error != ErrorCode.None)
            {
                var init = new InitProducerIdRequest { TransactionalId = Id, ProducerId = _producer.Id, ProducerEpoch = _producer.Epoch };
                var given = (InitProducerIdResponse)MovedProducers.Decide(arrival, init, 4)!.Value.Answer!;
                _producer = (given.ProducerId, given.ProducerEpoch);
            }

            Once(error == ErrorCode.None ? next : Transact)();
            return;
        }

        Change(
            cluster =>
            {
                if (attempt == _attempts)
                {
                    Invariant.Require("N1", (cluster.Transaction?.ProducerId, cluster.Transaction?.Epoch) == (_producer.Id, _producer.Epoch), $"{cluster.Name} fences the producer");
                    serve(cluster);
                }

                // The gateway keeps this answer back while transactions have to end.
                return () => (request is EndTxnRequest && node.Image.MoveOf(Region, Tenant)?.IsDraining() == true ? null : Once(next))?.Invoke();
            },
            node);
    }

    /// <summary>Sends a change through a gateway, which may be frozen between its check and the sending.</summary>
    /// <param name="serve">Returns what the client does with the answer.</param>
    private void Change(Func<MoveCluster, Action> serve, MoveNode? gateway = null)
    {
        var node = gateway ?? world.Nodes[world.Random.Next(world.Nodes.Length)];
        if (!node.IsRunning)
        {
            return;
        }

        var (pass, cluster) = (node.Fence.Enter(Tenant), world.Cluster(node.Image.PlacementOf(Region, Tenant)));
        if (node.Image.IsHeld(Region, new(Tenant)))
        {
            pass.Dispose();
            return;
        }

        Action Serve()
        {
            Invariant.Require("N2", cluster == world.Present, $"a gateway changes {cluster.Name}, which the tenant has left");
            return serve(cluster);
        }

        node.After(world.Random.Next(30), () => node.Call(cluster.Address, Serve, answered => ((Action)pass.Dispose + answered)(), pass.Dispose));
    }
}
