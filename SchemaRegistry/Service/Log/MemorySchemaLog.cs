namespace SchemaRegistry.Service.Log;

/// <summary>A log in memory, for tests and trials: several instances may share its storage as they would share a topic.</summary>
internal sealed class MemorySchemaLog(MemorySchemaLog.Storage storage) : ISchemaLog
{
    /// <summary>What outlives an instance. Thread-safe.</summary>
    public sealed class Storage
    {
        private readonly Lock _lock = new();
        private readonly List<SchemaLogRecord> _records = [];

        // The leader epoch of each record. It rises with each truncation.
        private readonly List<int> _epochs = [];
        private int _epoch;
        private long _start;
        private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Guid Identity { get; } = Guid.NewGuid();

        /// <summary>All records, those without effect too.</summary>
        public IReadOnlyList<SchemaLogRecord> Records
        {
            get
            {
                lock (_lock)
                {
                    return [.. _records];
                }
            }
        }

        /// <summary>Appends as another program would.</summary>
        public long Append(IReadOnlyList<SchemaLogEntry> entries, long? expectedOffset)
        {
            lock (_lock)
            {
                var first = _start + _records.Count;
                for (var i = 0; i < entries.Count; i++)
                {
                    _records.Add(new SchemaLogRecord(first + i, entries[i].Key, entries[i].Value, entries[i].OriginalMs ?? entries[i].TimestampMs, expectedOffset + i));
                    _epochs.Add(_epoch);
                }

                var changed = _changed;
                _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
                changed.SetResult();
                return first;
            }
        }

        /// <summary>Deletes all records before an offset, as Kafka's DeleteRecords does.</summary>
        public void DeleteBefore(long offset)
        {
            lock (_lock)
            {
                _records.RemoveRange(0, (int)(offset - _start));
                _epochs.RemoveRange(0, (int)(offset - _start));
                _start = offset;
            }
        }

        /// <summary>Loses all but the first records, as a log does whose disk was not synced.</summary>
        public void CutTo(int count)
        {
            TaskCompletionSource changed;
            lock (_lock)
            {
                _records.RemoveRange(count, _records.Count - count);
                _epochs.RemoveRange(count, _epochs.Count - count);
                _epoch++;
                changed = _changed;
                _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            changed.SetResult();
        }

        internal SchemaLogBounds Bounds
        {
            get
            {
                lock (_lock)
                {
                    return new(Identity, _start, _start + _records.Count);
                }
            }
        }

        internal (SchemaLogPage Page, Task Changed) From(SchemaLogPosition position)
        {
            var (offset, lastEpoch) = position;
            lock (_lock)
            {
                if (offset < _start)
                {
                    throw new IOException($"the log starts at {_start}, after {offset}");
                }

                if (offset > _start + _records.Count)
                {
                    throw new SchemaLogLostException($"the log ends at {_start + _records.Count}, before {offset}");
                }

                if (lastEpoch >= 0 && offset > _start && _epochs[(int)(offset - _start) - 1] != lastEpoch)
                {
                    throw new SchemaLogLostException($"the log has another record before {offset}");
                }

                var end = _start + _records.Count;
                return (new(_records[(int)(offset - _start)..], end, end) { LastEpoch = _epochs is [.., var last] ? last : -1 }, _changed.Task);
            }
        }
    }

    public Task<SchemaLogBounds> OpenAsync(CancellationToken cancel) => Task.FromResult(storage.Bounds);

    public Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel) =>
        Task.FromResult(storage.Append(entries, expectedOffset));

    public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => ContinueAsync(new(offset, -1), cancel);

    public async Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel)
    {
        var (page, changed) = storage.From(position);
        if (page.Records.Count == 0)
        {
            await changed.WaitAsync(cancel);
            (page, _) = storage.From(position);
        }

        return page;
    }

    public Task VerifyAsync(SchemaLogPosition position, CancellationToken cancel) => Task.FromResult(storage.From(position));

    public ValueTask DisposeAsync() => default;
}
