namespace Tests.Simulation.Kafka;

/// <summary>Producers that write through the gateway of a process. The gateway's steps are those of ProduceApi and AddPartitionsToTxnApi.</summary>
internal sealed class KafkaClients(KafkaSimulation world, KafkaNode node)
{
    private const int TransactionTimeoutMs = 6_000;

    /// <summary>Writes one batch or transaction after the other, until the run ends.</summary>
    public void Next()
    {
        if (node.IsRunning)
        {
            world.Watch(WriteAsync());
        }

        if (!world.IsEnding)
        {
            world.After(1 + world.Random.Next(world.MaxPauseMs), Next);
        }
    }

    private async Task WriteAsync()
    {
        var topic = node.Image.Topics[KafkaSimulation.Name];
        var partition = world.Random.Next(topic.Partitions);
        var id = world.HasTransactions && topic.Home == node.Id && world.Random.Chance(0.5) ? $"{world.Checks.NextValue()}" : null;
        try
        {
            if (id is not null)
            {
                await ForwardAsync(isLocal: true, model =>
                {
                    world.After(TransactionTimeoutMs, () => model.EndTransaction(id, commits: false));
                    return model.AddToTransaction(id, KafkaSimulation.Name, partition);
                });
            }

            long[] values = [.. Enumerable.Range(0, 1 + world.Random.Next(3)).Select(_ => world.Checks.NextValue())];
            var written = await ForwardAsync(isLocal: id is not null, model => Append(model, partition, values, id));
            if (written is not null && id is not null)
            {
                // Some producers are slow, and some never end their transaction.
                var (pause, commits) = (new TaskCompletionSource(), world.Random.Chance(0.7));
                node.After(world.Random.Next(world.Random.Chance(0.1) ? 8_000 : 200), pause.SetResult);
                await pause.Task;
                written = await node.AskKafkaAsync(model => model.EndTransaction(id, commits) && commits) ? written : null;
            }

            world.Checks.Acknowledged(written ?? []);
        }
        catch (IOException)
        {
            // The records may be stored or not.
        }
    }

    private List<Written>? Append(KafkaModel model, int partition, long[] values, string? transactionalId)
    {
        var transaction = model.Transactions.GetValueOrDefault(transactionalId ?? "");
        if (model.Find(KafkaSimulation.Name, partition) is not { } log || (transactionalId is not null && transaction is null))
        {
            return null;
        }

        log.Add(values, model.AppendTimeOf(KafkaSimulation.Name) ?? world.NowMs - 1_000, transaction);
        return world.Checks.Stored(model, partition, log.Entries[^values.Length..]);
    }

    /// <param name="isLocal">It is refused unless this region is the home.</param>
    private async Task<T> ForwardAsync<T>(bool isLocal, Func<KafkaModel, T> write)
    {
        using var pass = node.Fence.Enter(KafkaSimulation.Tenant);
        var home = Array.IndexOf(KafkaSimulation.Regions, node.Image.Topics[KafkaSimulation.Name].Home);
        return node.Fence.IsFenced(KafkaSimulation.Name) || (isLocal && home != node.Region) ? throw new IOException("the home is moving")
            : await node.AskKafkaAsync(write, home);
    }
}
