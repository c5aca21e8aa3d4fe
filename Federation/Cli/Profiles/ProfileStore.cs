using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Cli.Schemas;
using Kernel;

namespace Federation.Cli.Profiles;

/// <summary>The file with a user's profiles. It has tokens, so only its owner can read it. Throws <see cref="CliException"/>.</summary>
internal sealed class ProfileStore(string path)
{
    private const int MaxBytes = 1024 * 1024;
    private const int LockAttempts = 100;
    private const UnixFileMode OpenToOthers =
        UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    private static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Empty if the user has no home folder.</summary>
    public static string DefaultPath =>
        Environment.GetFolderPath(Environment.SpecialFolder.ApplicationData, Environment.SpecialFolderOption.DoNotVerify) is [_, ..] folder
            ? Path.Combine(folder, "fed", "profiles.json")
            : "";

    public string FileName => path;

    public ProfileFile Read()
    {
        if (!File.Exists(path))
        {
            return new([]);
        }

        if (!OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & OpenToOthers) != 0)
        {
            throw Invalid($"other users have access to it. Run `chmod 600 {path}`");
        }

        return new FileInfo(path).Length > MaxBytes
            ? throw Invalid($"it has more than {MaxBytes} bytes")
            : Parse(FileText.Decode(File.ReadAllBytes(path), path));
    }

    /// <summary>Replaces the file in one step. Changes of several processes wait for each other.</summary>
    public void Change(Func<ProfileFile, ProfileFile> change)
    {
        var file = path.Length > 0 ? new FileInfo(path)
            : throw new CliException("there is no home folder for profiles: name a file in FED_PROFILE_FILE", ExitCode.Usage);
        file.Directory!.Create();
        var target = file.LinkTarget is null ? path : file.ResolveLinkTarget(returnFinalTarget: true)!.FullName;
        using var turn = Lock($"{target}.lock");
        var (text, next) = (JsonSerializer.Serialize(change(Read()), ProfileJson.Default.ProfileFile), $"{target}.new");
        File.Delete(next);
        SecretFile.Write(next, $"{text}\n");
        File.Move(next, target, overwrite: true);
    }

    internal ProfileFile Parse(string text)
    {
        try
        {
            var file = string.IsNullOrWhiteSpace(text) ? new([]) : JsonSerializer.Deserialize(text, ProfileJson.Default.ProfileFile);
            foreach (var (name, profile) in file?.Profiles ?? throw Invalid("it lacks the member profiles"))
            {
                var regions = profile?.Regions is [_, ..] some ? some : throw Invalid($"the profile {name} has no regions");
                Array.ForEach(regions, static region => HttpAddress.Parse(region?.Url ?? ""));
            }

            return file;
        }
        catch (Exception e) when (e is JsonException or InvalidDataException)
        {
            throw Invalid(e is JsonException json ? JsonProblem.Of(json) : e.Message);
        }
    }

    private static FileStream Lock(string name)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return new(name, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            }
            catch (IOException) when (attempt < LockAttempts)
            {
                Thread.Sleep(LockPause);
            }
        }
    }

    private CliException Invalid(string why) => new($"the file of profiles {path} cannot be used: {why}", ExitCode.Usage);
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    WriteIndented = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ProfileFile))]
[JsonSerializable(typeof(ProfileView[]))]
internal sealed partial class ProfileJson : JsonSerializerContext;
