using System.Collections.Immutable;
using Kernel.Machines;

namespace Consensus;

// Relays: an observer fetches from a follower near it instead of a distant leader. It regularly probes the side that it does not fetch
// from. So the leader knows every observer, and the observer knows whether a relay is behind.
public sealed partial class RaftMachine
{
    // The number of probes to the leader. Those to the relays have the next lower ones. Fetches have positive numbers.
    private readonly long _probeNumber;
    private ImmutableArray<(int Id, string Endpoint)> _relays;

    // Null: this replica fetches from the leader.
    private (int Id, string Endpoint)? _relay;
    private Instant _probeAt;
    private Instant _leaderHeardAt;

    // The last high watermark from the leader itself in this epoch; 0: none.
    private long _confirmedHighWatermark;

    // Its value at the last probe. A relay that has not reached it by the next probe is stale.
    private long _dueHighWatermark;

    /// <summary>Whether the leader answers this replica directly, and has confirmed that this log is a prefix of its own.</summary>
    private bool CanRelay => Role == RaftRole.Follower && _relay is null && _hasFetched && _leadersHighWatermark > 0
        && _fetchedSnapshot is null && !_isInstalling;

    private bool WantsRelay => !_relays.IsEmpty && !IsVoter && !MayLead && !_relays.Any(relay => relay.Id == Leader?.Key.Id);

    private Instant ProbeDeadline => _isStreaming || WantsRelay ? _probeAt : Never;

    private bool Serves(FetchMode mode) => Role == RaftRole.Leader || (mode.HasFlag(FetchMode.Relayed) && CanRelay);

    /// <summary>A relay cannot tell whether entries of an older epoch beyond its own end are in the leader's log.</summary>
    private bool Serves(RaftMessage.FetchRequest request) => request.Epoch == Epoch && Serves(request.Mode)
        && (Role == RaftRole.Leader || request.Offset < Log.Start || request.LastEpoch < Log.LastEpoch || IsPrefix(request));

    /// <summary>Whether the leader has all entries of the fetching replica. That replica may be ahead of a relay.</summary>
    private bool IsPrefix(RaftMessage.FetchRequest request) =>
        IsSameLog(request) || (Role == RaftRole.Follower && request.LastEpoch == Epoch && request.Offset > Log.End);

    private void Probe()
    {
        if (_relay is not null && _leadersHighWatermark > 0 && _leadersHighWatermark < _dueHighWatermark && !IsBusy
            && _fetchedSnapshot is null)
        {
            LeaveRelay();
        }

        (_probeAt, _dueHighWatermark) = (_now.Monotonic + _settings.RelayTimeout, _confirmedHighWatermark);
        var applied = Log.PositionAt(HighWatermark);
        var probe = new RaftMessage.FetchRequest(_self.Key, _probeNumber, Epoch, applied.Offset, applied.Epoch, 0, _settings.Level);

        // The leader gets no fetches during a stream either, and must not take this replica for lost.
        if (_relay is not null || _isStreaming)
        {
            Send(Leader!.Key.Id, Leader.Endpoint, probe with { Mode = FetchMode.Probe });
            return;
        }

        for (var i = 0; i < _relays.Length; i++)
        {
            var request = probe with { Number = _probeNumber - 1 - i, Mode = FetchMode.Probe | FetchMode.Relayed };
            Send(_relays[i].Id, _relays[i].Endpoint, request);
        }
    }

    private void OnProbeResponse(RaftMessage.FetchResponse response)
    {
        if (response.Epoch > Epoch)
        {
            Follow(response.Epoch, response.Leader);
            return;
        }

        if (Role != RaftRole.Follower || response.Epoch != Epoch || response.Error != FetchError.None)
        {
            return;
        }

        var index = _probeNumber - 1 - response.Number;
        var isFreshRelay = index >= 0 && index < _relays.Length && response.HighWatermark >= _dueHighWatermark;
        if (response.Number == _probeNumber)
        {
            (_leaderHeardAt, _confirmedHighWatermark) = (_now.Monotonic, Math.Max(_confirmedHighWatermark, response.HighWatermark));
        }
        else if (isFreshRelay && _relay is null && _fetchedSnapshot is null && WantsRelay)
        {
            UseSource(_relays[(int)index]);
            Fetch();
        }
    }

    /// <summary>Fetches from the leader. The relay's answers no longer count as signs that the leader runs.</summary>
    private void LeaveRelay()
    {
        UseSource(null);
        _fetchBy = Earlier(_fetchBy, _leaderHeardAt + _settings.FetchTimeout);
        Fetch();
    }

    /// <summary>Gives up the present request and snapshot: two nodes may encode the same state differently.</summary>
    private void UseSource((int Id, string Endpoint)? relay)
    {
        (_relay, _fetchedSnapshot, _hasMore) = (relay, null, false);
        _requestNumber++;
    }
}
