using System.Threading.Channels;
using Federation.Bridge.Sessions;
using Kernel;

namespace Federation.Bridge.Writing;

/// <summary>
/// The requests of a stream. One task adds them, and another one reads their outcomes in the same order. Records keep their order in each partition. Adding waits while many
/// requests are in flight, or while the client does not read its answers.
/// </summary>
/// <typeparam name="TNote">What the answer needs to know about a request.</typeparam>
/// <param name="creates">Whether the cluster may create topics, as for a Kafka producer.</param>
/// <param name="isPatient">Whether the client waits if it has exceeded a quota. Otherwise the request fails.</param>
internal sealed class WriteStream<TNote>(Session session, bool creates, bool isPatient)
{
    private const int MaxUnread = 1000;

    // Completed writes whose outcomes are not read yet still have their records.
    private readonly Channel<Entry> _entries = Channel.CreateBounded<Entry>(new BoundedChannelOptions(MaxUnread) { SingleReader = true, SingleWriter = true });
    private readonly Queue<(Entry Entry, long Bytes)> _inFlight = new();
    private long _bytesInFlight;
    private bool _wasKeyed;

    /// <summary>Whether the next outcome can be read at once.</summary>
    public bool HasOutcome => _entries.Reader.TryPeek(out var next) && next.Write?.Completion.IsCompleted != false;

    public async ValueTask AddAsync(string topic, IReadOnlyList<OutgoingRecord> records, string? idempotencyKey, TNote note, CancellationToken cancel)
    {
        var (bytes, objectBytes) = (records.Sum(static record => record.SizeBytes), records.Sum(static record => record.ObjectBytes));
        var memory = session.NewAllowance();
        if (!memory.TryGrow(bytes + objectBytes))
        {
            // Records that are not counted must not wait, not even for room for their refusal.
            if (_entries.Writer.TryWrite(new(note, null, Allowance.NoMemory, null)))
            {
                return;
            }

            throw new ProblemException(Allowance.NoMemory);
        }

        try
        {
            await WaitForTurnAsync(bytes, idempotencyKey is not null, cancel).ConfigureAwait(false);
        }
        catch
        {
            memory.Dispose();
            throw;
        }

        Entry entry;
        try
        {
            await memory.GrowAsync((bytes * Allowance.CopiesOfRequest) + objectBytes, cancel).ConfigureAwait(false);
            var write = await session.Writers.BeginAsync(topic, records, idempotencyKey, creates, isPatient, cancel).ConfigureAwait(false);
            entry = new(note, write, null, memory);
            _inFlight.Enqueue((entry, bytes));
            _bytesInFlight += bytes;
        }
        catch (Exception e)
        {
            entry = new(note, null, session.Services.ProblemOf(e), memory);
        }

        _entries.Writer.TryWrite(entry);
    }

    /// <summary>Adds a request that is refused as a whole.</summary>
    public ValueTask RefuseAsync(Problem problem, TNote note, CancellationToken cancel) => _entries.Writer.WriteAsync(new(note, null, problem, null), cancel);

    /// <summary>Runs the stream until all requests are answered. If answering fails, stops adding, and throws when the records in flight have their results.</summary>
    /// <param name="add">Adds all requests. It must end when its token is cancelled. What it throws is thrown after the answers.</param>
    /// <param name="answer">Gets the note, and the completed write or the reason why there is none.</param>
    public async Task RunAsync(Func<CancellationToken, Task> add, Func<TNote, Write?, Problem?, ValueTask> answer, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, session.Services.Stopping);
        var adding = AddAllAsync();
        try
        {
            await ReadAllAsync(answer).ConfigureAwait(false);
        }
        catch
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await ReadAllAsync(static (_, _, _) => default).ConfigureAwait(false);
            await adding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        await adding.ConfigureAwait(false);

        async Task AddAllAsync()
        {
            try
            {
                await add(stop.Token).ConfigureAwait(false);
            }
            finally
            {
                _entries.Writer.Complete();
            }
        }
    }

    private async ValueTask WaitForTurnAsync(long bytes, bool isKeyed, CancellationToken cancel)
    {
        // A request with a key has batches of its own, which could overtake others.
        var isAlone = _wasKeyed || isKeyed;
        _wasKeyed = isKeyed;
        while (_inFlight.TryPeek(out var oldest)
            && (isAlone || oldest.Entry.Done.IsCompleted || _bytesInFlight + bytes > Limits.MaxBridgeBodyBytes))
        {
            await oldest.Entry.Done.WaitAsync(cancel).ConfigureAwait(false);
            _bytesInFlight -= _inFlight.Dequeue().Bytes;
        }

        // Once the records are in line, their outcome must be too.
        await _entries.Writer.WaitToWriteAsync(cancel).ConfigureAwait(false);
    }

    private async Task ReadAllAsync(Func<TNote, Write?, Problem?, ValueTask> answer)
    {
        await foreach (var entry in _entries.Reader.ReadAllAsync(CancellationToken.None).ConfigureAwait(false))
        {
            using (entry)
            {
                await answer(entry.Note, entry.Write is { } write ? await write.Completion.ConfigureAwait(false) : null, entry.Problem).ConfigureAwait(false);
            }
        }
    }

    /// <summary>An idle stream still refers to its last entries, so an entry drops its records together with their memory.</summary>
    private sealed class Entry(TNote note, Write? write, Problem? problem, Allowance? memory) : IDisposable
    {
        public TNote Note => note;

        public Write? Write { get; private set; } = write;

        public Problem? Problem => problem;

        public Task Done => Write?.Completion ?? Task.CompletedTask;

        public void Dispose()
        {
            Write = null;
            memory?.Dispose();
        }
    }
}
