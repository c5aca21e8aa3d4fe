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
    public async Task A_credential_is_read_alone_or_from_the_answer_for_a_new_tenant()
    {
        const string Credential = """
            {"tenant":"acme","name":"app","principal":"app","bootstrap":{"eu":"eu:9093"},"securityProtocol":"SASL_SSL","mechanism":"SCRAM-SHA-512",
             "username":"acme.app","password":"p","ca":"PEM"}
            """;
        foreach (var text in (string[])[Credential, $$"""{"isComplete":true,"credential":{{Credential}}}"""])
        {
            await File.WriteAllTextAsync(_file, text);
            Assert.Equal("acme.app", (await LoadTarget.ReadAsync(_file, CancellationToken.None)).Username);
        }

        await File.WriteAllTextAsync(_file, """{"isComplete":true,"credential":null}""");
        await Assert.ThrowsAsync<LoadException>(() => LoadTarget.ReadAsync(_file, CancellationToken.None));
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
