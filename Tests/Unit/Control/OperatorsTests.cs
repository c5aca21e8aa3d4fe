using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Federation.Control;
using Federation.Control.Http;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Tests.Unit.Cli;

namespace Tests.Unit.Control;

/// <summary>Who may use the control API, and what the audit log contains.</summary>
public sealed class OperatorsTests : IDisposable, ILoggerProvider, ILogger
{
    private readonly string _folder = Directory.CreateTempSubdirectory("operators-").FullName;
    private readonly ConcurrentQueue<string> _lines = new();

    public void Dispose()
    {
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    [Fact]
    public async Task Viewers_read_and_admins_change_and_the_log_says_who_changed_what()
    {
        var file = Path.Combine(_folder, "operators");
        File.WriteAllText(file, $"# the team\nvera viewer {Operators.HashOf("v")}\nadam admin {Operators.HashOf("a")}\n");
        using var store = ControlStore.Open(_folder, Clock.System);
        store.Execute(new FederationCommand.JoinRegion(new RegionId("ap")));
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(this));
        await using var api = await RegionHttp.StartAsync(new RegionHttpOptions
        {
            Region = new("ap"),
            Bind = new(IPAddress.Loopback, 0),
            Control = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = _ => null, Clock = Clock.System }, store),
            IsTenant = _ => true,
            WriteMetrics = _ => { },
            IsReady = () => true,
            Operators = new Operators(file, "from-the-environment"),
            Loggers = loggers,
        });
        Assert.Equal(
            [HttpStatusCode.Unauthorized, HttpStatusCode.Unauthorized, HttpStatusCode.OK, HttpStatusCode.OK, HttpStatusCode.OK],
            await Task.WhenAll(new[] { null, "x", "v", "a", "from-the-environment" }.Select(token => AskAsync(api, "/v1/topics", token))));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(api, "/health/ready", null));

        // The router ignores the case of a path.
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(api, "/V1/topics", null));
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(api, "/%561/topics/x", null, method: HttpMethod.Delete));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(api, "/V1/topics/x", "v", method: HttpMethod.Delete));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(api, "/Metrics", null));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(api, "/Metrics", "v"));
        Assert.Equal(HttpStatusCode.NotFound, await AskAsync(api, "/subjects", null));

        const string topic = """{"name":"orders","home":"ap","configs":{"secret":"hidden","retention.ms":"7d"}}""";
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(api, "/v1/topics", "v", topic));
        Assert.Equal(HttpStatusCode.BadRequest, await AskAsync(api, "/v1/topics", "a", topic));
        var line = Assert.Single(await ChangesAsync(1));
        Assert.Contains("""adam: POST /v1/topics name="orders" home="ap" retention.ms="7d" answered 400""", line, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", line, StringComparison.Ordinal);

        // If an endpoint throws, its error response is written later.
        Assert.Equal(HttpStatusCode.BadRequest, await AskAsync(api, "/v1/topics", "a", """{"name":"""));
        Assert.EndsWith("answered 400", (await ChangesAsync(2))[1], StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.OK, await AskAsync(api, "/v1/tenants/demo/policies", "a", """{"rules":{"acks":"all"}}"""));
        Assert.Contains("""adam: POST /v1/tenants/demo/policies rules={"acks":"all"} answered 200""", (await ChangesAsync(3))[2], StringComparison.Ordinal);

        // The log has the tenant of a deleted topic, and no other parameters.
        await AskAsync(api, "/v1/topics/x?tenant=acme&password=hidden", "a", method: HttpMethod.Delete);
        await Wait.UntilAsync(() => _lines.Any(static line => line.Contains("""adam: DELETE /v1/topics/x tenant="acme" answered 4""", StringComparison.Ordinal)));

        // An operator who is removed from the file is refused from then on.
        File.WriteAllText(file, "");
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(api, "/v1/topics", "a"));
    }

    [Fact]
    public void A_certificate_counts_only_if_a_front_end_of_the_federation_passes_it_on()
    {
        var fingerprint = Operators.HashOf("the bytes of a certificate");
        var file = Path.Combine(_folder, "operators");
        File.WriteAllText(file, $"vera viewer {fingerprint}\n");
        Assert.Equal(
            new Operator("vera", OperatorRole.Viewer) { Hash = fingerprint }, new Operators(file, null).FindCertificate(fingerprint));

        byte[] secret = [1, 2, 3];
        var header = CertificatePass.HeaderOf(secret, fingerprint);
        Assert.Equal(fingerprint, CertificatePass.Read(secret, header));
        Assert.All(new[] { header + "0", $"Certificate {fingerprint}", "Certificate .", "Bearer x.y", "" }, forged => Assert.Null(CertificatePass.Read(secret, forged)));
        Assert.Null(CertificatePass.Read([3, 2, 1], header));
        Assert.Null(CertificatePass.Read([], CertificatePass.HeaderOf([], fingerprint)));
    }

    /// <summary>Kubernetes replaces the files of a secret by changing a link on the way to them. The link of the file itself does not change.</summary>
    [Fact]
    public void A_file_behind_a_changed_link_takes_effect()
    {
        var (file, link, old, renewed) = (Path.Combine(_folder, "operators"), Path.Combine(_folder, "link"), Path.Combine(_folder, "old"), Path.Combine(_folder, "renewed"));
        File.WriteAllText(old, $"adam admin {Operators.HashOf("a")}\n");
        File.WriteAllText(renewed, $"# without adam\nvera viewer {Operators.HashOf("v")}\n");
        File.CreateSymbolicLink(link, old);
        File.CreateSymbolicLink(file, link);
        var operators = new Operators(file, null);
        Assert.Equal(("adam", null), (operators.Find("a")?.Name, operators.Find("v")?.Name));

        File.Delete(link);
        File.CreateSymbolicLink(link, renewed);
        Assert.Equal((null, "vera"), (operators.Find("a")?.Name, operators.Find("v")?.Name));
    }

    /// <summary>Some editors leave the last line without a line break. If the new operator were on the same line, the region would not start again.</summary>
    [Fact]
    public async Task An_operator_is_added_on_a_line_of_its_own()
    {
        var file = Path.Combine(_folder, "operators");
        File.WriteAllText(file, $"adam admin {Operators.HashOf("a")}");
        Assert.Equal(0, (await Fed.RunAsync("operator", "vera", "--file", file)).Code);
        Assert.Equal("adam", new Operators(file, null).Find("a")?.Name);
        Assert.StartsWith("vera viewer ", File.ReadAllLines(file)[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(200, "acme", 2)]
    [InlineData(200, "acme@2", 0)]
    [InlineData(403, "acme", 0)]
    public async Task No_token_is_made_for_a_deleted_tenant_whose_name_is_used_again(int status, string tenant, int code)
    {
        const string Second = """{"name":"acme","number":2,"state":"active","regions":[],"credentials":[],"topics":0}""";
        await using var api = await Fed.ServerAsync(status, "application/json", Second);
        var file = Path.Combine(_folder, "operators");
        var run = await Fed.RunAsync("operator", "nina", "--tenant", tenant, "--file", file, "--url", $"{api.Url}");
        Assert.Equal((code, code == 0, tenant == "acme"), (run.Code, File.Exists(file), run.Errors.Contains("acme@2")));
    }

    [Fact]
    public void A_damaged_file_is_refused_with_its_line()
    {
        var file = Path.Combine(_folder, "operators");
        File.WriteAllText(file, "# the team\nadam root abc\n");
        Assert.Contains(":2: expected `name", Assert.Throws<InvalidDataException>(() => new Operators(file, null)).Message, StringComparison.Ordinal);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => categoryName == "audit" ? this : Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) => _lines.Enqueue(formatter(state, exception));

    /// <summary>Waits until the log has the given number of lines about changes, and returns them. A client may receive a response before the log has the change.</summary>
    private async Task<List<string>> ChangesAsync(int count)
    {
        List<string> changes = [];
        await Wait.UntilAsync(() => (changes = [.. _lines.Where(line => line.Contains("POST", StringComparison.Ordinal))]).Count >= count);
        return changes;
    }

    private static async Task<HttpStatusCode> AskAsync(RegionHttp api, string path, string? token, string? body = null, HttpMethod? method = null)
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(method ?? (body is null ? HttpMethod.Get : HttpMethod.Post), new Uri(api.Url, path));
        request.Headers.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        using var answer = await http.SendAsync(request);
        return answer.StatusCode;
    }
}
