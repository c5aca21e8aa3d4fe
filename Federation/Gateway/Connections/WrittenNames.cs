using System.Collections.Concurrent;

namespace Federation.Gateway.Connections;

/// <summary>
/// Remembers by which of its two names a connection's idempotent producer writes to an active-active topic. Clients count sequence numbers for each name, and brokers for each
/// log. So a broker would take the batches for the second name for repeats, and acknowledge them without storing them. Thread-safe.
/// </summary>
internal sealed class WrittenNames
{
    private readonly ConcurrentDictionary<string, (long ProducerId, string Name)> _byLog = new(StringComparer.Ordinal);

    /// <summary>Notes a batch. Returns why it is refused; null if it is not.</summary>
    /// <param name="log">The topic's name on the cluster.</param>
    /// <param name="name">The client's name for it.</param>
    public string? Note(string log, string name, long producerId)
    {
        if (!_byLog.TryGetValue(log, out var first) || first.ProducerId != producerId)
        {
            _byLog[log] = first = (producerId, name);
        }

        return first.Name == name ? null : $"This producer writes to topic '{first.Name}', and '{name}' is another name of it. Use only one of the names in a client.";
    }
}
