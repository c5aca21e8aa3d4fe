using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// The image of <see cref="RegionContainers"/>. It is built from the last stage of the project's Dockerfile and the program that was built with the tests, because the
/// first stage takes minutes. FEDERATION_IMAGE names an existing image to use instead. Dispose removes the image.
/// </summary>
public sealed class RegionImage : IAsyncDisposable
{
    private const string Base = "mcr.microsoft.com/dotnet/aspnet:10.0";
    private string? _built;

    /// <summary>Returns the image's name, and builds it when it is first needed. Skips or fails the test if this machine lacks what that needs.</summary>
    internal async Task<string> NameAsync()
    {
        if (Environment.GetEnvironmentVariable("FEDERATION_IMAGE") is { Length: > 0 } existing)
        {
            return existing;
        }

        if (_built is null)
        {
            var podman = new Podman();
            RealParts.Need((await podman.RunAsync("image", "exists", Base)).ExitCode == 0, $"the container image {Base}");
            var name = $"localhost/federation-test-{Environment.ProcessId}";
            await BuildAsync(podman, name);
            _built = name;
        }

        return _built;
    }

    public async ValueTask DisposeAsync()
    {
        if (_built is not null)
        {
            await new Podman().RunAsync("rmi", "-f", _built);
        }
    }

    private static async Task BuildAsync(Podman podman, string name)
    {
        var context = Directory.CreateTempSubdirectory("federation-image-").FullName;
        try
        {
            var dockerfile = await File.ReadAllTextAsync(Path.Combine(SourceTree.Root, "Dockerfile"));
            var last = dockerfile[dockerfile.LastIndexOf("\nFROM ", StringComparison.Ordinal)..];
            Assert.Contains("--from=build", last, StringComparison.Ordinal);
            await File.WriteAllTextAsync(Path.Combine(context, "Dockerfile"), last.Replace("--from=build ", "", StringComparison.Ordinal));
            Directory.CreateDirectory(Path.Combine(context, "app"));
            Directory.CreateDirectory(Path.Combine(context, "data"));
            Directory.CreateDirectory(Path.Combine(context, "deploy"));
            File.Copy(Path.Combine(SourceTree.Root, "deploy", "fed"), Path.Combine(context, "deploy", "fed"));
            var configuration = Path.GetFileName(AppContext.BaseDirectory.TrimEnd('/'));
            foreach (var program in new[] { "Federation.Standalone", "Federation.Cli" })
            {
                await Run.AsyncOk("cp", ["-r", Path.Combine(SourceTree.Root, "artifacts", "bin", program, configuration) + "/.", Path.Combine(context, "app")]);
            }

            await podman.OkAsync("build", "-q", "--pull=never", "--layers=false", "--env", $"{ServerProcess.ShortLived.Key}={ServerProcess.ShortLived.Value}", "-t", name, context);
        }
        finally
        {
            Directory.Delete(context, recursive: true);
        }
    }
}
