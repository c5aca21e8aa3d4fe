using Broker.Node.Storage;

namespace Broker.Node.Journaling;

/// <summary>
/// A log whose appends can be committed through the journal. One thread calls the two methods in order. Neither throws, or waits long for a
/// lock, because all other logs would have to wait too.
/// </summary>
internal interface IJournaledLog : IFlushable
{
    LogKey Key { get; }

    /// <summary>
    /// Reads the bytes that are not durable into the buffer. If it returns them, the log stays locked against syncs and truncations until
    /// <see cref="End"/>. Null: the log commits its appends in another way, and needs no further call.
    /// </summary>
    JournalEntry? Begin(Memory<byte> buffer);

    /// <summary>Unlocks the log, and returns what is left to do when all logs are unlocked.</summary>
    /// <param name="isDurable">Whether the journal has the entry. If not, the log syncs its own file.</param>
    Action? End(bool isDurable);
}
