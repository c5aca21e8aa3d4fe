using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Federation.Bridge;

/// <summary>
/// The buffers of a server that receives batches of records. Kestrel fills one block with each system call, and its own blocks have only 4 KiB. An idle connection has no
/// block. Thread-safe.
/// </summary>
public sealed class LargeBlocks : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int BlockBytes = 32 * 1024;

    /// <inheritdoc/>
    public override int MaxBufferSize => BlockBytes;

    /// <inheritdoc/>
    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    /// <inheritdoc/>
    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, BlockBytes));

    /// <summary>The blocks belong to the runtime's shared pool.</summary>
    protected override void Dispose(bool disposing)
    {
    }
}
