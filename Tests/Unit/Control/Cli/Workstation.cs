using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;
using Federation.Cli;

namespace Tests.Unit.Cli;

/// <summary>A user of `fed` with an environment, files and profiles of its own.</summary>
internal sealed class Workstation : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fed-");

    public Workstation() => Variables = new() { ["FED_PROFILE_FILE"] = PathOf("profiles.json") };

    public Dictionary<string, string> Variables { get; }

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    public string Save(string name, string text)
    {
        File.WriteAllText(PathOf(name), text);
        return PathOf(name);
    }

    public async Task<FedRun> RunAsync(string line, params string[] more)
    {
        using StringWriter output = new() { NewLine = "\n" }, errors = new() { NewLine = "\n" };
        var streams = new InvocationConfiguration { Output = output, Error = errors };
        var code = await CommandTree.RunAsync([.. CommandLineParser.SplitCommandLine(line), .. more], streams, Variables.GetValueOrDefault);
        return new(code, output.ToString(), errors.ToString());
    }

    /// <summary>Runs the program itself, for commands that write bytes to standard output.</summary>
    public Task<FedRun> RunProgramAsync(string line)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "Federation.Cli.dll");
        var start = new ProcessStartInfo("dotnet", [program, .. CommandLineParser.SplitCommandLine(line)]);
        foreach (var name in start.Environment.Keys.Where(static name => name is ['F', 'E', 'D', '_', ..]).Union(Variables.Keys).ToList())
        {
            start.Environment[name] = Variables.GetValueOrDefault(name);
        }

        return Programs.RunAsync(start);
    }

    public async Task<FedRun> OkAsync(string line, params string[] more)
    {
        var run = await RunAsync(line, more);
        Assert.True(run.Code == 0, $"fed {line}: {run}");
        return run;
    }

    public async Task FailsAsync(int code, string reason, string line)
    {
        var run = await RunAsync(line);
        Assert.True(run.Code == code && run.Errors.Contains(reason, StringComparison.Ordinal), $"fed {line}: {run}");
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
