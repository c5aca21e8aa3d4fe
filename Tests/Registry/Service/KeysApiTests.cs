using System.Net;
using System.Text;
using SchemaRegistry.Service.Tenants;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>/dek-registry in one region.</summary>
public class KeysApiTests
{
    internal const string Keks = "/dek-registry/v1/keks";
    internal const string Kek = """{"name":"k","kmsType":"local-kms","kmsKeyId":"id","ts":5}""";

    /// <summary>Runs lines of the form "METHOD PATH [BODY] => a part of the status and the answer". Paths are below the KEKs.</summary>
    internal static Task RunAsync(RegistryHost host, string script, params (string, string)[] headers) =>
        RunBelowAsync(host, "", script, headers);

    internal static async Task RunBelowAsync(RegistryHost host, string prefix, string script, params (string, string)[] headers)
    {
        foreach (var line in script.Split('\n'))
        {
            var (request, expected) = (line.Split(" => ")[0].Split(' ', 3), line.Split(" => ")[1]);
            var reply = await host.SendAsync(request[0], prefix + Keks + request[1], request.ElementAtOrDefault(2), headers);
            var answer = reply.Status < HttpStatusCode.BadRequest ? $"ok {(int)reply.Status} {reply.Text}" : $"error {reply.Code}.";
            Assert.True(answer.Contains(expected, StringComparison.Ordinal), $"{line}, but: {(int)reply.Status} {reply.Text}");
        }
    }

    [Fact]
    public async Task Keys_are_created_changed_and_deleted()
    {
        await using var host = await RegistryHost.StartAsync();
        await RunAsync(host, $$"""
            GET /k => error 40470
            POST /k/deks/s {"encryptedKeyMaterial":"AAAA"} => error 40470
            POST / {{Kek}} => {"name":"k","kmsType":"local-kms","kmsKeyId":"id","shared":false,"ts":5,"deleted":false}
            POST / {{Kek}} => error 40971
            PUT /k {"kmsProps":{"a":"b"},"doc":"d"} => "kmsProps":{"a":"b"},"doc":"d"
            PUT /k {"kmsProps":{"token.id":"s.1"} } => error 42271
            POST / {"name":"l","kmsType":"t","kmsKeyId":"i","kmsProps":{"alicloud.kms.accessKeySecret":"s"} } => error 42271
            PUT /k {"doc":null} => "kmsProps":{"a":"b"},"shared":false,"ts":5
            POST /k/deks/s {"encryptedKeyMaterial":"AAAA","ts":7} => {"kekName":"k","subject":"s","version":1,"algorithm":"AES256_GCM",
            POST /k/deks/s {"encryptedKeyMaterial":"BBBB"} => error 40971
            POST /k/deks {"subject":"s","version":2,"encryptedKeyMaterial":"CCCC"} => ok
            POST /k/deks/a%2Fb {"algorithm":"AES256_SIV","encryptedKeyMaterial":"DDDD"} => ok
            GET /k/deks/s => "encryptedKeyMaterial":"AAAA","ts":7,"deleted":false}
            GET /k/deks/s/versions/-1 => CCCC
            GET /k/deks/a%2Fb => error 40470
            GET /k/deks/a%2Fb?algorithm=AES256_SIV => DDDD
            GET /k/deks => ["a/b","s"]
            GET /k/deks?offset=1&limit=1 => ["s"]
            GET /?subjectPrefix=x => []
            GET /?subjectPrefix=x&subjectPrefix=a => ["k"]
            POST /k/deks/s?rewrap=true {"encryptedKeyMaterial":"EEEE"} => "EEEE","ts":7
            DELETE /k/deks/s/versions/2?permanent=true => error 40471
            DELETE /k/deks/s/versions/2 => ok 204
            GET /k/deks/s/versions => [1]
            GET /k/deks/s/versions/-1?deleted=False => EEEE
            GET /k/deks/s/versions/2?deleted=True => CCCC
            POST /k/deks/s {"version":2,"encryptedKeyMaterial":"FFFF"} => error 40971
            POST /k/deks/s {"version":2,"encryptedKeyMaterial":"CCCC"} => "deleted":false
            DELETE /k => error 42272
            DELETE /k/deks/s => ok 204
            DELETE /k/deks/a%2Fb?algorithm=AES256_SIV => ok 204
            DELETE /k => ok 204
            GET / => []
            GET /k?deleted=true => "deleted":true
            DELETE /k?permanent=true => error 42272
            POST /k/deks/s/undelete => error 40472
            POST /k/undelete => ok 204
            POST /k/deks/s/versions/2/undelete => ok 204
            GET /k/deks/s/versions => [2]
            POST /k/deks/s/undelete => ok 204
            GET /k/deks/s/versions => [1,2]
            DELETE /k/deks/a%2Fb?algorithm=AES256_SIV&permanent=true => ok 204
            GET /k/deks?deleted=true => ["s"]
            """);
    }

