using Protocol.Wire;

namespace Broker.Core.Append;

/// <summary>Whether a batch of an idempotent producer is appended, is a duplicate, or is refused.</summary>
/// <param name="Error">None if the batch must be appended or is a duplicate.</param>
/// <param name="IsDuplicate">The log has the batch already. Nothing is appended, and the response has the next three values.</param>
/// <param name="BaseOffset">The original's first offset; -1 unless duplicate.</param>
/// <param name="LastOffset">The original's last offset, which must be committed before acks=all is answered; -1 unless duplicate.</param>
/// <param name="MaxTimestamp">The original's largest timestamp, which Kafka returns as the log append time; -1 unless duplicate.</param>
/// <param name="Message">The reason for the error, as a readable text.</param>
public readonly record struct ProducerVerdict(
    ErrorCode Error, bool IsDuplicate = false, long BaseOffset = -1, long LastOffset = -1, long MaxTimestamp = -1, string? Message = null)
{
    /// <summary>The batch is next in its producer's sequence.</summary>
    public static ProducerVerdict Append => new(ErrorCode.None);

    /// <summary>The batch is out of order because the log has never had records.</summary>
    public bool IsLogUnwritten { get; init; }

    /// <summary>The batch is to be appended.</summary>
    public bool IsAppend => Error == ErrorCode.None && !IsDuplicate;
}
