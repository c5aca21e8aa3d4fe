using System.Buffers;
using Broker.Node.Storage;

namespace Broker.Node.Journaling;

/// <summary>
/// Group commit across logs: a round copies the new bytes of all waiting logs into one block of the journal. Logs that arrive during its
/// sync form the next round, so rounds grow with the load. One round writes at a time. Thread-safe.
/// </summary>
/// <param name="threads">Run the rounds. They do nothing else, so that no round waits behind the sync of a large write.</param>
internal sealed class JournalQueue(Journal journal, FlushQueue threads) : IFlushable
{
    /// <summary>A log with more new bytes syncs its own file: writing them twice would cost more than the sync.</summary>
    public const int MaxEntryBytes = 32 * 1024;

    /// <summary>A round takes no further log after this many bytes.</summary>
    private const int RoundBytes = 2 * 1024 * 1024;

    private readonly Lock _lock = new();
    private readonly Queue<IJournaledLog> _waiting = new();
    private readonly List<IJournaledLog> _round = [];
    private readonly ArrayBufferWriter<byte> _entries = new();
    private byte[]? _buffer;
    private bool _isRunning;

    /// <param name="startsRound">If false, the caller adds further logs, and then calls <see cref="FlushWaiting"/>.</param>
    public void Enqueue(IJournaledLog log, bool startsRound)
    {
        lock (_lock)
        {
            _waiting.Enqueue(log);
            if (_isRunning || !startsRound)
            {
                return;
            }

            _isRunning = true;
        }

        threads.Enqueue(this);
    }

    /// <summary>Runs a round on the caller's thread, unless one is running, after which the next one starts by itself.</summary>
    public void FlushWaiting()
    {
        lock (_lock)
        {
            if (_isRunning || _waiting.Count == 0)
            {
                return;
            }

            _isRunning = true;
        }

        Flush();
    }

    /// <summary>Runs one round.</summary>
    public void Flush()
    {
        while (_entries.WrittenCount < RoundBytes && Dequeue() is { } log)
        {
            if (log.Begin(_buffer ??= new byte[MaxEntryBytes]) is { } entry)
            {
                JournalFormat.WriteEntry(_entries, entry);
                _round.Add(log);
            }
        }

        var isDurable = _round.Count > 0 && journal.TryAppend(_entries.WrittenSpan, _round);
        var completions = _round.ConvertAll(log => log.End(isDurable));
        _round.Clear();
        _entries.ResetWrittenCount();
        bool hasMore;
        lock (_lock)
        {
            hasMore = _isRunning = _waiting.Count > 0;
        }

        // Another thread writes the next round while this one answers the waiters.
        if (hasMore)
        {
            threads.Enqueue(this);
        }

        completions.ForEach(static complete => complete?.Invoke());
    }

    private IJournaledLog? Dequeue()
    {
        lock (_lock)
        {
            return _waiting.TryDequeue(out var log) ? log : null;
        }
    }
}
