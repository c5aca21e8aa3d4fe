namespace Federation.Control.Regions;

/// <summary>
/// Lets many callers share an expensive question. Those that arrive while it is being answered share the next round, so no caller gets an
/// answer from before its call. Thread-safe.
/// </summary>
/// <param name="ask">Must end by itself, because no single caller may cancel it.</param>
internal sealed class SharedRounds<T>(Func<Task<T>> ask)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<T>? _next;
    private bool _isRunning;

    public Task<T> AskAsync(CancellationToken cancel)
    {
        Task<T> answer;
        bool wasRunning;
        lock (_gate)
        {
            answer = (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            (wasRunning, _isRunning) = (_isRunning, true);
        }

        if (!wasRunning)
        {
            _ = RunAsync();
        }

        return answer.WaitAsync(cancel);
    }

    private async Task RunAsync()
    {
        for (var isFirst = true; TakeNext() is { } round; isFirst = false)
        {
            // The first caller must not do the rounds of the others.
            await Task.CompletedTask.ConfigureAwait(isFirst ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
            try
            {
                round.SetResult(await ask().ConfigureAwait(false));
            }
            catch (Exception failure)
            {
                round.SetException(failure);
            }
        }
    }

    private TaskCompletionSource<T>? TakeNext()
    {
        lock (_gate)
        {
            (var round, _next) = (_next, null);
            _isRunning = round is not null;
            return round;
        }
    }
}
