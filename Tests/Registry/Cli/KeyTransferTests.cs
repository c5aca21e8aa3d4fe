using Federation.Cli;
using Tests.Registry.Service;
using Xunit;

namespace Tests.Registry.Cli;

public class KeyTransferTests
{
    [Fact]
    public async Task Keys_are_exported_and_imported_with_their_times_and_never_replaced()
    {
        await using var source = await Fed.StartAsync();
        await using var target = await Fed.StartAsync();
        await source.Host.RegisterAsync("s", "\"string\"");
        await KeysApiTests.RunAsync(source.Host, $$"""
            POST / {{KeysApiTests.Kek}} => ok
            POST / {"name":"unused","kmsType":"t","kmsKeyId":"i","kmsProps":{"A":"b"},"deleted":true} => ok
            POST /k/deks/s {"encryptedKeyMaterial":"AAAA","ts":7} => ok
            POST /k/deks/s {"encryptedKeyMaterial":"BBBB","version":2} => ok
            POST /k/deks/a%2Fb {"encryptedKeyMaterial":"CCCC","algorithm":"AES256_SIV"} => ok
            DELETE /k/deks/s/versions/1 => ok
            """);
        var export = (await source.RunAsync("export", "--out", "-")).Ends(0).Out;

        Assert.Equal((5, 5, 0), (await ImportAsync(export, "--dry-run"), await ImportAsync(export), await ImportAsync(export)));
        Assert.Equal(export, (await target.RunAsync("export", "--out", "-")).Ends(0).Out);
        Assert.Equal(2, await ImportAsync((await source.RunAsync("export", "--out", "-", "--prefix", "s")).Out, "--context", ".eu"));
        await KeysApiTests.RunAsync(target.Host, """GET /k/deks/:.eu:s?deleted=true => "AAAA","ts":7,"deleted":true""");

        var other = await target.RunAsync("import", target.File("other", export.Replace("BBBB", "DDDD", StringComparison.Ordinal)));
        Assert.Contains("(AES256_GCM) of KEK k: it is another key", other.Ends(ExitCode.Conflict).Error, StringComparison.Ordinal);
        var incomplete = string.Join('\n', export.Split('\n').Where(line => !line.Contains("BBBB", StringComparison.Ordinal)));
        (await target.RunAsync("import", target.File("incomplete", incomplete))).Ends(ExitCode.Usage);

        async Task<int> ImportAsync(string text, params string[] more) =>
            (await target.RunAsync(["import", target.File("f", text), "-o", "json", .. more])).Ends(0).Json.GetProperty("keys").GetInt32();
    }
}
