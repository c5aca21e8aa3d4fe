using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway;

/// <summary>
/// Decides how fast one tenant's JoinGroup and SyncGroup requests are forwarded. All members of a group send them at the same time. A slow pace delays other tenants less,
/// but a member that waits longer than its session or rebalance timeout is removed from its group. So only members with long timeouts get the slow pace. Thread-safe.
/// </summary>
internal sealed class RebalancePaces
{
    /// <summary>Members whose timeouts are both at least this long get <see cref="Slow"/>. The default session timeout is 45 s (KIP-735).</summary>
    private const int LongTimeoutMs = 40_000;

    /// <summary>10,000 members have their turn within the shortest session timeout, which is 6 s.</summary>
    public Pace Fast { get; } = new(perSecond: 2000, burst: 32);

    /// <summary>10,000 members have their turn within half of <see cref="LongTimeoutMs"/>.</summary>
    public Pace Slow { get; } = new(perSecond: 500, burst: 8);

    /// <summary>The pace for a JoinGroup request. A malformed one gets <see cref="Fast"/>; the gateway refuses it when it has its turn.</summary>
    /// <param name="request">The header and the body.</param>
    public Pace OfJoin(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new WireReader(request);
            var version = RequestHeader.Read(ref reader).ApiVersion;
            _ = reader.ReadString(JoinGroupRequest.FlexibleVersions.Contains(version));
            var sessionTimeoutMs = reader.ReadInt32();
            var rebalanceTimeoutMs = version >= 1 ? reader.ReadInt32() : sessionTimeoutMs;
            return Math.Min(sessionTimeoutMs, rebalanceTimeoutMs) >= LongTimeoutMs ? Slow : Fast;
        }
        catch (WireFormatException)
        {
            return Fast;
        }
    }
}
