using Federation.Core.Mirroring;

namespace Federation.Mirror.Destination;

/// <summary>The cluster that a <see cref="MirrorMachine"/> writes to. The answers arrive as inputs of the machine, so the tasks never fail.</summary>
internal interface IMirrorDestination : IAsyncDisposable
{
    /// <summary>Finds where the mirror's partitions end. Other processes may append to some of them meanwhile.</summary>
    Task OpenAsync(MirrorEffect.OpenCopy open);

    /// <summary>Appends to a mirror that was opened, and releases the payloads.</summary>
    Task AppendAsync(MirrorEffect.Append append);
}
