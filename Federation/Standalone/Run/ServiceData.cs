using Hosting;

namespace Federation.Standalone.Run;

/// <summary>Keeps a process that the systemd unit starts from beginning with an empty folder while its data is elsewhere.</summary>
internal static class ServiceData
{
    /// <summary>The unit sets the default of `data` with this variable.</summary>
    public const string Variable = "FED_DEFAULT_DATA";

    /// <summary>The full path of the data folder.</summary>
    public static string Read(ConfigNode root)
    {
        var usual = root.OtherVariable(Variable);
        var data = Path.GetFullPath(root.Text("data") ?? usual ?? ".federation");

        // The unit of earlier releases overrode the setting.
        if (usual is not null && HasData(usual) && !HasData(data))
        {
            root.Mistake("data", $"is {data}, which has no data, but {usual} has data; move that data, or remove this setting");
        }

        return data;
    }

    /// <summary>Waits for the disks of the configured folders. systemd does not know these, and waits for no disk with `nofail`.</summary>
    public static async Task UntilMountedAsync(ConfigFile file, CancellationToken cancel)
    {
        if (file.Root is not { } root || root.OtherVariable(Variable) is null)
        {
            return;
        }

        foreach (var folder in new[] { root.Text("data"), root.Section("broker").Section("tiering").Text("folder") }.OfType<string>())
        {
            for (var seconds = 0; MissingMount(folder, "/etc/fstab", "/proc/self/mounts") is { } point; seconds++)
            {
                if (seconds % 60 == 0)
                {
                    await Console.Error.WriteLineAsync($"fed run: waiting until {point} is mounted, for {folder}").ConfigureAwait(false);
                }

                await Task.Delay(TimeSpan.FromSeconds(1), Clock.System.Provider, cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A mount point at or above a folder that is in the first file, and not in the second; null if there is none.</summary>
    internal static string? MissingMount(string folder, string configured, string mounted)
    {
        static IEnumerable<string> Points(string table) => File.ReadLines(table)
            .Select(static line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            .Where(static fields => fields is [[not '#', ..], ['/', ..], ..])
            .Select(static fields => fields[1].Replace(@"\040", " ", StringComparison.Ordinal));

        try
        {
            var path = $"{WithoutLinks(folder)}/";
            return Points(configured).Select(WithoutLinks).Where(point => path.StartsWith($"{point}/", StringComparison.Ordinal))
                .Except(Points(mounted)).FirstOrDefault();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static string WithoutLinks(string path)
    {
        var named = new DirectoryInfo(Path.TrimEndingDirectorySeparator(path));
        var folder = named.Parent is { } parent ? new(Path.Combine(WithoutLinks(parent.FullName), named.Name)) : named;
        var target = folder.LinkTarget is null ? folder : folder.ResolveLinkTarget(returnFinalTarget: true)!;
        return Path.TrimEndingDirectorySeparator(target.FullName);
    }

    private static bool HasData(string folder) => Directory.Exists(folder)
        && Directory.EnumerateDirectories(folder, "*", new EnumerationOptions()).Any(static path => Path.GetFileName(path) != "lost+found");
}
