using System.Security.Cryptography;
using System.Text;
using Broker.Core.Metadata;
using Broker.Core.Sharing;
using Broker.Node.Cluster;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Kernel.Ids;
using Protocol.Transport.Files;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Broker.Node.Sharing;

/// <summary>What a gateway has said about the tenant of a share group.</summary>
/// <param name="Alias">The tenant's name for the topic, if that belongs to another tenant.</param>
/// <param name="IsHeld">The tenant may store no more records.</param>
internal readonly record struct ReadingTenant(string Prefix, string? Alias, bool IsHeld);

/// <summary>The result of one attempt to store dead letters.</summary>
/// <param name="Parked">The records that need none any more.</param>
/// <param name="Problem">Why none were stored; null if some were.</param>
internal sealed record ParkResult(IReadOnlyList<RecordRun> Parked, int Bytes = 0, string? Problem = null)
{
    /// <summary>The batch that may be stored in spite of the problem. The next attempt needs it.</summary>
    public SentLetters? Sent { get; init; }
}

/// <summary>A batch of dead letters. Repeated with the same records and time, it has the same producer id, so it is stored once.</summary>
internal sealed record SentLetters(IReadOnlyList<RecordRun> Runs, long FirstSentMs);

/// <summary>
/// Writes the dead letters of share groups (KIP-1191), with acks=all, to the partition with the number of the source's, modulo the
/// count. A new leader of the source repeats those that the group has not stored as done. One for each broker. Thread-safe.
/// </summary>
internal sealed class DeadLetterWriter(BrokerOptions options, MetadataStore metadata, PartitionTable partitions) : IAsyncDisposable
{
    private const short ProduceVersion = 9;
    private const int TimeoutMs = 10_000;

    private readonly NodeConnections _connections = new(
        $"broker-{options.NodeId}-dead-letters", nodeId => metadata.Image.Brokers.GetValueOrDefault(nodeId)?.EndPointFor(null) is { } at ? new NodeAddress(nodeId, at.Host, at.Port) : null);

    private long _written;

    /// <summary>The dead letters that were stored.</summary>
    public long Written => Volatile.Read(ref _written);

    /// <summary>Stores the dead letters of the first records, as many as fit into one batch. Never throws.</summary>
    /// <param name="sent">From the result of the last attempt.</param>
    public async Task<ParkResult> WriteAsync(
        Partition source, string groupId, ShareSettings settings, ReadingTenant tenant, IReadOnlyList<RecordRun> runs, SentLetters? sent)
    {
        // A reset of the group may have taken the records away.
        bool IsWaiting(RecordRun old) => runs.Any(run => run.First <= old.First && old.Last <= run.Last);
        sent = sent is { Runs.Count: > 0 } && sent.Runs.All(IsWaiting) ? sent : null;
        var (image, name, isHeld) = (metadata.Image, settings.DeadLetterTopic, tenant.IsHeld);
        if (name.Length == 0)
        {
            List<RecordRun> dropped = [.. runs.Where(run => settings.Drops(run.State))];
            return dropped.Count > 0 ? new(dropped) : new([], Problem:
                $"Offset {runs[0].First} in partition {source.Index} has reached the delivery limit, and the group has no "
                + $"dead-letter topic. Name one in its setting {DeadLetter.TopicSetting}, or an empty one to drop such records.");
        }

        var why = DeadLetterTopics.WhyUnusable(image, name, tenant.Prefix)
            ?? (name == source.Topic.Name ? "The group reads its own dead-letter topic."
                : isHeld ? $"{name} takes no records, because the tenant has used up its quota for storage or for producing. `fed quota why` shows which." : null);
        if (why is not null || image.Find(name) is not { } topic)
        {
            return new([], Problem: why) { Sent = sent };
        }

        try
        {
            var maxBytes = partitions.FindTopic(name)?.Settings.MaxBatchBytes ?? 0;
            var letters = new DeadLetterBatch(source, groupId, tenant, settings.CopiesRecords, maxBytes, options.Clock.WallMs);
            var parked = await DiskReads.RunAsync(ColdReader.TenantOf(source.Topic.Name), () => letters.Fill(sent?.Runs ?? runs))
                .ConfigureAwait(false);
            sent = new(parked, sent?.FirstSentMs ?? options.Clock.WallMs);
            var batch = letters.Build(ProducerIdOf(source, groupId, sent, letters.Count));
            var (error, message) = letters.Count == 0 ? (ErrorCode.None, null) : await AppendAsync(topic, source.Index % topic.PartitionCount, batch).ConfigureAwait(false);
            if (error != ErrorCode.None)
            {
                var remedy = error == ErrorCode.MessageTooLarge ? $"Raise its max.message.bytes to at least {batch.Length}." : message;
                var refusal = $"{name} refuses the dead letter of offset {runs[0].First} in partition {source.Index} with {error}.";
                return new([], Problem: $"{refusal} {remedy}".TrimEnd()) { Sent = sent };
            }

            Interlocked.Add(ref _written, letters.Count);
            return new(parked, batch.Length);
        }
        catch (Exception e)
        {
            // Whatever the failure is, the partition must hear of it, or it would never try again.
            return new([], Problem: $"The dead letter of offset {runs[0].First} in partition {source.Index} was not stored: {e.Message}")
            {
                Sent = sent,
            };
        }
    }

    public ValueTask DisposeAsync() => _connections.DisposeAsync();

    private static long ProducerIdOf(Partition source, string groupId, SentLetters sent, int count)
    {
        var identity = $"{source.Topic.Id}/{source.Index}/{sent.FirstSentMs}/{count}/{string.Join(',', sent.Runs)}/{groupId}";
        return KeyedProducerIds.Of(BitConverter.ToInt64(SHA256.HashData(Encoding.UTF8.GetBytes(identity))));
    }

    private async Task<(ErrorCode Error, string? Message)> AppendAsync(TopicImage topic, int index, byte[] batch)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(2 * TimeoutMs), options.Clock.Provider);
        if (partitions.Find(topic.Id, index) is { IsLeader: true } local)
        {
            var timeout = TimeSpan.FromMilliseconds(TimeoutMs);
            var outcome = await local.Rpo.AppendAsync(waiter => local.Append(batch, ProduceVersion, waiter), timeout).ConfigureAwait(false);
            return (outcome.Error, outcome.ErrorMessage);
        }

        var request = new ProduceRequest { Acks = -1, TimeoutMs = TimeoutMs, TopicData = [new() { Name = topic.Name, PartitionData = [new() { Index = index, Records = new(batch) }] }] };
        using var reply = await _connections.CallAsync<ProduceRequest, ProduceResponse>(topic.Partitions[index].Leader, ConnectionUse.Commands, request, ProduceVersion, limit.Token)
            .ConfigureAwait(false);
        var answer = reply.Message.Responses[0].PartitionResponses[0];
        return ((ErrorCode)answer.ErrorCode, answer.ErrorMessage);
    }
}
