namespace Tests.Unit.Cli;

/// <summary>`@FILE` on a command line.</summary>
public sealed class ResponseFilesTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("group describe FILE", "/v1/groups/a%20b?lag=true&tenant=acme")]
    [InlineData("group describe g --tenant FILE", "/v1/groups/g?lag=true&tenant=%40")]
    [InlineData("group describe -- FILE", "/v1/groups/%40")]
    [InlineData("group describe FILE-missing", "/v1/groups/%40")]
    public async Task A_file_gives_its_words_unless_the_word_is_a_value_or_a_name(string line, string target)
    {
        await File.WriteAllTextAsync(_file, "# a comment\r\n\"a b\" # another\r\n\r\n--tenant acme");
        await using var server = await Fed.ServerAsync(500, "text/plain", "");
        var words = line.Split(' ').Select(word => word.Replace("FILE", $"@{_file}", StringComparison.Ordinal));
        await Fed.RunAsync(["--url", $"{server.Url}", .. words]);
        Assert.StartsWith(target, Assert.Single(server.Requests).Target, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_names_itself_is_a_usage_error()
    {
        await File.WriteAllTextAsync(_file, $"\"@{_file}\"");
        var run = await Fed.RunAsync("capacity", $"@{_file}");
        Assert.Equal(2, run.Code);
        Assert.Contains("name itself", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Any_text_in_a_file_is_a_usage_error_or_a_command()
    {
        var random = new Random(RandomSeed.Choose());
        string[] parts = ["\"", " ", "\n", "\r", "#", "@", "--", "--rate", "1M", "\0", "=", $" @{_file} "];
        for (var run = 0; run < 100; run++)
        {
            await File.WriteAllTextAsync(_file, string.Concat(random.GetItems(parts, random.Next(8))));
            Assert.True((await Fed.RunAsync("capacity", $"@{_file}")).Code is 0 or 2, await File.ReadAllTextAsync(_file));
        }
    }
}
