using System.Globalization;
using System.Text;

namespace Broker.Node.Storage;

/// <summary>
/// The file with the last time by which data expired. Without it, a broker could not notice that its clock has jumped while it was
/// stopped. Members throw <see cref="IOException"/>. One thread writes.
/// </summary>
internal sealed class ExpiryTimeFile(IStorage storage, string directory)
{
    /// <summary>Well below <see cref="Kernel.Limits.MaxClockJumpMs"/>, so that a quick restart is no jump.</summary>
    private const int IntervalMs = 60_000;

    private readonly string _path = Path.Combine(directory, LogNames.ExpiryTime);
    private long? _writtenMs;

    /// <summary>Milliseconds since the Unix epoch; null if the file is missing or damaged.</summary>
    public long? Read() =>
        storage.TryReadAll(_path) is [.. var digits, (byte)'\n']
        && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var ms) ? ms : null;

    public void WriteIfDue(long nowMs)
    {
        if (_writtenMs is not { } written || Math.Abs(nowMs - written) >= IntervalMs)
        {
            // A disk that refuses it gets the next attempt after the same interval.
            _writtenMs = nowMs;
            storage.ReplaceAll(_path, Encoding.ASCII.GetBytes(nowMs.ToString(CultureInfo.InvariantCulture) + "\n"), durable: true);
        }
    }
}
