using Federation.Bridge.Reading;
using Kernel.Machines;

namespace Federation.Bridge.Sharing;

/// <summary>A record that a share group has given to a consumer.</summary>
/// <param name="Count">1 at the first delivery.</param>
internal sealed record Delivery(StoredRecord Record, int Count);

/// <summary>
/// The records that the brokers have locked for one consumer: those that the client has, and those that wait because the client has as many as it wants. It does no I/O and reads
/// no clock. One owner.
/// </summary>
/// <param name="maxRecords">The most records that the client has without an acknowledgement.</param>
/// <param name="maxBytes">The same for their size. One record is always allowed.</param>
internal sealed class HeldRecords(int maxRecords, long maxBytes)
{
    /// <summary>Clients of gRPC accept messages of 4 MB by default.</summary>
    private const int MaxMessageBytes = 1024 * 1024;

    private readonly Queue<(Delivery Delivery, Instant Expires)> _waiting = new();
    private readonly Dictionary<(int Partition, long Offset), (int Bytes, Instant Expires)> _delivered = [];
    private long _deliveredBytes;

    /// <summary>The memory of the records that wait.</summary>
    public long WaitingBytes { get; private set; }

    /// <summary>How many further records should be fetched.</summary>
    public int Room => _waiting.Count > 0 || _deliveredBytes >= maxBytes ? 0 : maxRecords - _delivered.Count;

    public long RoomBytes => maxBytes - _deliveredBytes;

    public void Add(Delivery delivery, Instant expires)
    {
        _waiting.Enqueue((delivery, expires));
        WaitingBytes += delivery.Record.SizeBytes;
    }

    /// <summary>The records for the client's next message. From now on, it has them.</summary>
    public List<Delivery> Take()
    {
        var (taken, bytes) = (new List<Delivery>(), 0L);
        while (_waiting.TryPeek(out var next) && next.Delivery.Record is var record && _delivered.Count < maxRecords
            && (_delivered.Count == 0 || _deliveredBytes + record.SizeBytes <= maxBytes) && (taken.Count == 0 || bytes + record.SizeBytes <= MaxMessageBytes))
        {
            _waiting.Dequeue();

            // The lock of its last delivery has expired at the broker a moment earlier than here.
            Remove(record.Partition, record.Offset);
            _delivered[(record.Partition, record.Offset)] = (record.SizeBytes, next.Expires);
            (_deliveredBytes, WaitingBytes, bytes) = (_deliveredBytes + record.SizeBytes, WaitingBytes - record.SizeBytes, bytes + record.SizeBytes);
            taken.Add(next.Delivery);
        }

        return taken;
    }

    /// <summary>Whether the client has a record.</summary>
    public bool Has(int partition, long offset) => _delivered.ContainsKey((partition, offset));

    public void Remove(int partition, long offset) => _deliveredBytes -= _delivered.Remove((partition, offset), out var held) ? held.Bytes : 0;

    public void Renew(int partition, long offset, Instant expires)
    {
        if (_delivered.TryGetValue((partition, offset), out var held))
        {
            _delivered[(partition, offset)] = (held.Bytes, expires);
        }
    }

    /// <summary>Forgets the records whose locks have expired. The group delivers them again.</summary>
    public void Expire(Instant now)
    {
        while (_waiting.TryPeek(out var next) && now > next.Expires)
        {
            WaitingBytes -= _waiting.Dequeue().Delivery.Record.SizeBytes;
        }

        foreach (var ((partition, offset), held) in _delivered)
        {
            if (now > held.Expires)
            {
                Remove(partition, offset);
            }
        }
    }

    /// <summary>The share session is lost, so no record can be acknowledged any more.</summary>
    public void Clear()
    {
        _waiting.Clear();
        _delivered.Clear();
        (_deliveredBytes, WaitingBytes) = (0, 0);
    }
}
