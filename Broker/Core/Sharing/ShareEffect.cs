using Protocol.Wire;

namespace Broker.Core.Sharing;

/// <summary>What a <see cref="SharePartition"/> asks its host to do. A closed hierarchy.</summary>
public abstract record ShareEffect
{
    private ShareEffect()
    {
    }

    /// <summary>Call the group's coordinator, then <see cref="SharePartition.OnAnswer"/>, also after a failure.</summary>
    public sealed record Call(ShareCall Value) : ShareEffect;

    /// <summary>Store the dead letters of these records, in this order, then call <see cref="SharePartition.OnParked"/>, also after a failure.</summary>
    public sealed record Park(IReadOnlyList<RecordRun> Runs) : ShareEffect;

    /// <summary>Answer an acknowledgement.</summary>
    public sealed record Answer(long Request, ErrorCode Error, string? Message = null) : ShareEffect;

    /// <summary>Fetches that wait should try again.</summary>
    public sealed record Wake : ShareEffect;
}
