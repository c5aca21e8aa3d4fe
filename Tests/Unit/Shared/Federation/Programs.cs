using System.Diagnostics;
using Tests.Unit.Cli;

namespace Tests.Unit;

/// <summary>Runs other programs.</summary>
internal static class Programs
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    /// <summary>Runs a program to its end, with its input and output in pipes. After <see cref="Limit"/>, the program is killed and the test fails.</summary>
    public static async Task<FedRun> RunAsync(ProcessStartInfo start, string input = "")
    {
        (start.RedirectStandardInput, start.RedirectStandardOutput, start.RedirectStandardError) = (true, true, true);
        using var process = Process.Start(start)!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        try
        {
            await Task.WhenAll(WriteAsync(process.StandardInput, input), output, errors, process.WaitForExitAsync()).WaitAsync(Limit);
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"`{start.FileName} {string.Join(' ', start.ArgumentList)}` or its output has not ended after {Limit}");
        }

        return new(process.ExitCode, await output, await errors);
    }

    private static async Task WriteAsync(StreamWriter pipe, string text)
    {
        await using (pipe)
        {
            await pipe.WriteAsync(text);
        }
    }
}
