using Kernel.Machines;

namespace QuotaService.Core.Leases;

/// <summary>What the bucket uses while the store is unreachable.</summary>
public sealed partial class HeldBucket
{
    // Whether the holder has taken tokens from its share since the store's last answer.
    private volatile bool _usesShare;

    /// <summary>
    /// Uses the share in an answer of the quota service, which sends one when the shares from the store have ended. Each answer renews the share, so it ends soon after the
    /// last answer.
    /// </summary>
    private void UseShareWithoutStore(double share, Instant now)
    {
        _minted = now < _mintEnd ? _minted : now;
        _mintEnd = now + _times.Lease;
        Volatile.Write(ref _share, share);
    }

    /// <summary>Takes tokens from the holder's share of the region's rate.</summary>
    private void Mint(Instant now)
    {
        var end = now < _mintEnd ? now : _mintEnd;
        if (end <= _minted)
        {
            return;
        }

        // A bucket without clients asks rarely, so it would learn too late that the region's part has shrunk. It saves nothing, and when clients return, it waits for
        // the next answer, unless the quota service is unreachable.
        var isCurrent = _answeredBusy || now - _unansweredSince >= _times.Patience;
        var rate = isCurrent && IsBusy(now) ? _share * Rate : 0;
        _usesShare |= rate > 0;
        var savings = rate * Math.Min(_times.Savings.TotalSeconds, _limit.Burst / (2 * Math.Max(1, _limit.Rate)));

        // Small limits need room for one request. Otherwise, their clients could do nothing until the store is back.
        savings = rate > 0 ? Math.Max(1, savings) : 0;
        var minted = (rate * (end - _minted).TotalSeconds) + _fraction;
        _minted = end;

        // Clients may have spent tokens only a moment ago. The room that this made does not count for the time since the last call.
        var room = savings - Math.Max(_seenBalance, Balance);
        var whole = (long)Math.Max(0, Math.Min(minted, room));
        _fraction = room > minted ? minted - whole : 0;
        if (whole > 0)
        {
            Interlocked.Add(ref _cell.Balance, whole);
            _seenBalance += whole;
            _mintedInAll += whole / Rate;
        }

        if (end == _mintEnd)
        {
            // From now on the store no longer withholds the share.
            Volatile.Write(ref _share, 0);
        }
    }
}
