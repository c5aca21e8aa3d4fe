using System.Text;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Log;
using Tests.Registry.Cli;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>No principal reads the credentials for a key service, however they have reached the registry.</summary>
public class KmsSecretsTests
{
    private const string Properties = """{"namespace":"n","secret.access.key":"HIDDEN","token.id":"HIDDEN"}""";
    private const string Shown = """GET /k => "kmsProps":{"namespace":"n"},""";

    private static readonly KeySet Old = OldKeyMerge.Apply(
        KeySet.Empty, """{"name":"k"}"""u8.ToArray(),
        Encoding.UTF8.GetBytes($$"""{"kmsType":"t","kmsKeyId":"i","kmsProps":{{Properties}},"shared":true}"""), timestampMs: 1);

    [Fact]
    public void The_secrets_of_an_old_registry_are_not_copied()
    {
        var planned = Assert.Single(OldKeyMerge.Plan(KeySet.Empty, Old));
        Assert.Equal(["namespace"], planned.Key!.KmsProperties.Keys);
        Assert.Empty(planned.Key.ExposedSecrets);
        Assert.Empty(OldKeyMerge.Plan(KeySet.Empty.With(planned), Old));
    }

    [Fact]
    public async Task Stored_secrets_are_hidden_and_named_until_they_are_rotated()
    {
        var storage = new MemorySchemaLog.Storage();
        var stored = KeyRecord.Of(Assert.Single(Old.All));
        await using (var log = new MemorySchemaLog(storage))
        {
            await log.OpenAsync(default);
            await log.AppendAsync([new(RecordCodec.EncodeKey(stored), RecordCodec.EncodeValue(stored), TimestampMs: 1)], 0, default);
        }

        await RunAsync($"{Shown}\nPUT /k {{\"doc\":\"d\"}} => ok", "secret.access.key", "token.id");
        await RunAsync(Shown, "secret.access.key", "token.id");
        await RunAsync("""PUT /k {"secretsRotated":true} => ok""");
        await RunAsync(Shown);

        async Task RunAsync(string script, params string[] exposed)
        {
            await using var host = await RegistryHost.StartAsync(storage: storage);
            await KeysApiTests.RunAsync(host, script);
            Assert.Equal(exposed, Assert.Single(Assert.Single(host.Node.Opened).Image.Keys.All).ExposedSecrets);
        }
    }

    [Fact]
    public async Task The_secrets_in_a_file_are_named_and_not_imported()
    {
        await using var fed = await Fed.StartAsync();
        var file = fed.File("keys", $$$"""
            {"kind":"registry","format":1}
            {"kind":"key","key":{"name":"k","kmsType":"t","kmsKeyId":"i","kmsProps":{{{Properties}}}}}
            {"kind":"end","schemas":0,"settings":0,"keys":1}
            """);
        Assert.Contains("secret.access.key, token.id", (await fed.RunAsync("import", file)).Ends(0).Error, StringComparison.Ordinal);
        await KeysApiTests.RunAsync(fed.Host, Shown);
    }
}
