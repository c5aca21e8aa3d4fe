namespace Tests.Simulation.Storage;

/// <summary>Runs <see cref="JournalTrace"/>. SEEDS sets the number of traces.</summary>
public class JournalSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Logs_that_share_a_journal_keep_what_was_acknowledged()
    {
        var (from, count) = SeedRuns.Wanted(10);
        var result = SeedRuns.FindFailure(from, count, static seed => Try(seed, StorageBug.None));
        output.WriteLine($"{result}");
        Assert.True(result.Failure is null, result.Failure);
    }

    [Theory]
    [InlineData(nameof(StorageBug.JournalNotReplayed), "were acknowledged")]
    [InlineData(nameof(StorageBug.JournalNotSynced), "were acknowledged")]
    [InlineData(nameof(StorageBug.CancelledEntriesReplayed), "were removed")]
    public void A_planted_bug_is_found(string bug, string symptom) => Assert.Contains(
        Enumerable.Range(1, 30),
        seed => Try((ulong)seed, Enum.Parse<StorageBug>(bug))?.Contains(symptom, StringComparison.Ordinal) == true);

    private static string? Try(ulong seed, StorageBug bug) =>
        Record.Exception(new JournalTrace(seed, bug).Run) is { } failure ? $"SEED={seed}: {failure}" : null;
}
