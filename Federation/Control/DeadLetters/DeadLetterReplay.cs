using System.Text;
using Federation.Control.Groups;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Kernel;
using Protocol.Contracts.Control;
using Protocol.Wire.Records;

namespace Federation.Control.DeadLetters;

/// <summary>
/// `fed dlq replay`: writes dead letters to a topic again, as they were before they were parked. It checks all of them before it writes the first one, and stops at the first
/// failure. Create one for each request.
/// </summary>
/// <param name="letters">The dead-letter topic.</param>
internal sealed class DeadLetterReplay(GroupRegions regions, string tenant, FoundTopic letters, Access.SelfService rules)
{
    private static readonly string[] Suffixes = [".dlq", "-dlq", "-dlt", ".DLT"];

    private readonly DeadLetterTopics _reader = new(regions);
    private readonly Dictionary<string, FoundTopic> _topics = new(StringComparer.Ordinal);

    /// <summary>Throws <see cref="RefusedException"/> if it has written nothing.</summary>
    public async Task<ReplayResult> RunAsync(ReplayBody body, CancellationToken cancel)
    {
        if (body.Positions is not { Length: > 0 and <= Limits.MaxReplayedDeadLetters } positions || positions.Contains(null) || positions.Distinct().Count() < positions.Length)
        {
            throw RefusedException.Invalid($"a request replays 1 to {Limits.MaxReplayedDeadLetters} different dead letters");
        }

        var plan = new List<(DeadLetterPosition Position, FoundTopic Topic, int Partition, LogRecord Record)>();
        foreach (var (position, letter) in positions.Zip(await _reader.ReadAsync(letters, positions, cancel).ConfigureAwait(false)))
        {
            var origin = DeadLetterOrigin.Read(letter.Headers);
            var name = body.To ?? origin?.Topic ?? throw RefusedException.Invalid($"the headers of {letters.Name}:{position} do not say where it comes from; name a topic with --to");
            rules.CheckWrite(name);
            var topic = await FindAsync(name, cancel).ConfigureAwait(false);
            if (topic.Grant is not null)
            {
                throw RefusedException.Forbidden($"{name} is a shared topic, which {tenant} can only read; name another one with --to");
            }

            // Every client that may write a dead letter chooses its headers, and the record is written with the operator's rights.
            if (body.To is null && !IsNamedAfter(name) && body.Origins?.Contains(name) != true)
            {
                throw RefusedException.Conflict($"the headers of {letters.Name}:{position} say that it comes from {name}, but any client "
                    + $"that may write to {letters.Name} can claim that. If you expect it, add --origin {name}");
            }

            var record = await OriginalAsync(position, letter, origin, cancel).ConfigureAwait(false);

            // In its own topic, a record returns to the partition that its producer chose, whatever partitioner that has.
            var returns = origin?.Topic == name && origin.Partition < topic.Logs.Count;
            var partition = record.Key is { } key && !returns
                ? KeyPartitioner.PartitionOf(key, topic.Logs.Count)
                : (origin?.Partition ?? position.Partition) % topic.Logs.Count;
            plan.Add((position, topic, partition, record));
        }

        var done = new List<ReplayedRecord>();
        while (done.Count < plan.Count)
        {
            // Records that follow each other and go to the same partition are one batch.
            var (_, topic, partition, _) = plan[done.Count];
            var run = plan.Skip(done.Count).TakeWhile(next => ReferenceEquals(next.Topic, topic) && next.Partition == partition).ToList();
            var answer = body.DryRun ? null
                : await regions.CallAsync(topic.Region, new GroupCall.Append(topic.Logs[partition].Partition, run.ConvertAll(static next => next.Record)), cancel).ConfigureAwait(false);
            done.AddRange(run.Take(answer?.Stored.Count ?? run.Count).Select((next, at) => new ReplayedRecord(next.Position, topic.Name, partition, answer?.Stored[at].Offset)));
            if (answer?.Refusal is { } refusal)
            {
                return done.Count > 0 ? new([.. done], refusal.Message) : throw new RefusedException(refusal);
            }
        }

        return new([.. done]);
    }

    private bool IsNamedAfter(string topic) =>
        letters.Name == DeadLetter.TopicPrefix + topic || Array.Exists(Suffixes, suffix => letters.Name == topic + suffix);

    /// <summary>A federated topic in its home; any other one in the region of the dead letters, or else in the only region that has it.</summary>
    private async Task<FoundTopic> FindAsync(string name, CancellationToken cancel)
    {
        if (!_topics.TryGetValue(name, out var topic))
        {
            var isShared = regions.Image.AttachedAs(tenant, name) is not null;
            topic = isShared ? null : await regions.FindWritableAsync(letters.Region, tenant, name, cancel).ConfigureAwait(false);
            _topics[name] = topic ??= await _reader.FindAsync(tenant, name, region: null, cancel).ConfigureAwait(false);
        }

        return topic.Name != letters.Name ? topic : throw RefusedException.Invalid("dead letters cannot be replayed to their own topic");
    }

    private async Task<LogRecord> OriginalAsync(DeadLetterPosition position, LogRecord letter, DeadLetterOrigin? origin, CancellationToken cancel)
    {
        var record = letter with { Headers = [.. DeadLetterOrigin.OriginalHeaders(letter.Headers)] };

        // A share group can write dead letters that have only the headers of KIP-1191. Those of `fed group park` have no delivery count, and always have the content.
        if (record is { Key: null, Value: null } && origin is { DeliveryCount: not null, Topic: { } topic, Partition: { } partition, Offset: { } offset })
        {
            try
            {
                rules.CheckRead(topic);
                record = (await _reader.ReadAsync(await FindAsync(topic, cancel).ConfigureAwait(false), [new(partition, offset)], cancel).ConfigureAwait(false))[0];
            }
            catch (RefusedException e)
            {
                throw new RefusedException(e.Refusal with { Message = $"{letters.Name}:{position} has no copy of its record, and the record cannot be read: {e.Message}" });
            }
        }

        var mark = Encoding.UTF8.GetBytes($"{letters.Name}:{position}");
        return record with { Headers = [.. record.Headers.Where(static header => header.Key != DeadLetterOrigin.ReplayHeader), new(DeadLetterOrigin.ReplayHeader, mark)] };
    }
}
