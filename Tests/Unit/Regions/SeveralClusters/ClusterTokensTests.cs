using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Amazon.Runtime;
using Duende.IdentityModel.Client;
using Federation.Clusters.Tokens;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;

namespace Tests.Unit.SeveralClusters;

/// <summary>The tokens with which processes sign in at clusters.</summary>
public sealed class ClusterTokensTests
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeSeconds(1_000));
    private readonly BearerTokens _tokens;
    private readonly TokenEndpoint _endpoint;
    private Task _issuer = Task.CompletedTask;
    private int _requests;

    public ClusterTokensTests() =>
        (_tokens, _endpoint) = (new(IssueAsync, ["pool=p"], _time), new(new() { Endpoint = "http://127.0.0.1/t" }, "fed", "s", _time));

    [Fact]
    public async Task Connections_share_a_token_for_half_of_its_lifetime_or_until_a_broker_refuses_it()
    {
        var first = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => AfterAsync(0)));
        Assert.Equal(MessageOf(1), Assert.Single(first.Distinct()));
        Assert.Equal((MessageOf(1), MessageOf(2)), (await AfterAsync(49), await AfterAsync(1)));
        _tokens.NoteRefused(await _tokens.FirstMessageAsync(CancellationToken.None));
        Assert.Equal((MessageOf(2), MessageOf(3)), (await AfterAsync(0), await AfterAsync(1)));
    }

    [Fact]
    public async Task A_token_serves_until_its_end_while_the_issuer_fails()
    {
        await AfterAsync(0);
        _issuer = Task.FromException(new IOException("down"));
        Assert.Equal((MessageOf(1), MessageOf(1), 2), (await AfterAsync(99), await AfterAsync(0), _requests));
        await Assert.ThrowsAsync<IOException>(() => AfterAsync(1));
        _issuer = Task.CompletedTask;
        Assert.Equal(MessageOf(4), await AfterAsync(1));
    }

    [Fact]
    public async Task An_issuer_that_hangs_does_not_keep_a_valid_token_from_a_connection()
    {
        await AfterAsync(0);
        _issuer = new TaskCompletionSource().Task;
        var waiting = AfterAsync(50);
        Assert.Equal((MessageOf(1), MessageOf(1)), (await AfterAsync(1), await waiting));
    }

    [Theory]
    [InlineData("""{"access_token":"x","expires_in":"300"}""", 300)]
    [InlineData("""{"access_token":"x.eyJleHAiOjEwMjB9.","expires_in":300}""", 20)]
    [InlineData("""{"access_token":"x","expires_in":1e300}""", 86_400)]
    [InlineData("""{"access_token":"x"}""", 60)]
    public async Task A_token_ends_at_the_earliest_stated_time_and_a_damaged_answer_is_read_or_refused(string json, int seconds)
    {
        Assert.Equal(TimeSpan.FromSeconds(seconds), (await ReadAsync(Encoding.UTF8.GetBytes(json))).Lifetime);
        var random = new Random(seconds);
        for (var i = 0; i < 500; i++)
        {
            var damaged = Encoding.UTF8.GetBytes(json);
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            Assert.True(await Record.ExceptionAsync(() => ReadAsync(damaged)) is null or IOException, $"run {i}");
        }

        async Task<(string Token, TimeSpan Lifetime)> ReadAsync(byte[] body)
        {
            using var answer = new HttpResponseMessage(HttpStatusCode.OK) { Content = new ByteArrayContent(body) };
            return _endpoint.Read(await ProtocolResponse.FromHttpResponseAsync<TokenResponse>(answer));
        }
    }

    [Theory]
    [InlineData(401, """{"error":"invalid_client","error_description":"ä+/%"}""", "answers the client fed with 401 invalid_client")]
    [InlineData(503, "<html>", "answers the client fed with 503")]
    [InlineData(200, "[1]", "sends no valid access_token")]
    [InlineData(200, """{"access_token":"\uD800"}""", "sends no valid access_token")]
    [InlineData(200, null, "262144.")]
    public async Task The_secret_is_sent_as_it_is_and_an_error_names_its_cause(int status, string? body, string cause)
    {
        await using var provider = await HttpDoor.FakeService.StartAsync("provider");
        var sent = "";
        provider.Handler = http =>
        {
            (sent, http.Response.StatusCode) = ($"{http.Request.Headers.Authorization}", status);
            return http.Response.WriteAsync(body ?? new string(' ', 300_000));
        };
        var endpoint = new TokenEndpoint(new() { Endpoint = $"{provider.Url}" }, "fed", "ä+/%", _time);
        var failure = await Assert.ThrowsAnyAsync<IOException>(() => endpoint.IssueAsync(CancellationToken.None));
        Assert.EndsWith(cause, failure.Message, StringComparison.Ordinal);
        Assert.Equal($"Basic {Convert.ToBase64String("fed:ä+/%"u8)}", sent);
    }

    /// <summary>Computes the signature without the SDK. That gets dummy credentials, and a token service on this machine.</summary>
    [Theory]
    [InlineData(null, "dummy", null)]
    [InlineData("arn:aws:iam::1:role/fed", "of-role", "arn:aws:iam::1:role/fed+federation=")]
    public async Task A_token_for_MSK_is_a_signed_URL(string? role, string secret, string? session)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var service = builder.Build();
        service.Run(AssumeRoleAsync);
        await service.StartAsync();
        var tokens = new MskTokens(new() { AwsRegion = "eu-west-1", AwsRole = role })
        {
            Own = new BasicAWSCredentials("dummy", "dummy"), RoleService = new(service.Urls.Single()),
        };

        var url = new Uri(Encoding.UTF8.GetString(Base64Url.DecodeFromChars((await tokens.IssueAsync(CancellationToken.None)).Token)));
        var query = QueryHelpers.ParseQuery(url.Query).ToDictionary(static one => one.Key, static one => $"{one.Value}");
        Assert.Equal(("kafka.eu-west-1.amazonaws.com", "kafka-cluster:Connect"), (url.Host, query["Action"]));
        Assert.Equal(("900", session), (query["X-Amz-Expires"], query.GetValueOrDefault("X-Amz-Security-Token")));
        var signed = query.Keys.Except(["X-Amz-Signature", "User-Agent"]).Order(StringComparer.Ordinal)
            .Select(name => $"{name}={Uri.EscapeDataString(query[name])}");
        var request = $"GET\n/\n{string.Join('&', signed)}\nhost:{url.Host}\n\nhost\n{Hash("")}";
        string[] scope = [query["X-Amz-Date"][..8], "eu-west-1", "kafka-cluster", "aws4_request"];
        var signature = scope.Append($"AWS4-HMAC-SHA256\n{query["X-Amz-Date"]}\n{string.Join('/', scope)}\n{Hash(request)}").Aggregate(
            Encoding.UTF8.GetBytes($"AWS4{secret}"), static (key, text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));
        Assert.Equal(Convert.ToHexStringLower(signature), query["X-Amz-Signature"]);

        static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private static async Task AssumeRoleAsync(HttpContext call)
    {
        var form = await call.Request.ReadFormAsync();
        await call.Response.WriteAsync($"""
            <AssumeRoleResponse><AssumeRoleResult><Credentials>
            <AccessKeyId>dummy</AccessKeyId><SecretAccessKey>of-role</SecretAccessKey>
            <SessionToken>{form["RoleArn"]}+{form["RoleSessionName"]}=</SessionToken>
            <Expiration>{DateTime.UtcNow.AddHours(1):s}Z</Expiration>
            </Credentials></AssumeRoleResult></AssumeRoleResponse>
            """);
    }

    private static string MessageOf(int token) => $"n,,\u0001auth=Bearer t{token}\u0001pool=p\u0001\u0001";

    private async Task<(string Token, TimeSpan Lifetime)> IssueAsync(CancellationToken cancel)
    {
        var number = Interlocked.Increment(ref _requests);
        await _issuer.WaitAsync(cancel);
        return ($"t{number}", TimeSpan.FromSeconds(100));
    }

    private async Task<string> AfterAsync(int seconds)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        return Encoding.UTF8.GetString(await _tokens.FirstMessageAsync(CancellationToken.None));
    }
}
