using System.Diagnostics;
using Protocol.Transport;

namespace Federation.Gateway;

/// <summary>
/// Checks record batches that decompress to many bytes on the threads of <see cref="LongWork"/>. Each tenant has one batch checked at a time, so that the other
/// tenants' batches soon have their turn. Thread-safe.
/// </summary>
internal static class LargeBatches
{
    /// <summary>The most bytes to which all batches of a request may decompress on the thread of an event loop, while its other clients wait.</summary>
    private const int MaxLoopBytes = 1024 * 1024;

    /// <summary>Batches of clients' usual size are not large, however well they are compressed.</summary>
    private const int UsualBytes = 16 * 1024;

    /// <summary>Data is rarely compressed better. Without this limit, a client could keep an event loop busy with many small requests.</summary>
    private const int UsualExpansion = 32;

    /// <summary>A pause follows a check that takes longer. Batches of a few megabytes take less time.</summary>
    private static readonly TimeSpan LongCheck = TimeSpan.FromMilliseconds(20);

    /// <summary>A check also takes long if the machine is busy. That must not make producers time out.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(500);

    /// <summary>The most bytes to which a batch may decompress if it is not large. Such a batch is checked at once.</summary>
    /// <param name="batches">How many batches the request has.</param>
    /// <param name="batchBytes">The size of this batch, as the producer sent it.</param>
    public static int MaxSmallBytes(int batches, int batchBytes) => (int)Math.Min(MaxLoopBytes / Math.Max(1, batches), Math.Max(UsualBytes, (long)UsualExpansion * batchBytes));

    /// <summary>Checks a large batch when it is its turn.</summary>
    /// <param name="turn">The tenant's own (<see cref="Tenant.LargeBatchTurn"/>).</param>
    /// <param name="closed">Cancelled when the client is gone. A check that has its turn goes on, because it reads the client's frame.</param>
    public static async Task RunAsync(SemaphoreSlim turn, Action check, CancellationToken closed)
    {
        await turn.WaitAsync(closed).ConfigureAwait(false);
        var took = TimeSpan.Zero;
        try
        {
            await LongWork.RunAsync(Measure).ConfigureAwait(false);
        }
        finally
        {
            _ = ReleaseAsync(turn, PauseAfter(took));
        }

        void Measure()
        {
            var began = Stopwatch.GetTimestamp();
            try
            {
                check();
            }
            finally
            {
                took = Stopwatch.GetElapsedTime(began);
            }
        }
    }

    /// <summary>
    /// How long the tenant's next check waits. The broker now decompresses the same batch. If the gateway went on meanwhile, the tenant would keep two processors busy.
    /// </summary>
    internal static TimeSpan PauseAfter(TimeSpan check) => check <= LongCheck ? TimeSpan.Zero : check * 2 < MaxPause ? check * 2 : MaxPause;

    private static async Task ReleaseAsync(SemaphoreSlim turn, TimeSpan pause)
    {
        await Task.Delay(pause).ConfigureAwait(false);
        turn.Release();
    }
}
