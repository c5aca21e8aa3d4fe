using Protocol.Transport;

namespace Broker.Node.Storage;

/// <summary>
/// An open file with several users, such as its segment, a writer, and responses that are being sent. Each user disposes it once, and the
/// last one closes the file. So running reads can finish even if the segment is deleted meanwhile.
/// </summary>
internal sealed class OpenFile(IStorageFile file, LazyFile owner) : IFileLease
{
    private int _holds = 1;

    /// <summary>The file. The caller must be one of its users.</summary>
    public IStorageFile File => file;

    /// <summary>Adds a user. Returns false if the file is closed already.</summary>
    public bool TryHold()
    {
        var holds = Volatile.Read(ref _holds);
        while (holds > 0)
        {
            var seen = Interlocked.CompareExchange(ref _holds, holds + 1, holds);
            if (seen == holds)
            {
                return true;
            }

            holds = seen;
        }

        return false;
    }

    public bool IsIntactBefore(long position) => owner.IsIntactBefore(position);

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _holds) == 0)
        {
            file.Dispose();
        }
    }
}