    [Fact]
    public async Task Invalid_keys_are_refused()
    {
        await using var host = await RegistryHost.StartAsync();
        await RunAsync(host, $$"""
            POST / {"name":"k","kmsType":"t","kmsKeyId":"i","shared":true} => error 42271
            POST / {"name":"k","kmsType":"t"} => error 42271
            POST / {"kmsType":"t","kmsKeyId":"i"} => error 42271
            POST / {"name":"\ud800"} => error 422.
            POST / {{Kek}} => ok
            PUT /k {"shared":true} => error 42271
            PUT /k {"kmsProps":[]} => error 422.
            POST /k/deks/s {} => error 42271
            POST /k/deks {"encryptedKeyMaterial":"AAAA"} => error 42271
            POST /k/deks/s {"encryptedKeyMaterial":"?"} => error 42271
            POST /k/deks/s {"encryptedKeyMaterial":"{{new string('A', 9000)}}"} => error 42271
            POST /k/deks/s {"encryptedKeyMaterial":"AAAA","version":0} => error 42271
            POST /k/deks/s {"encryptedKeyMaterial":"AAAA","algorithm":"1"} => error 42271
            DELETE /k/deks/s/versions/0 => error 42202
            GET /k/deks => []
            """);
    }

    [Fact]
    public async Task Each_context_has_its_own_data_keys()
    {
        await using var host = await RegistryHost.StartAsync();

        // With two slashes, as the Python client sends it.
        await host.SendAsync("POST", $"/contexts/.eu/{Keks}", Kek);
        await host.SendAsync("POST", $"/contexts/.eu{Keks}/k/deks/s", """{"subject":"s","encryptedKeyMaterial":"AAAA"}""");
        await RunAsync(host, "GET /k/deks/s => error 40470\nGET /k/deks/:.eu:s => AAAA");
    }

    [Fact]
    public async Task A_data_key_needs_the_rights_on_its_subject()
    {
        var password = FileTenantDirectory.Hash("p");
        var directory = FileTenantDirectory.Parse(Encoding.UTF8.GetBytes($$"""
            {"tenants":[{"name":"acme","anonymous":[{"operations":["*"]}],"hosts":["127.0.0.1"],"users":[
              {"name":"reader","password":"{{password}}","permissions":[{"operations":["SUBJECT_READ"],"subjects":["s"]}]},
              {"name":"writer","password":"{{password}}",
               "permissions":[{"operations":["SUBJECT_READ","SUBJECT_WRITE","GLOBAL_SUBJECTS_READ"],"subjects":["s"]}]}]}]}
            """));
        await using var host = await RegistryHost.StartAsync(options => options with { Directory = directory });
        await host.RegisterAsync("s", "a");
        await RunAsync(host, $"POST / {Kek} => ok", As("writer"));
        await RunAsync(host, """POST /k/deks/other {"encryptedKeyMaterial":"BBBB"} => ok""");
        await RunAsync(host, """
            POST /k/deks/s {"encryptedKeyMaterial":"AAAA"} => ok
            POST /k/deks {"subject":"other","version":2,"encryptedKeyMaterial":"AAAA"} => error 403
            POST /k/deks/s?rewrap=true {"encryptedKeyMaterial":"CCCC"} => error 403
            POST / {"name":"l","kmsProps":{"a":"b"},"kmsType":"t","kmsKeyId":"i"} => error 403
            PUT /k {} => error 403
            DELETE /k/deks/s => error 403
            GET /k/deks => ["s"]
            GET /?subjectPrefix=other => []
            """, As("writer"));
        await RunAsync(
            host, $"GET /k => ok\nGET /k/deks/s => AAAA\nGET /k/deks/other => error 403\nPOST / {Kek} => error 403", As("reader"));

        static (string, string) As(string user) =>
            ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:p"))}");
    }
}
