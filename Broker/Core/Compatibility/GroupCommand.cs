using System.Runtime.CompilerServices;

namespace Broker.Core.Groups;

public abstract partial record GroupCommand
{
    public sealed partial record CommitOffsets
    {
        /// <summary>For programs that were compiled against version 0.2.0.</summary>
        [Obsolete("Use the overload with Producer.")]
        [OverloadResolutionPriority(-1)]
        public CommitOffsets(string GroupId, IReadOnlyList<OffsetToCommit> Offsets, long RetentionMs)
            : this(GroupId, Offsets, RetentionMs, Producer: null)
        {
        }

        /// <summary>For programs that were compiled against version 0.2.0.</summary>
        [Obsolete("Use the overload with Producer.")]
        [OverloadResolutionPriority(-1)]
        public void Deconstruct(out string GroupId, out IReadOnlyList<OffsetToCommit> Offsets, out long RetentionMs) =>
            Deconstruct(out GroupId, out Offsets, out RetentionMs, out _);
    }
}
