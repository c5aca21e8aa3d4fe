namespace Federation.Gateway;

/// <summary>Decides which record batches are too large to be checked on an event loop. <see cref="Protocol.Transport.LongWork"/> checks those.</summary>
internal static class LargeBatches
{
    /// <summary>The most bytes to which all batches of a request may decompress on the thread of an event loop, while its other clients wait.</summary>
    private const int MaxLoopBytes = 1024 * 1024;

    /// <summary>Batches of clients' usual size are not large, however well they are compressed.</summary>
    private const int UsualBytes = 16 * 1024;

    /// <summary>Data is rarely compressed better. Without this limit, a client could keep an event loop busy with many small requests.</summary>
    private const int UsualExpansion = 32;

    /// <summary>The most bytes to which a batch may decompress if it is not large. Such a batch is checked at once.</summary>
    /// <param name="batches">How many batches the request has.</param>
    /// <param name="batchBytes">The size of this batch, as the producer sent it.</param>
    public static int MaxSmallBytes(int batches, int batchBytes) => (int)Math.Min(MaxLoopBytes / Math.Max(1, batches), Math.Max(UsualBytes, (long)UsualExpansion * batchBytes));
}
