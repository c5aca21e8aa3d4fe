using System.Diagnostics;
using Microsoft.AspNetCore.Builder;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>A copy of .NET and of this program with the hooks woven in, beside the build's output. The originals are only read.</summary>
internal static class PrivateRuntime
{
    private static readonly string Program = Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory);
    private static readonly string Root = $"{Program}-simulator";
    private static readonly string[] Frameworks = [FolderOf(typeof(object)), FolderOf(typeof(WebApplication))];
    private static readonly Lazy<string> Copied = new(Update);

    /// <summary>How to start this program on the copy, so that <see cref="StartupHook"/> runs instead of the tests.</summary>
    public static ProcessStartInfo StartInfo() => new(Path.Combine(Root, "dotnet"), [Copied.Value])
    {
        Environment =
        {
            ["DOTNET_STARTUP_HOOKS"] = "Tests.Simulation",

            // No thread spins for another one, and no run depends on the machine's processors.
            ["DOTNET_PROCESSOR_COUNT"] = "1",

            // Backups copy files that a process has open.
            ["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = "1",

            // Makes compiling cheaper, which is most of a short life.
            ["DOTNET_EnableWriteXorExecute"] = "0",

            // By default, frequent methods are optimized only after a second without a new method. These runs have few such seconds.
            ["DOTNET_TC_CallCountingDelayMs"] = "0",
            ["DOTNET_TC_CallCountThreshold"] = "0x100",
        },
    };

    private static string FolderOf(Type type) => Path.GetDirectoryName(type.Assembly.Location)!;

    /// <summary>Returns the path of the program's copy.</summary>
    private static string Update()
    {
        var program = Path.Combine(Root, "program");
        var woven = HookAttribute.All.Select(static one => $"{one.Target.Assembly}.dll")
            .Concat(HookWeaver.Connections.Select(static type => type.Module.Name)).ToHashSet();
        var installed = Path.GetFullPath(Path.Combine(Frameworks[0], "..", "..", ".."));
        var runtime = Frameworks.SelectMany(Directory.GetFiles)
            .Concat(Directory.GetFiles(Path.Combine(installed, "host"), "*", SearchOption.AllDirectories))
            .Append(Path.Combine(installed, "dotnet"));
        var hooks = string.Join('\n', HookAttribute.All.Select(static one => (one.Hook, string.Concat(one.Hook.CustomAttributes))));
        var list = Path.Combine(Root, "hooks.txt");
        if (Directory.Exists(Root) && (!File.Exists(list) || File.ReadAllText(list) != hooks))
        {
            Directory.Delete(Root, recursive: true);
        }

        Directory.CreateDirectory(Root);
        File.WriteAllText(list, hooks);
        foreach (var file in runtime)
        {
            Copy(file, Path.Combine(Root, Path.GetRelativePath(installed, file)), woven);
        }

        foreach (var file in Directory.GetFiles(Program))
        {
            Copy(file, Path.Combine(program, Path.GetFileName(file)), woven);
        }

        return Path.Combine(program, "Tests.Simulation.dll");
    }

    private static void Copy(string from, string to, HashSet<string> woven)
    {
        if (File.GetLastWriteTimeUtc(from) == File.GetLastWriteTimeUtc(to))
        {
            return;
        }

        // A simulator that still runs keeps the deleted file.
        Directory.CreateDirectory(Path.GetDirectoryName(to)!);
        File.Delete(to);
        if (woven.Contains(Path.GetFileName(from)))
        {
            HookWeaver.Weave(from, to, [Program, .. Frameworks]);
        }
        else
        {
            File.Copy(from, to);
        }

        File.SetLastWriteTimeUtc(to, File.GetLastWriteTimeUtc(from));
    }
}
