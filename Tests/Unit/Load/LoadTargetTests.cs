using Loadtests.Scenarios;

namespace Tests.Unit.Load;

/// <summary>Sets an environment variable that `fed` reads too, in this process and in its children. So no other test may run at the same time.</summary>
[CollectionDefinition(nameof(LoadTargetTests), DisableParallelization = true)]
[Collection(nameof(LoadTargetTests))]
public sealed class LoadTargetTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose()
    {
        Environment.SetEnvironmentVariable("FED_TOKEN_FILE", null);
        File.Delete(_file);
    }

    [Fact]
    public void Load_tests_send_the_operators_token()
    {
        File.WriteAllText(_file, "secret\n");
        Environment.SetEnvironmentVariable("FED_TOKEN_FILE", _file);
        using var http = LoadTarget.Connect(new Uri("http://127.0.0.1:1"));
        Assert.Equal("Bearer secret", http.DefaultRequestHeaders.Authorization?.ToString());

        Environment.SetEnvironmentVariable("FED_TOKEN_FILE", _file + ".missing");
        Assert.Contains("FED_TOKEN_FILE", Assert.Throws<LoadException>(() => LoadTarget.Connect(new Uri("http://127.0.0.1:1"))).Message, StringComparison.Ordinal);
    }
}
