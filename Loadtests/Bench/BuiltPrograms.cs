using System.Diagnostics;
using Loadtests.Scenarios;

namespace Loadtests.Bench;

/// <summary>The product's programs, as they were built from this tree.</summary>
internal static class BuiltPrograms
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>The assembly of a program. Throws <see cref="LoadException"/> if it has not been built.</summary>
    public static string Find(string name)
    {
        var beside = Path.Combine(AppContext.BaseDirectory, $"{name}.dll");
        if (File.Exists(beside))
        {
            return beside;
        }

        for (var folder = AppContext.BaseDirectory; folder is not null; folder = Path.GetDirectoryName(folder))
        {
            if (File.Exists(Path.Combine(folder, "Federation.sln")))
            {
                var built = Path.Combine(folder, "artifacts", "bin", name, "release", $"{name}.dll");
                return File.Exists(built) ? built : throw new LoadException($"{name} is not built; run `dotnet build -c Release Federation.sln`");
            }
        }

        throw new LoadException("run the bench from the project's tree");
    }

    /// <summary>Runs a program to its end. Throws <see cref="LoadException"/> with what it printed if it fails or takes too long.</summary>
    public static async Task RunAsync(string name, params string[] arguments)
    {
        await using var command = new Command($"{name} {string.Join(' ', arguments)}", new ProcessStartInfo("dotnet", [Find(name), .. arguments]));
        await command.EndAsync(Limit).ConfigureAwait(false);
    }
}
