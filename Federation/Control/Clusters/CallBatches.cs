using Federation.Core.RegionControl;

namespace Federation.Control.Clusters;

/// <summary>
/// Carries out calls in batches, one batch at a time. The calls that arrive meanwhile form the next one, so no caller gets a result from
/// before its call. It has no thread or timer of its own. Thread-safe.
/// </summary>
/// <param name="carryOut">Completes each call with its result or its failure. If it throws, all of them fail.</param>
internal sealed class CallBatches(Func<IReadOnlyList<RegionCall>, Task> carryOut)
{
    private const int MaxBatchCalls = 500;

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = new();
    private bool _isRunning;

    /// <summary>Returns the call's result. Throws <see cref="IOException"/> if it fails.</summary>
    public async Task<T> CallAsync<T>(RegionCall.Of<T> call, CancellationToken cancel)
    {
        var ended = new TaskCompletionSource<RegionFailure?>();
        using var cancelling = cancel.Register(() => ended.TrySetCanceled(cancel));
        bool wasRunning;
        lock (_gate)
        {
            _waiting.Enqueue(new(call, ended));
            (wasRunning, _isRunning) = (_isRunning, true);
        }

        if (!wasRunning)
        {
            _ = RunAsync();
        }

        return await ended.Task.ConfigureAwait(false) is { } failure ? throw new IOException(failure.Message) : call.Result;
    }

    private async Task RunAsync()
    {
        while (TakeBatch() is { Count: > 0 } batch)
        {
            RegionFailure? failure = null;
            try
            {
                await carryOut(batch.ConvertAll(static waiting => waiting.Call)).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                failure = new(e.Message);
            }

            batch.ForEach(waiting => waiting.Ended.TrySetResult(failure ?? waiting.Call.Failure));
        }
    }

    private List<Waiting> TakeBatch()
    {
        List<Waiting> batch = [];
        lock (_gate)
        {
            while (batch.Count < MaxBatchCalls && _waiting.TryDequeue(out var next))
            {
                if (!next.Ended.Task.IsCanceled)
                {
                    batch.Add(next);
                }
            }

            _isRunning = batch.Count > 0;
        }

        return batch;
    }

    private sealed record Waiting(RegionCall Call, TaskCompletionSource<RegionFailure?> Ended);
}
