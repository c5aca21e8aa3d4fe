using System.Diagnostics;
using System.Text.Json;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.Harness;

/// <summary>Runs programs to their end.</summary>
internal static class Run
{
    /// <summary>The exit code of `fed` when a region has not carried out a change after 20 seconds or more. The region carries it out later.</summary>
    private const int NotYetInAllRegions = 8;

    /// <summary>The usual limit. It only ends a program that hangs.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    /// <summary>The command line tool, as the argument of `dotnet`.</summary>
    public static readonly string Fed = Path.Combine(AppContext.BaseDirectory, "Federation.Cli.dll");

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };

    /// <summary>Runs a program; returns what it printed. Fails the test with its error output unless it ends with 0 in time.</summary>
    public static Task<string> AsyncOk(string program, string[] arguments) => AsyncOk(program, arguments, input: null, environment: null);

    /// <summary>As above, with standard input and environment variables.</summary>
    public static async Task<string> AsyncOk(string program, string[] arguments, string? input, IReadOnlyDictionary<string, string>? environment)
    {
        var ended = await AsyncToEnd(program, arguments, Limit, input, environment);
        Assert.True(ended.ExitCode == 0, $"{program} {string.Join(' ', arguments)} ended with {ended.ExitCode}:\n{ended.Errors}\n{ended.Output}");
        return ended.Output;
    }

    /// <summary>Runs the command line tool against a region; returns its output when all regions have done what it says. Fails on a non-zero exit.</summary>
    /// <param name="url">The region's HTTP address.</param>
    public static Task<string> FedAsync(string url, params string[] arguments) => FedAsync(url, token: null, arguments);

    /// <summary>As above, as an operator with a token; null: without one.</summary>
    public static async Task<string> FedAsync(string url, string? token, string[] arguments)
    {
        var environment = token is null ? null : new Dictionary<string, string> { ["FED_TOKEN"] = token };

        // These commands continue when they are repeated, and only their last output has the result.
        var canBeRepeated = arguments is ["tenant", "create", ..] or ["topic", "move", ..];
        var ended = new Ended(0, "", "");
        await Wait.UntilAsync(
            async () =>
            {
                string[] all = [Fed, .. arguments, "--url", url];
                ended = await AsyncToEnd("dotnet", all, Limit, input: null, environment);
                return ended.ExitCode != NotYetInAllRegions || !canBeRepeated;
            },
            () => $"fed {string.Join(' ', arguments)} is not done in all regions:\n{ended}");
        if (ended.ExitCode == NotYetInAllRegions)
        {
            await UntilTopicsReadyAsync(url, token);
            return ended.Output;
        }

        Assert.True(ended.ExitCode == 0, $"fed {string.Join(' ', arguments)} ended with {ended.ExitCode}:\n{ended.Errors}\n{ended.Output}");
        return ended.Output;
    }

    /// <summary>Waits until all federated topics exist in all their regions.</summary>
    /// <param name="url">A region's HTTP address.</param>
    /// <param name="token">An operator's token; null if the region needs none.</param>
    public static Task UntilTopicsReadyAsync(string url, string? token = null)
    {
        var topics = "";
        return Wait.UntilAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(HttpMethod.Get, $"{url}/v1/topics");
                request.Headers.Authorization = token is null ? null : new("Bearer", token);
                using var answer = await Http.SendAsync(request);
                topics = await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
                return JsonSerializer.Deserialize(topics, ControlJson.Default.TopicList)!.Topics.All(static topic => topic.State == "ready");
            },
            () => $"not all topics are ready:\n{topics}");
    }

    /// <summary>Runs a program; returns how it ended, whichever way. Fails the test only if it does not end within <paramref name="limit"/>.</summary>
    public static async Task<Ended> AsyncToEnd(
        string program, string[] arguments, TimeSpan limit, string? input = null, IReadOnlyDictionary<string, string>? environment = null)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = input is not null,
            Environment = { [ServerProcess.ShortLived.Key] = ServerProcess.ShortLived.Value },
        };
        foreach (var (name, value) in environment ?? new Dictionary<string, string>())
        {
            start.Environment[name] = value;
        }

        using var process = Process.Start(start)!;
        var output = new PipeText(process.StandardOutput);
        var errors = new PipeText(process.StandardError);
        if (input is not null)
        {
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
        }

        using var late = new CancellationTokenSource(limit);
        try
        {
            await process.WaitForExitAsync(late.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{program} {string.Join(' ', arguments)} did not end in {limit.TotalMinutes} minutes:\n{await errors.AfterExitAsync()}");
        }

        return new(process.ExitCode, await output.AfterExitAsync(), await errors.AfterExitAsync());
    }

    /// <summary>How a program ended, and what it printed.</summary>
    internal sealed record Ended(int ExitCode, string Output, string Errors);
}
