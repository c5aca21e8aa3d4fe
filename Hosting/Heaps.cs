using System.Runtime;
using System.Runtime.InteropServices;

namespace Hosting;

/// <summary>
/// The heaps of the garbage collector. The runtime reads their number before any of our code runs, and one program serves both `fed up`
/// and `fed run`. So a process that needs several heaps executes itself again, with the same process id and other variables.
/// </summary>
public static partial class Heaps
{
    /// <summary>How many heaps this process has.</summary>
    public static int Count =>
        GCSettings.IsServerGC && GC.GetConfigurationVariables().GetValueOrDefault("HeapCount") is long count and > 0 ? (int)count : 1;

    /// <summary>Starts the program again with so many heaps. Returns if that is needless or impossible. Call it before any work.</summary>
    public static void RestartWith(int count)
    {
        // This also keeps the second start from causing a third.
        var isChosen = GCSettings.IsServerGC || IsSet("gcServer");
        if (count < 2 || isChosen || !OperatingSystem.IsLinux() || Environment.ProcessPath is not { } program)
        {
            return;
        }

        // The runtime reads these numbers as hexadecimal. The collector's threads are not pinned, since containers share processors.
        (string Name, int Value)[] settings = [("gcServer", 1), ("GCHeapCount", count), ("GCNoAffinitize", 1)];
        try
        {
            var arguments = File.ReadAllText("/proc/self/cmdline").Split('\0')[..^1];
            if (settings.All(static one => IsSet(one.Name) || SetVariable($"DOTNET_{one.Name}", $"{one.Value:X}", overwrites: 1) == 0))
            {
                DeleteDiagnosticSocket();
                _ = Execute(program, [.. arguments, null]);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process works with one heap too, and logs how many it has.
        }
    }

    private static bool IsSet(string name) =>
        Environment.GetEnvironmentVariable($"DOTNET_{name}") is { Length: > 0 }
        || Environment.GetEnvironmentVariable($"COMPlus_{name}") is { Length: > 0 };

    /// <summary>The next runtime needs the same name for tools such as dotnet-counters. The name has the process's start time.</summary>
    private static void DeleteDiagnosticSocket()
    {
        const int StartTimeField = 19;
        var status = File.ReadAllText("/proc/self/stat");
        var startTime = status[(status.LastIndexOf(')') + 2)..].Split(' ')[StartTimeField];
        var socket = Path.Combine(Path.GetTempPath(), $"dotnet-diagnostic-{Environment.ProcessId}-{startTime}-socket");
        if (File.Exists(socket))
        {
            File.Delete(socket);
        }
    }

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrites);

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string program, string?[] arguments);
}
