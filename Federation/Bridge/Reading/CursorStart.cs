using Federation.Bridge.Sessions;
using Kernel;
using static Protocol.Wire.SpecialTimestamps;
using Topic = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Bridge.Reading;

/// <summary>Finds the topic and the positions at which a reader begins. Members throw <see cref="ProblemException"/>.</summary>
internal sealed class CursorStart(Session session, ReadOptions options, GatewayConnection connection, CancellationToken cancel)
{
    public async Task<(Topic Topic, Cursor Cursor)> OpenAsync()
    {
        var start = StartPoint.Parse(options.From);
        if (start.Cursor is null)
        {
            var named = await connection.FindAsync(options.Topic, cancel).ConfigureAwait(false);
            return (named, await WithEndsAsync(named, await CreateAsync(named, start).ConfigureAwait(false)).ConfigureAwait(false));
        }

        var cursor = session.Services.Cursors.Read(start.Cursor, session.Tenant, options.Topic);
        var topic = await RefreshAsync(cursor).ConfigureAwait(false);
        return (topic, await WithEndsAsync(topic, cursor).ConfigureAwait(false));
    }

    /// <summary>Finds a cursor's topic, and adds its new partitions to the cursor.</summary>
    public async Task<Topic> RefreshAsync(Cursor cursor)
    {
        var named = await connection.FindAsync(options.Topic, cancel).ConfigureAwait(false);

        // In another region, the name of an active-active topic means that region's part. The cursor continues in its own part.
        if ((named.TopicId == cursor.TopicId ? named : await connection.FindAsync(cursor.TopicId, cancel).ConfigureAwait(false)) is not { } topic)
        {
            var fromStart = await WithEndsAsync(named, await CreateAsync(named, StartPoint.Parse("")).ConfigureAwait(false)).ConfigureAwait(false);
            var why = $"the cursor is from another {TopicCalls.Describe(options.Topic)}, which was deleted, or which exists only in another region";
            throw new ProblemException(ProblemKind.TopicRecreated.Because(why) with { Cursor = session.Services.Cursors.Write(fromStart, session.Tenant, options.Topic) });
        }

        if (cursor.TakesNewPartitions && topic.Partitions.Count > cursor.Positions.Count)
        {
            CheckCount(topic.Partitions.Count);
            var added = await OffsetsAsync(topic, Enumerable.Range(cursor.Positions.Count, topic.Partitions.Count - cursor.Positions.Count), Earliest).ConfigureAwait(false);
            cursor.Positions.AddRange(added.OrderBy(static start => start.Key).Select(static start => new Position(start.Key, start.Value.Offset)));
        }

        return topic;
    }

    private static void CheckCount(int partitions)
    {
        if (partitions > Limits.MaxCursorPartitions)
        {
            throw ProblemKind.Invalid.Error($"a cursor has at most {Limits.MaxCursorPartitions} partitions, not {partitions}; name some of them, and use several readers");
        }
    }

    private async Task<Cursor> CreateAsync(Topic topic, StartPoint start)
    {
        List<int> partitions = [.. options.Partitions.Count == 0 ? Enumerable.Range(0, topic.Partitions.Count) : options.Partitions.Distinct()];
        CheckCount(partitions.Count);
        foreach (var partition in partitions.Where(partition => partition < 0 || partition >= topic.Partitions.Count))
        {
            throw TopicCalls.NoPartition(options.Topic, partition, topic.Partitions.Count);
        }

        // Ask for the ends first. A record that arrives between the two requests is then read, whatever its time.
        var ends = start.TimestampMs == Earliest ? [] : await OffsetsAsync(topic, partitions, Latest).ConfigureAwait(false);
        var found = start.TimestampMs == Latest ? ends : await OffsetsAsync(topic, partitions, start.TimestampMs ?? Earliest).ConfigureAwait(false);
        if (start.Offset is { } wanted && ends.Values.Max(static end => end.Offset) is var last && wanted > last)
        {
            throw ProblemKind.Invalid.Error($"offset {wanted} is beyond the end of {TopicCalls.Describe(options.Topic)} in this region, which is {last}");
        }

        return new(topic.TopicId, takesNewPartitions: options.Partitions.Count == 0, partitions.ConvertAll(partition => start switch
        {
            { Offset: { } offset } => new Position(partition, Math.Max(found[partition].Offset, Math.Min(offset, ends[partition].Offset))),
            { TimestampMs: Earliest } => new(partition, found[partition].Offset),
            { TimestampMs: >= 0 } when found[partition].Offset >= 0 => new(partition, found[partition].Offset),
            _ => new(partition, ends[partition].Offset, ends[partition].Offset > 0 ? ends[partition].Epoch : -1),
        }));
    }

    private async Task<Cursor> WithEndsAsync(Topic topic, Cursor cursor)
    {
        if (!options.StopsAtEnd || cursor.Positions[0].End != long.MaxValue)
        {
            return cursor;
        }

        // This region may not have all partitions of a cursor yet.
        var partitions = cursor.Positions.Select(static position => position.Partition).Where(partition => partition < topic.Partitions.Count);
        var ends = await OffsetsAsync(topic, partitions, Latest).ConfigureAwait(false);
        return new(cursor.TopicId, cursor.TakesNewPartitions, cursor.Positions.ConvertAll(position => position with { End = ends.GetValueOrDefault(position.Partition).Offset }));
    }

    private Task<Dictionary<int, (long Offset, int Epoch)>> OffsetsAsync(Topic topic, IEnumerable<int> partitions, long timestampMs) =>
        connection.OffsetsAsync(topic.Name!, partitions, timestampMs, options.IsCommitted, cancel);
}
