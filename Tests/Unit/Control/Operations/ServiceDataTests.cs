using System.Collections;
using Federation.Standalone.Run;

namespace Tests.Unit.Operations;

/// <summary>Where a process that the systemd unit starts has its data.</summary>
public sealed class ServiceDataTests : IDisposable
{
    private static readonly string[] Unit = File.ReadAllLines(Path.Combine(SourceTree.Root, "deploy", "federation.service"));
    private readonly string _folder = Directory.CreateTempSubdirectory("service-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void The_unit_only_gives_the_default()
    {
        Assert.Equal($"{_folder}/state", RegionFile.Read(UnderUnit("")).Options!.DataFolder);
        Assert.Equal($"{_folder}/disk", RegionFile.Read(UnderUnit($"data: {_folder}/disk")).Options!.DataFolder);
    }

    [Fact]
    public void A_process_does_not_start_empty_beside_the_data_that_it_stored_under_an_earlier_unit()
    {
        Directory.CreateDirectory($"{_folder}/state/eu");
        Directory.CreateDirectory($"{_folder}/disk/lost+found");
        var (options, mistakes) = RegionFile.Read(UnderUnit($"data: {_folder}/disk"));
        Assert.Null(options);
        Assert.Contains($"{_folder}/state has data", Assert.Single(mistakes).Message, StringComparison.Ordinal);
        Directory.Move($"{_folder}/state/eu", $"{_folder}/disk/eu");
        Assert.Empty(RegionFile.Read(UnderUnit($"data: {_folder}/disk")).Mistakes);
    }

    [Fact]
    public void Other_disks_are_writable_and_mounted_first()
    {
        Assert.Contains("ProtectSystem=full", Unit);
        Assert.Contains("After=local-fs.target remote-fs.target", Unit);
    }

    [Theory]
    [InlineData("big disk", true)]
    [InlineData("big disk/data", true)]
    [InlineData("link/data", true)]
    [InlineData("big disk 2", false)]
    [InlineData("former", false)]
    public void A_folder_waits_for_its_own_disk(string data, bool waits)
    {
        var (configured, mounted) = ($"{_folder}/fstab", $"{_folder}/mounts");
        Directory.CreateSymbolicLink($"{_folder}/link", "big disk");
        File.WriteAllText(configured, $"a / ext4\n\n#b {_folder}/former xfs\nc\t{_folder}/big\\040disk/  xfs nofail\nd none swap\ne");
        File.WriteAllText(mounted, "a / ext4\n");
        Assert.Equal(waits ? $"{_folder}/big disk" : null, ServiceData.MissingMount($"{_folder}/{data}", configured, mounted));
        File.AppendAllText(mounted, $"c {_folder}/big\\040disk xfs\n");
        Assert.Null(ServiceData.MissingMount($"{_folder}/{data}", configured, mounted));
    }

    [Fact]
    public void A_variable_that_replaces_a_value_of_the_file_is_named()
    {
        var file = ConfigFile.Parse("region.yaml", "region: eu\ndata: a", new Hashtable { ["FED_DATA"] = "b", ["FED_REGION"] = "eu" });
        Assert.Empty(RegionFile.Read(file).Mistakes);
        Assert.Equal("data", Assert.Single(file.Overridden));
    }

    private ConfigFile UnderUnit(string settings)
    {
        var variables = Unit.Single(static line => line.StartsWith("Environment=", StringComparison.Ordinal))["Environment=".Length..]
            .Replace("/var/lib/federation", $"{_folder}/state", StringComparison.Ordinal).Split(' ').Select(static pair => pair.Split('='));
        return ConfigFile.Parse("region.yaml", $"region: eu\n{settings}", new Hashtable(variables.ToDictionary(p => p[0], p => p[1])));
    }
}
