using System.Collections.Immutable;
using Federation.Core.Homes;
using Protocol.Wire;

namespace Federation.Core.Mirroring;

/// <summary>What can happen to a <see cref="MirrorMachine"/>. Stream numbers say which stream something came on; what comes late from an older one is dropped.</summary>
public abstract record MirrorInput
{
    private MirrorInput()
    {
    }

    /// <summary>The federation's topics changed, or are known for the first time.</summary>
    public sealed record ImageChanged(FederationImage Image) : MirrorInput
    {
        /// <summary>The partitions that this machine mirrors; null for all. It stays the same object while its answers for unchanged topics do.</summary>
        public Func<FederatedTopic, Links.PartitionShare>? Shares { get; init; }
    }

    /// <summary>Only for a <see cref="LogCopies.ReadAheadMachine"/>. A range has one read at a time.</summary>
    internal sealed record ReadAsked(LogCopies.LinkRead Read) : MirrorInput;

    /// <summary>The time of <see cref="MirrorMachine.Deadline"/> has come.</summary>
    public sealed record DeadlineReached : MirrorInput;

    /// <summary>The source answered the greeting.</summary>
    public sealed record StreamOpened(int Stream) : MirrorInput;

    /// <summary>The stream ended or could not be made. The reason is for people.</summary>
    public sealed record StreamLost(int Stream, string Reason) : MirrorInput;

    /// <summary>The source says what a topic is.</summary>
    public sealed record TopicDescribed(int Stream, uint Handle, Guid TopicId, int PartitionCount, ImmutableSortedDictionary<string, string> Configs) : MirrorInput;

    /// <summary>The source pushed batches. The machine owns the payload from here on.</summary>
    /// <param name="FromOffset">Nothing is committed between this and the first batch.</param>
    /// <param name="SourceMs">The source's clock.</param>
    public sealed record BatchesPushed(
        int Stream, uint Handle, int Partition, uint Session, long FromOffset, long CommittedEnd, long LogStart, long SourceMs,
        BatchPayload Payload) : MirrorInput
    {
        /// <summary>Later messages may have overtaken it, so its news about the source may be out of date.</summary>
        internal bool IsLate { get; init; }

        /// <inheritdoc cref="SourceEffect.SendBatches.SchemaCheck"/>
        internal long SchemaCheck { get; init; }
    }

    /// <summary>The source says which schemas its pushes up to a check need.</summary>
    internal sealed record SchemasNeeded(int Stream, string Log, long Check, SchemaNeed Need) : MirrorInput;

    /// <summary>The local cluster said where a schema log ends, or the error says why not.</summary>
    internal sealed record SchemaEndRead(string Log, long Attempt, long End, string? Error) : MirrorInput;

    /// <summary>The source lives; some committed ends moved.</summary>
    public sealed record HeartbeatReceived(int Stream, long SourceMs, ImmutableArray<SourceEnd> Ends) : MirrorInput;

    /// <summary>The source cannot serve a topic, or one partition of it.</summary>
    /// <param name="Partition">-1: the whole topic.</param>
    /// <param name="StalledFor">With LEADER_NOT_AVAILABLE: how long the source has not known the partition's high watermark.</param>
    public sealed record SourceRefused(int Stream, uint Handle, int Partition, ErrorCode Error, string Text, TimeSpan StalledFor = default) : MirrorInput;

    /// <summary>The local broker answered MirrorOpen; a call that failed has an error of its own (NETWORK_EXCEPTION).</summary>
    /// <param name="Partitions">Those that a broker leads now. The others are opened again later.</param>
    public sealed record CopyOpened(string Topic, int Attempt, ErrorCode Error, string? Text, ImmutableArray<CopyEnd> Partitions) : MirrorInput;

    /// <summary>The local broker answered MirrorAppend. The offsets are -1 where the call failed.</summary>
    public sealed record AppendDone(string Topic, int Partition, int Attempt, ErrorCode Error, string? Text, long LogStart, long LogEnd) : MirrorInput;
}

/// <summary>Where a partition of the source stands.</summary>
public readonly record struct SourceEnd(uint Handle, int Partition, long CommittedEnd, long LogStart);

/// <summary>Where a partition's copy begins and ends.</summary>
public readonly record struct CopyEnd(int Partition, long LogStart, long LogEnd);
