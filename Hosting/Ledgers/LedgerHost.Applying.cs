using Consensus;

namespace Hosting.Ledgers;

// Applying: publishes committed changes in the order of the log, and replaces the log with snapshots.
public sealed partial class LedgerHost<TCommand, TRecord, TReply, TImage>
{
    // This many entries before the snapshot stay in memory, so that a replica that is a little behind need not fetch a snapshot.
    private const int KeptEntries = 1000;

    private readonly Queue<Publication> _publications = new();
    private volatile TImage _image;
    private TImage _committed;
    private long _applied;
    private bool _isPublishing;
    private bool _isCurrent;
    private bool _isCompacting;
    private long _compactFromBytes;

    /// <summary>
    /// The image before a change, the image after it, and the records of the change in order. Raised before <see cref="Image"/> returns the new image.
    /// </summary>
    public delegate void AppliedHandler(TImage before, TImage after, IReadOnlyList<TRecord> records);

    /// <summary>
    /// Raised for every committed command, in the order of the log, on every replica, before the command's caller gets the reply. If there are no records, a
    /// snapshot has replaced the whole image. Handlers must not block or throw.
    /// </summary>
    public event AppliedHandler? Applied;

    /// <summary>Raised after <see cref="Image"/> was replaced. Handlers must not block or throw.</summary>
    public event Action? Changed;

    /// <summary>Every change that this replica knows to be committed. Immutable; each change replaces the whole image.</summary>
    public TImage Image => _image;

    private void Apply(long highWatermark)
    {
        if (_proposingEpoch is not null)
        {
            while (_proposals.TryPeek(out var proposal) && proposal.End <= highWatermark)
            {
                _proposals.Dequeue();
                _committed = proposal.After!;
                _publications.Enqueue(new Publication(proposal.End, proposal.Records, _committed, proposal));
            }
        }
        else
        {
            for (var offset = _applied; offset < highWatermark; offset++)
            {
                if (_machine.Log[offset] is { Kind: EntryKind.Records } entry)
                {
                    var records = LedgerPayload.Decode(_codec, entry.Payload.Span);
                    _ledger.ApplyAll(records);
                    _committed = _ledger.Image;
                    _publications.Enqueue(new Publication(offset + 1, records, _committed, null));
                }
            }
        }

        _applied = highWatermark;
        _mark.Write(highWatermark);
        SettleOrphans();
        CompactIfLong();
    }

    /// <summary>Raises events and completes commands outside the lock, on one thread at a time.</summary>
    private void Publish()
    {
        while (true)
        {
            Publication next;
            lock (_gate)
            {
                if (_isPublishing)
                {
                    return;
                }

                if (!_publications.TryDequeue(out next!))
                {
                    if (_isCurrent)
                    {
                        _ready.TrySetResult();
                    }

                    return;
                }

                _isPublishing = true;
            }

            try
            {
                if (!ReferenceEquals(next.After, _image))
                {
                    Applied?.Invoke(_image, next.After, next.Records);
                    _image = next.After;
                    Changed?.Invoke();
                }
            }
            catch (Exception e)
            {
                _image = next.After;
                LedgerLog.HandlerFailed(_logger, e, _options.Name, next.End);
            }
            finally
            {
                next.Proposal?.Outcome?.TrySetResult(new(LedgerError.None, next.Proposal.Reply));
                lock (_gate)
                {
                    _isPublishing = false;
                }
            }
        }
    }

    private void CompactIfLong()
    {
        var (length, snapshot) = (_file.LengthBytes, _file.SnapshotBytes);
        if (_isCompacting || length < _compactFromBytes || length - snapshot < Math.Max(_options.MinGrowthBytes, snapshot))
        {
            return;
        }

        _isCompacting = true;
        var (start, config, image) = (_machine.Log.PositionAt(_applied), _machine.Log.ConfigAt(_applied), _committed);
        var entries = _machine.Log.Read(_applied, _machine.Log.End, int.MaxValue);
        _writer.Replace(start, () => LogSnapshot.Encode(config, LedgerFolder.Encode(_codec, image)), entries, refused => OnCompacted(start, refused));
    }

    private void OnCompacted(LogPosition start, Exception? refused)
    {
        lock (_gate)
        {
            _isCompacting = false;
            _compactFromBytes = refused is null ? 0 : _file.LengthBytes + _options.MinGrowthBytes;
        }

        if (refused is null)
        {
            Step(new RaftInput.SnapshotTaken(start, Math.Max(0, start.Offset - KeptEntries)));
        }
        else
        {
            LedgerLog.NotCompacted(_logger, _options.Name, refused.Message);
        }
    }

    private sealed record Publication(long End, IReadOnlyList<TRecord> Records, TImage After, Proposal? Proposal);
}
