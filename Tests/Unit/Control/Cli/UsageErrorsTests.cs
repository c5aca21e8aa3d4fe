using Federation.Cli;

namespace Tests.Unit.Cli;

/// <summary>What `fed` says about a command line that it does not understand.</summary>
public sealed class UsageErrorsTests
{
    [Theory]
    [InlineData("topic create flights --partition 6", "`fed topic create` has no option --partition; did you mean --partitions?")]
    [InlineData("topic create flights --partition=6", "`fed topic create` has no option --partition; did you mean --partitions?")]
    [InlineData("topic delete --yess", "`fed topic delete` has no option --yess; did you mean --yes?")]
    [InlineData("topic move flights --too us", "`fed topic move` has no option --too; did you mean --to?")]
    [InlineData("topic create flights --mirror us --hom eu", "`fed topic create` has no option --hom; did you mean --home?")]
    [InlineData("--federated topic list", "write --federated after `fed topic list`")]
    [InlineData("topic creat flights", "`fed topic` has no command 'creat'; did you mean create?")]
    [InlineData("topic delete flights payments", "`fed topic delete` does not take 'payments'")]
    public void A_mistake_is_named_with_its_correction(string line, string error)
    {
        var errors = CommandTree.ErrorsIn(line.Split(' '));
        Assert.Equal($"fed: {error}", errors[0]);
        Assert.Matches("^See `fed topic( [a-z]+)? --help`\\.$", errors[^1]);
        Assert.Equal(2, errors.Count);
    }

    [Fact]
    public void A_name_after_an_option_that_takes_all_words_is_missing()
    {
        var errors = CommandTree.ErrorsIn(["topic", "create", "--mirror", "us", "flights"]);
        Assert.Contains("fed: --mirror takes all words up to the next option: write other words before it", errors);
    }

    [Fact]
    public void A_missing_option_is_named_too() =>
        Assert.Contains(CommandTree.ErrorsIn(["failover", "eu"]), static error => error.Contains("--region", StringComparison.Ordinal));

    [Fact]
    public void A_wrong_value_is_named_without_a_type_of_the_program() =>
        Assert.StartsWith(
            "fed: --overlap: 'long' is not a duration", CommandTree.ErrorsIn(["credential", "rotate", "app", "--tenant", "acme", "--overlap", "long"])[0], StringComparison.Ordinal);

    [Theory]
    [InlineData("topic create flights --mirror us ap --partitions 6")]
    [InlineData("topic describe -- --odd")]
    [InlineData("topic list # in another terminal")]
    [InlineData("topic delete --yess --help")]
    [InlineData("schema register orders-value -")]
    [InlineData("topic show flights")]
    [InlineData("group show billing")]
    [InlineData("groups get")]
    [InlineData("regions get")]
    [InlineData("mirrors list")]
    public void Other_command_lines_can_run(string line) => Assert.Empty(CommandTree.ErrorsIn(line.Split(' ')));

    [Fact]
    public async Task Mistakes_are_printed_to_standard_error_only()
    {
        var run = await Fed.RunAsync("topic", "lst");
        Assert.Equal((2, "", "fed: `fed topic` has no command 'lst'; did you mean list?\nSee `fed topic --help`.\n"), (run.Code, run.Output, run.Errors.ReplaceLineEndings("\n")));
    }

    [Fact]
    public async Task Commands_of_other_programs_have_to_come_first()
    {
        var run = await Fed.RunAsync("-o", "json", "up", "--brokers", "3");
        Assert.Equal((2, "fed: `fed up` is another program: write all options after `fed up`\n"), (run.Code, run.Errors));
    }
}
