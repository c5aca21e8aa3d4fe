using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;

namespace Tests.Unit.Transport;

public sealed class WatchedFilesTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Unusable_files_are_tried_every_second_and_reported_once()
    {
        File.WriteAllText(_file, "old");
        var time = new FakeTimeProvider();
        var attempts = 0;
        var problems = new List<string>();
        var files = new WatchedFiles<string>([_file], Read, renewed: null, problems.Add, time);
        File.WriteAllText(_file, "broken");
        for (var second = 0; second < 3; second++)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal("old", files.Newest);
        }

        Assert.Equal(4, attempts);
        Assert.Equal(["it is broken"], problems);

        File.WriteAllText(_file, "new one");
        Assert.Equal("old", files.Newest);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("new one", files.Newest);

        string Read()
        {
            attempts++;
            var text = File.ReadAllText(_file);
            return text != "broken" ? text : throw new InvalidDataException("it is broken");
        }
    }

    [Fact]
    public void The_content_of_a_removed_file_stays_in_use()
    {
        File.WriteAllText(_file, "old");
        var time = new FakeTimeProvider();
        var problems = new List<string>();
        var files = new WatchedFiles<string>([_file], () => File.ReadAllText(_file), renewed: null, problems.Add, time);
        File.Delete(_file);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("old", files.Newest);
        Assert.Single(problems);
    }

    /// <summary>Kubernetes replaces the files of a secret in this way. The link of the file itself does not change.</summary>
    [Fact]
    public void A_folder_link_that_leads_to_new_files_is_a_change()
    {
        var folder = Directory.CreateTempSubdirectory("secret-").FullName;
        try
        {
            foreach (var text in new[] { "old", "newest" })
            {
                File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(folder, text)).FullName, "key"), text);
            }

            var (data, file) = (Path.Combine(folder, "data"), Path.Combine(folder, "key"));
            Directory.CreateSymbolicLink(data, "old");
            File.CreateSymbolicLink(file, Path.Combine("data", "key"));
            var time = new FakeTimeProvider();
            var files = new WatchedFiles<string>([file], () => File.ReadAllText(file), renewed: null, static problem => Assert.Fail(problem), time);
            Assert.Equal("old", files.Newest);
            Directory.Delete(data);
            Directory.CreateSymbolicLink(data, "newest");
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal("newest", files.Newest);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
