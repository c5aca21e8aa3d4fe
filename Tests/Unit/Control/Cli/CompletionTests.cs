using System.Diagnostics;
using Tests.Harness;

namespace Tests.Unit.Cli;

/// <summary>bash completes command lines with the script of `fed completion`.</summary>
public sealed class CompletionTests
{
    [Theory]
    [InlineData("fed mirr", "mirror")]
    [InlineData("./fed topics cr", "create")]
    [InlineData("fed topic create orders --fail", "--failover")]
    [InlineData("fed topic create orders --failover ", "auto manual")]
    [InlineData("fed topic list -o j", "json")]
    [InlineData("fed completion z", "zsh")]
    [InlineData("fed schema check --dir ", "")]
    public async Task A_word_is_completed(string line, string expected)
    {
        var script = await Fed.RunAsync("completion", "bash");
        var words = line.Split(' ');
        var start = new ProcessStartInfo(RealParts.Program("bash")) { RedirectStandardInput = true, RedirectStandardOutput = true };
        using var bash = Process.Start(start)!;
        await bash.StandardInput.WriteAsync(
            $"{script.Output}\nCOMP_WORDS=({string.Join(' ', words.Select(static word => $"'{word}'"))})\nCOMP_CWORD={words.Length - 1}\n_fed\necho \"${{COMPREPLY[*]}}\"\n");
        bash.StandardInput.Close();
        Assert.Equal(expected, (await bash.StandardOutput.ReadToEndAsync()).Trim());
    }
}
