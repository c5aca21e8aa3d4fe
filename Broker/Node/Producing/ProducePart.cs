using Broker.Core.Append;
using Broker.Node.Partitions;
using Protocol.Wire;

namespace Broker.Node.Producing;

/// <summary>One partition of a produce request, with its result.</summary>
internal struct ProducePart
{
    /// <summary>Place of its topic in <see cref="ProduceRequestParts.Topics"/>.</summary>
    public int TopicAt;
    public int Index;

    /// <summary>The records field: a writable slice of the received frame. Must not be used after the frame is released.</summary>
    public Memory<byte> Records;
    public bool IsNull;

    /// <summary>The partition; null if it does not exist.</summary>
    public Partition? Found;

    /// <summary>Set for a transactional batch that has passed its verification.</summary>
    public VerificationGuard? Guard;

    public ErrorCode Error;
    public long BaseOffset;
    public long LogAppendTimeMs;
    public long LogStartOffset;
    public string? ErrorMessage;
    public IReadOnlyList<RecordFault>? RecordErrors;

    /// <summary>The batch was appended and is not committed yet. The committing thread writes this, the responding thread reads it.</summary>
    public volatile bool IsWaiting;

    /// <summary>Set if the topic has rpo.max.</summary>
    public OtherRegions? Regions;

    /// <summary>Other regions must have the batch first. The thread that sets this to false ends the wait, so others read it with Volatile.</summary>
    public bool IsMissingElsewhere;

    /// <summary>The error that ended a wait, written before <see cref="IsWaiting"/> or <see cref="IsMissingElsewhere"/> falls.</summary>
    public ErrorCode CommitError;

    public void Refuse(ErrorCode error)
    {
        Error = error;
        BaseOffset = LogAppendTimeMs = LogStartOffset = -1;
        ErrorMessage = null;
        RecordErrors = null;
    }
}

/// <summary>A topic of a produce request: its name up to version 12, its id from 13.</summary>
internal readonly record struct ProduceTopic(string? Name, Guid Id);
