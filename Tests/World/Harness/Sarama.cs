namespace Tests.World.Harness;

/// <summary>Builds the programs that use sarama, with Go and Debian's package.</summary>
internal static class Sarama
{
    private const string Packages = "/usr/share/gocode";

    /// <summary>Returns the program. Skips or fails the test when this machine lacks Go or sarama.</summary>
    /// <param name="source">A file below Tests/World/clients.</param>
    /// <param name="folder">Where the program is put.</param>
    public static async Task<string> BuildAsync(string source, string folder)
    {
        var go = RealParts.Program("go");
        RealParts.Need(Directory.Exists(Path.Combine(Packages, "src", "github.com", "Shopify", "sarama")), "sarama (golang-github-shopify-sarama-dev)");
        return await BuildAsync(source, folder, go, Packages);
    }

    /// <summary>The same with another Go, and another folder of packages.</summary>
    public static async Task<string> BuildAsync(string source, string folder, string go, string packages)
    {
        var program = Path.Combine(folder, "sarama");

        // With one cache for all tests, sarama and Go's own library are compiled once.
        var cache = Path.Combine(AppContext.BaseDirectory, "go-cache");
        await Run.AsyncOk(
            go,
            ["build", "-o", program, Path.Combine(ScriptClient.Folder, source)],
            input: null,
            new Dictionary<string, string> { ["GO111MODULE"] = "off", ["GOPATH"] = packages, ["CGO_ENABLED"] = "0", ["GOCACHE"] = cache });
        return program;
    }
}
