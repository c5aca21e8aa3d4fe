using System.Diagnostics;
using System.Text.RegularExpressions;
using Tests.Harness;
using Xunit;

namespace Tests.Tidy;

/// <summary>The scripts `fed` and `fed.cmd`.</summary>
public partial class FrontDoorTests
{
    [Fact]
    public void Both_scripts_start_the_same_program_for_a_command()
    {
        var shell = ShellCase().Matches(Repository.Read("fed"))
            .SelectMany(match => match.Groups["commands"].Value.Split(" | ").Select(command => $"{command}: {match.Groups["name"].Value}"));
        var windows = WindowsName().Matches(Repository.Read("fed.cmd"))
            .Select(match => $"{match.Groups["command"].Value}: {match.Groups["name"].Value}");
        Assert.NotEmpty(windows);
        Assert.Equal(shell.Order(StringComparer.Ordinal), windows.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task The_shell_script_can_be_called_through_symlinks()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var folder = Directory.CreateTempSubdirectory("fed-").FullName;
        try
        {
            const string program = "clone/artifacts/bin/Federation.Cli/release/Federation.Cli.dll";
            Directory.CreateDirectory(Path.Combine(folder, Path.GetDirectoryName(program)!));
            await File.WriteAllTextAsync(Path.Combine(folder, program), "");
            File.Copy(Path.Combine(SourceTree.Root, "fed"), Path.Combine(folder, "clone", "fed"));

            // In place of .NET, a script that prints the program that it should run.
            var bin = Directory.CreateDirectory(Path.Combine(folder, "bin")).FullName;
            await File.WriteAllTextAsync(Path.Combine(bin, "dotnet"), "#!/bin/sh\necho \"$1\"\n");
            File.SetUnixFileMode(Path.Combine(bin, "dotnet"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
            File.CreateSymbolicLink(Path.Combine(bin, "fed"), "../clone/fed");
            File.CreateSymbolicLink(Path.Combine(folder, "fed"), Path.Combine(bin, "fed"));

            var start = new ProcessStartInfo("sh", [Path.Combine(folder, "fed"), "status"]) { RedirectStandardOutput = true };
            start.Environment["PATH"] = $"{bin}:{Environment.GetEnvironmentVariable("PATH")}";
            using var process = Process.Start(start)!;
            Assert.EndsWith($"/{program}\n", await process.StandardOutput.ReadToEndAsync(), StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [GeneratedRegex(@"^  (?<commands>[a-z]+( \| [a-z]+)*)\) name=(?<name>\S+)", RegexOptions.Multiline)]
    private static partial Regex ShellCase();

    [GeneratedRegex("if \"%~1\"==\"(?<command>[a-z]+)\" set \"name=(?<name>[^\"]+)\"")]
    private static partial Regex WindowsName();
}
