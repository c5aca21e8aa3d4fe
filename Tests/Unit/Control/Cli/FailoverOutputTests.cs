namespace Tests.Unit.Cli;

/// <summary>The counts that `fed` prints before and after a failover.</summary>
public sealed class FailoverOutputTests
{
    [Theory]
    [InlineData(0, "false", "0\t0 ms")]
    [InlineData(0, "true", "unknown\t-")]
    [InlineData(3, "true", "3 or more\t-")]
    public async Task A_plan_shows_no_number_as_complete_that_is_a_lower_bound(int records, string mayLackMore, string cells)
    {
        var run = await RunAsync("failover plan --region eu", $$"""
            {"region":"eu","groups":[],"clients":[],"unknown":[],
             "topics":[{"tenant":"acme","topic":"t","to":"us","records":{{records}},"lagMs":0,"atRisk":[],"mayLackMore":{{mayLackMore}}}]}
            """);
        Assert.EndsWith($"t\tus\t{cells}\n", run.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("false", "5\t4\t1")]
    [InlineData("true", "5\t0\t5")]
    public async Task Only_the_first_reconcile_shows_appended_records(string wasReconciled, string cells)
    {
        var run = await RunAsync("moves reconcile f", $$"""
            {"tenant":"acme","topic":"t","fork":"f","region":"eu","state":"reconciled","records":5,"appended":4,"present":1,
             "partitions":1,"partitionsDone":1,"wasReconciled":{{wasReconciled}}}
            """);
        Assert.EndsWith($"reconciled\t{cells}\n", run.Output, StringComparison.Ordinal);
        Assert.Equal(wasReconciled == "true", run.Errors.Contains("Nothing was appended", StringComparison.Ordinal));
    }

    private static async Task<FedRun> RunAsync(string command, string answer)
    {
        await using var server = await Fed.ServerAsync(200, "application/json", answer);
        return await Fed.RunAsync([.. command.Split(' '), "--url", $"{server.Url}"]);
    }
}
