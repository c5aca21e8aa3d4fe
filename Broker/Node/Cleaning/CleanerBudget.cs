using Broker.Core.Cleaning;

namespace Broker.Node.Cleaning;

/// <summary>What one pass of the cleaner may use.</summary>
/// <param name="MapBytes">log.cleaner.dedupe.buffer.size: the memory for keys. If a log has more keys, it takes several passes.</param>
/// <param name="LoadFactor">log.cleaner.io.buffer.load.factor.</param>
/// <param name="BufferBytes">log.cleaner.io.buffer.size: how much is read or written at once. A larger batch is read whole.</param>
/// <param name="Spend">Called with the number of bytes that were read or written. It may wait, or end the pass with an <see cref="OperationCanceledException"/>.</param>
internal sealed record CleanerBudget(long MapBytes, double LoadFactor, int BufferBytes, Action<int> Spend)
{
    /// <summary>Only simulations set this.</summary>
    public CleaningBug Bug { get; init; }
}

/// <summary>What a pass of the cleaner has done.</summary>
/// <param name="ReadBytes">The size of the segments that it has replaced.</param>
/// <param name="WrittenBytes">The size of the new segments.</param>
/// <param name="Keys">The number of keys in the dirty part, as far as the pass has come.</param>
/// <param name="HasMore">Whether the memory was too small for all keys or transactions, so that another pass should follow at once.</param>
internal sealed record CleaningResult(CleanerCheckpoint Checkpoint, long ReadBytes, long WrittenBytes, long RemovedRecords, int Keys, bool HasMore);
