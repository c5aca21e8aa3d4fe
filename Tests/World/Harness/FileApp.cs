using Xunit;

namespace Tests.World.Harness;

/// <summary>Programs of one C# file, as `dotnet run FILE` runs them.</summary>
internal static class FileApp
{
    /// <summary>Packages of these programs are restored when they are built, so they are parts that a machine may lack.</summary>
    public static async Task BuildAsync(string path)
    {
        var build = await Run.AsyncToEnd("dotnet", ["build", path, "-v", "q", "-nologo"], Run.Limit);
        RealParts.Need(!build.Output.Contains("error NU1", StringComparison.Ordinal), $"some package of {Path.GetFileName(path)}");
        Assert.True(build.ExitCode == 0, $"{build}");
    }

    /// <summary>Runs a program that was built.</summary>
    public static Task<Run.Ended> RunAsync(string path, params string[] arguments) => Run.AsyncToEnd("dotnet", ["run", "--no-build", path, "--", .. arguments], Run.Limit);
}
