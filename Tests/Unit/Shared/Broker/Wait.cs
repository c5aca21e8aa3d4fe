namespace Tests.Unit;

/// <summary>Waits for something that other threads bring about and no event reports.</summary>
internal static class Wait
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>Waits until the condition holds. After <see cref="Limit"/>, the test fails.</summary>
    /// <param name="otherwise">What is wrong if the condition does not hold in time.</param>
    public static Task UntilAsync(Func<bool> condition, string otherwise = "it did not happen within a minute") =>
        UntilAsync(() => Task.FromResult(condition()), otherwise);

    /// <inheritdoc cref="UntilAsync(Func{bool}, string)"/>
    public static async Task UntilAsync(Func<Task<bool>> condition, string otherwise = "it did not happen within a minute")
    {
        using var limit = new CancellationTokenSource(Limit);
        while (!await condition())
        {
            Assert.False(limit.IsCancellationRequested, otherwise);
            await Task.Delay(5, CancellationToken.None);
        }
    }
}
