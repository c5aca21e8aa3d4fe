using Broker.Node;
using Broker.Node.Cluster;

namespace Tests.Unit.Node;

public sealed class LogDirectoryIdTests : IDisposable
{
    private static readonly Guid First = new("0d5a4f4c-52ad-4a4e-9d3c-111111111111");
    private readonly string _data = Directory.CreateTempSubdirectory("logs-").FullName;

    public LogDirectoryIdTests() => Directory.CreateDirectory(Logs);

    private string Logs => Path.Combine(_data, "logs");

    public void Dispose() => Directory.Delete(_data, recursive: true);

    [Fact]
    public void A_folder_keeps_its_id_until_its_logs_are_lost()
    {
        // A data directory of an earlier release has no id for its logs, and has not lost them.
        Assert.Equal((First, false), Claim(First));
        Assert.Equal((First, false), Claim(Guid.NewGuid()));

        Directory.Delete(Logs, recursive: true);
        Directory.CreateDirectory(Logs);
        var (next, isLost) = Claim(First);
        Assert.True(isLost);
        Assert.NotEqual(First, next);
        Assert.Equal((next, false), Claim(First));
    }

    /// <summary>The broker starts on a full disk, as earlier releases did: only then can it delete old records.</summary>
    [Fact]
    public void If_the_disk_refuses_the_first_file_the_next_start_writes_it()
    {
        // Without the folder, there can be no file either.
        Directory.Delete(Logs);
        Assert.Equal((First, false), Claim(First));
        Directory.CreateDirectory(Logs);
        Assert.Equal((First, false), Claim(First));
        Assert.Equal((First, false), Claim(Guid.NewGuid()));
    }

    /// <summary>The logs are on a disk of their own, and only the disk with the rest was replaced.</summary>
    [Fact]
    public void Logs_that_are_left_keep_their_id_in_a_new_data_directory()
    {
        Claim(First);
        File.Delete(Path.Combine(_data, "log-directory.id"));
        Assert.Equal((First, false), Claim(Guid.NewGuid()));
    }

    [Fact]
    public void A_damaged_file_is_refused_with_a_remedy()
    {
        Claim(First);
        var path = Path.Combine(Logs, "log-directory.id");
        File.WriteAllText(path, "");
        var refusal = Assert.Throws<BrokerStartException>(() => Claim(First));
        Assert.Contains($"{path} is damaged", refusal.Message, StringComparison.Ordinal);

        File.Copy(Path.Combine(_data, "log-directory.id"), path, overwrite: true);
        Assert.Equal((First, false), Claim(Guid.NewGuid()));
    }

    private (Guid Id, bool IsLost) Claim(Guid first) => (LogDirectoryId.Claim(_data, Logs, first, out var isLost), isLost);
}
