using System.Collections.Concurrent;
using Federation.Bridge.Sessions;

namespace Federation.Bridge.Writing;

/// <summary>The writers of a session, one for each topic. Thread-safe.</summary>
internal sealed class TopicWriters(Session session)
{
    /// <summary>How often the bridge asks for a topic that the cluster may be creating. The answer does not say whether it is.</summary>
    private const int CreationAttempts = 7;

    private readonly ConcurrentDictionary<string, TopicWriter> _writers = new(StringComparer.Ordinal);

    /// <summary>The writer for a topic, when the caller may send a request. Throws <see cref="ProblemException"/>.</summary>
    /// <param name="creates">Whether the cluster may create the topic, as for a Kafka producer.</param>
    /// <param name="isPatient">Whether the client waits if it has exceeded a quota, as in a stream.</param>
    /// <param name="highestPartition">The highest partition that the request names. It may be new.</param>
    public async ValueTask<TopicWriter> FindAsync(string topic, bool creates, bool isPatient, int highestPartition, CancellationToken cancel)
    {
        if (_writers.TryGetValue(topic, out var writer) && highestPartition < writer.Partitions && !writer.TakeRefresh())
        {
            using var lease = await session.Connections.ShareAsync().ConfigureAwait(false);
            if (!isPatient)
            {
                Session.RefuseIfThrottled(lease.Connection);
            }
            else if (lease.Connection.ThrottledFor is { Ticks: > 0 } pause)
            {
                await Task.Delay(pause, session.Clock.Provider, cancel).ConfigureAwait(false);
            }

            return writer;
        }

        var attempts = session.NewAttempts();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var found = await session.AskAsync(connection => connection.FindAsync(topic, cancel, creates), cancel, isPatient, isForWriting: true).ConfigureAwait(false);
                writer = _writers.GetOrAdd(topic, _ => new(session, topic, found.Partitions.Count));
                writer.Partitions = found.Partitions.Count;
                return writer;
            }
            catch (ProblemException e) when (e.Problem.Kind == ProblemKind.UnknownTopic)
            {
                Forget(topic);
                if (!creates || attempt == CreationAttempts)
                {
                    throw;
                }

                await attempts.PauseAsync(cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Checks a request, and puts its records in line. Throws <see cref="ProblemException"/> if none of them is written.</summary>
    /// <inheritdoc cref="FindAsync"/>
    public async ValueTask<Write> BeginAsync(string topic, IReadOnlyList<OutgoingRecord> records, string? idempotencyKey, bool creates, bool isPatient, CancellationToken cancel)
    {
        Write.Check(records, idempotencyKey);
        var writer = await FindAsync(topic, creates, isPatient, records.Max(static record => record.Partition ?? 0), cancel).ConfigureAwait(false);
        return await writer.BeginAsync(records, idempotencyKey, cancel).ConfigureAwait(false);
    }

    /// <summary>Writes the records of a request that is no part of a stream. Once they are in line, it cannot be cancelled.</summary>
    public async ValueTask<Write> WriteAsync(string topic, IReadOnlyList<OutgoingRecord> records, string? idempotencyKey, CancellationToken cancel) =>
        await (await BeginAsync(topic, records, idempotencyKey, creates: true, isPatient: false, cancel).ConfigureAwait(false)).Completion.ConfigureAwait(false);

    /// <summary>The topic no longer exists.</summary>
    public void Forget(string topic) => _writers.TryRemove(topic, out _);
}
