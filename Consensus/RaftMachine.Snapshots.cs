using Kernel;

namespace Consensus;

// Snapshots (KIP-630): the host's own snapshots shorten the log. A follower fetches a snapshot if the leader's log no longer has the entries that it needs.
public sealed partial class RaftMachine
{
    private void OnSnapshotTaken(RaftInput.SnapshotTaken taken)
    {
        Ensure.That(taken.Snapshot.Offset <= HighWatermark, "a snapshot holds only what is committed");
        if (taken.Snapshot.Offset > SnapshotPosition.Offset)
        {
            SnapshotPosition = taken.Snapshot;
            Log.TrimTo(Math.Min(taken.KeepFrom, taken.Snapshot.Offset));
        }
    }

    private void OnFetchSnapshotRequest(int from, RaftMessage.FetchSnapshotRequest request)
    {
        if (request.Epoch > Epoch)
        {
            BecomeUnattached(request.Epoch);
        }

        var error = !Serves(request.Mode) || request.Epoch != Epoch ? FetchError.NotLeader
            : request.Snapshot != SnapshotPosition ? FetchError.SnapshotNotFound
            : FetchError.None;
        var response = new RaftMessage.FetchSnapshotResponse(request.Number, error, Epoch, Leader, SnapshotPosition, 0, request.Position, default);
        if (error != FetchError.None)
        {
            Respond(from, response);
            return;
        }

        // A voter that fetches a snapshot counts as connected, although it acknowledges no entries.
        ProgressOf(request.Replica).FetchedAt = _now.Monotonic;
        SaveVoteIfChanged();
        _outbox.Add(new RaftEffect.SendSnapshot(from, response with { Mode = request.Mode & FetchMode.InParts }));
    }

    private void OnFetchSnapshotResponse(RaftMessage.FetchSnapshotResponse response)
    {
        if (!IsAwaited(response.Number) || _fetchedSnapshot is not { } snapshot || !IsFromLeader(response.Error, response.Epoch, response.Leader))
        {
            return;
        }

        if (response.Error == FetchError.SnapshotNotFound || response.Snapshot != snapshot)
        {
            // The leader has a newer snapshot now; the next fetch returns its position.
            _fetchedSnapshot = null;
        }
        else if (response.Position == _snapshotBytes)
        {
            _outbox.Add(new RaftEffect.KeepSnapshot(snapshot, response.Position, response.Bytes));
            _snapshotBytes += response.Bytes.Length;
            _hasMore = response.Mode.HasFlag(FetchMode.InParts);
            if (_snapshotBytes >= response.Size)
            {
                // Checked before the host replaces the log on its disk.
                if (snapshot.Offset < HighWatermark)
                {
                    throw new LeaderLacksEntriesException("the leader's snapshot lacks committed changes");
                }

                _fetchedSnapshot = null;
                _isInstalling = true;
                _outbox.Add(new RaftEffect.InstallSnapshot(snapshot));
            }
        }

        Fetch();
    }

    private void OnSnapshotInstalled(RaftInput.SnapshotInstalled installed)
    {
        _isInstalling = false;
        if (installed.Config is not { } config)
        {
            // The snapshot was damaged, or the disk refused it. The replica fetches it again at the next deadline: on a full disk, it would otherwise do so without a pause.
            return;
        }

        Log.Reset(installed.Snapshot, config);
        (HighWatermark, SnapshotPosition, _durableEnd) = (installed.Snapshot.Offset, installed.Snapshot, installed.Snapshot.Offset);
        NoteRegained();
        if (Role == RaftRole.Follower)
        {
            Fetch();
        }
    }
}
