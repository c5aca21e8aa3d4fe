using System.Net;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>
/// Requests of Confluent's clients, written as each client writes them. A line has the method and the path, and the status and error code if the status
/// is not 200. Clients accept 404 for associations: they then name subjects after topics.
/// </summary>
public class ClientCallsTests
{
    private const string Java = """
        POST /subjects/t-value/versions?normalize=false
        POST /subjects/t-value?normalize=false&deleted=true
        GET /schemas/ids/1?fetchMaxId=false&subject=t-value
        GET /schemas/ids/1/subjects
        GET /schemas/ids/1/versions
        GET /schemas/types
        GET /schemas?subjectPrefix=t&deleted=false&latestOnly=true
        GET /subjects?subjectPrefix=t&deleted=false
        GET /subjects/t-value/versions
        GET /subjects/t-value/versions/latest
        GET /subjects/t-value/versions/1?deleted=false
        GET /subjects/t-value/versions/1/schema
        GET /subjects/t-value/versions/1/referencedby
        GET /subjects/t-value/versions/2?deleted=false 404/40402
        GET /subjects/other/versions/latest 404/40401
        POST /compatibility/subjects/t-value/versions/latest?normalize=false&verbose=true
        POST /compatibility/subjects/t-value/versions/?normalize=false&verbose=true
        GET /config/t-value 404/40408
        PUT /config/t-value
        GET /config/t-value?defaultToGlobal=true
        DELETE /config/t-value
        GET /config
        GET /mode/t-value 404/40409
        PUT /mode/t-value?force=false
        DELETE /mode/t-value
        GET /mode
        GET /contexts
        GET /v1/metadata/id
        GET /v1/metadata/version
        GET /associations/resources/-/t?resourceType=topic&associationType=value&offset=0&limit=-1 404/404
        GET /dek-registry/v1/keks/k?deleted=false 404/40470
        DELETE /subjects/t-value/versions/1?permanent=false
        DELETE /subjects/t-value?permanent=true
        """;

    private const string DotNet = """
        POST /subjects/t-value/versions?normalize=False
        POST /subjects/t-value?normalize=False&deleted=True
        GET /schemas/ids/1
        GET /schemas/ids/1?subject=t-value&format=serialized
        GET /subjects
        GET /subjects/t-value/versions
        GET /subjects/t-value/versions/1?deleted=True
        GET /subjects/t-value/versions/latest
        GET /subjects/t-value/metadata?key=owner&value=ops&deleted=True 404/40403
        POST /compatibility/subjects/t-value/versions/1
        POST /compatibility/subjects/t-value/versions/latest
        PUT /config/t-value
        GET /config/t-value
        PUT /config
        GET /config
        """;

    private const string Python = """
        POST /subjects/t-value/versions?normalize=False
        POST /subjects/t-value?normalize=False&deleted=False
        GET /schemas/ids/1?subject=t-value
        GET /schemas/ids/2?subject=t-value 404/40403
        GET /schemas/ids/1/subjects?offset=0&limit=-1
        GET /schemas/ids/1/versions?offset=0&limit=-1
        GET /schemas/guids/00000000-0000-0000-0000-000000000000 404/40403
        GET /subjects?deleted=false&deleted_only=false&offset=0&limit=-1
        GET /subjects/t-value/versions?deleted=false&deleted_only=false&offset=0&limit=-1
        GET /subjects/t-value/versions/1?deleted=false
        GET /subjects/t-value/versions/1/referencedby?offset=0&limit=-1
        POST /compatibility/subjects/t-value/versions/latest?normalize=False&verbose=False
        POST /compatibility/subjects/t-value/versions?normalize=False&verbose=False
        PUT /config/t-value
        DELETE /config/t-value
        PUT /config
        DELETE /config
        PUT /mode/t-value?force=False
        GET /mode/t-value
        DELETE /mode/t-value
        PUT /mode?force=False
        GET /contexts?offset=0&limit=-1
        DELETE /subjects/t-value
        DELETE /subjects/t-value?permanent=true
        """;

    private const string Go = """
        POST /subjects/t-value/versions?normalize=false
        POST /subjects/t-value?normalize=false&deleted=false
        GET /schemas/ids/1?subject=t-value
        GET /schemas/ids/1/versions
        GET /subjects/t-value/versions/1?deleted=false
        GET /subjects/t-value/metadata?deleted=false&key=owner&value=ops 404/40403
        POST /compatibility/subjects/t-value/versions/latest
        POST /compatibility/subjects/t-value/versions
        GET /config/t-value?defaultToGlobal=true
        GET /contexts
        GET /associations/resources/-/t?resourceType=topic&associationType=value 404/404
        DELETE /subjects/t-value/versions/1?permanent=false
        DELETE /subjects/t-value/versions/1?permanent=true
        """;

    private const string JavaScript = """
        POST /subjects/t-value/versions?normalize=false
        POST /subjects/t-value?normalize=false
        GET /schemas/ids/1?subject=t-value&format=serialized
        GET /subjects/t-value/versions/latest?format=serialized
        GET /subjects/t-value/metadata?deleted=false&&key=owner&value=ops 404/40403
        POST /compatibility/subjects/t-value/versions/1
        PUT /config/t-value
        GET /config/t-value
        DELETE /subjects/t-value?permanent=false
        DELETE /subjects/t-value?permanent=true
        """;

    [Theory]
    [InlineData(Java)]
    [InlineData(DotNet)]
    [InlineData(Python)]
    [InlineData(Go)]
    [InlineData(JavaScript)]
    public async Task Every_request_of_a_client_has_the_status_that_it_expects(string requests)
    {
        await using var host = await RegistryHost.StartAsync();
        var wrong = new List<string>();
        foreach (var request in requests.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var parts = request.Split(' ');
            var reply = await host.SendAsync(parts[0], parts[1], BodyOf(parts[0], parts[1]));
            var answer = reply.Status == HttpStatusCode.OK ? "200" : $"{(int)reply.Status}/{reply.Code}";
            if (answer != (parts.Length > 2 ? parts[2] : "200"))
            {
                wrong.Add($"{request}: {answer} {reply.Text}");
            }
        }

        Assert.Empty(wrong);
    }

    private static string? BodyOf(string method, string path) => method switch
    {
        "POST" => RegistryHost.Schema("a"),
        "PUT" => path.StartsWith("/mode", StringComparison.Ordinal) ? "{\"mode\":\"READWRITE\"}" : "{\"compatibility\":\"FULL\"}",
        _ => null,
    };
}
