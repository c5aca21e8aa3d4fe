using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;

namespace Tests.Unit.Control;

public sealed class SecretFilesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("secret-files-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>A folder with the file's name makes the final rename fail, so that the test can check the temporary file.</summary>
    [Theory]
    [InlineData("secret")]
    [InlineData("backup")]
    public void Other_users_can_never_read_a_secret_file_while_it_is_written(string name)
    {
        var path = Path.Combine(_folder, name);
        Directory.CreateDirectory(path);
        File.WriteAllText(path + ".tmp", "left by an interrupted write");
        var secret = new byte[FederationSecret.Bytes];
        Assert.ThrowsAny<Exception>(() =>
        {
            if (name == "secret")
            {
                FederationSecret.Write(_folder, secret);
            }
            else
            {
                ControlRecovery.Save(new ControlBackup(ControlBackup.KnownFormat, "eu", 5, 6, 1, secret, FederationImage.Empty), path);
            }
        });
        Assert.True(new FileInfo(path + ".tmp").Length >= secret.Length);
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path + ".tmp"));
        }
    }

    [Fact]
    public void Other_users_cannot_read_the_ledger()
    {
        var path = Path.Combine(_folder, "federation.log");
        File.WriteAllBytes(path, []);
        StoredCopy.Write(_folder, FederationImage.Empty);
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        }
    }
}
