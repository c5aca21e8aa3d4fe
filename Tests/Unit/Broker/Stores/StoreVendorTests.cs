using Broker.Stores;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Groups;

namespace Tests.Unit.Stores;

/// <summary>The ways in which object stores differ, with mocks.</summary>
public sealed class StoreVendorTests : IDisposable
{
    private const string Enabled = "<Status>Enabled</Status>";
    private const string Expires = "<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>";
    private const string Deletes = "<Action><Delete/></Action>";
    private readonly string _tokenFile = Path.GetTempFileName();

    public StoreVendorTests() => Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");

    public void Dispose() => File.Delete(_tokenFile);

    [Theory]
    [InlineData(Vendor.Amazon)]
    [InlineData(Vendor.Ceph)]
    [InlineData(Vendor.Google)]
    public async Task Only_the_writer_with_the_present_version_succeeds(Vendor vendor)
    {
        await using var bucket = await MockBucket.StartAsync(vendor);
        using var store = bucket.Location.Open(Clock.System);
        using var other = bucket.Location.Open(Clock.System);
        await BucketCheck.RunAsync(store, "eu", default);
        var first = await store.ReplaceAsync("manifest", "1"u8.ToArray(), null, default);
        Assert.Equal(first, (await other.GetAsync("manifest", default))!.Version);
        Assert.NotNull(await other.ReplaceAsync("manifest", "2"u8.ToArray(), first, default));
        Assert.Null(await store.ReplaceAsync("manifest", "3"u8.ToArray(), first, default));
        Assert.Null(await store.ReplaceAsync("manifest", "4"u8.ToArray(), null, default));
        Assert.Equal("2"u8.ToArray(), (await store.GetAsync("manifest", default))!.Content);
    }

    [Fact]
    public async Task A_broker_reports_a_bucket_with_versioning()
    {
        await using var bucket = await MockBucket.StartAsync();
        bucket.HasVersioning = true;
        using var store = bucket.Location.Open(Clock.System);
        await using var broker = await GroupNode.StartAsync(configure: options => options with { Tiering = new(store) });
        await Wait.UntilAsync(() => broker.Node.Troubles().Any(static text => text.Contains("versioning", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_web_identity_is_exchanged_for_a_credential_and_its_file_is_read_again()
    {
        await using var bucket = await MockBucket.StartAsync();
        var settings = new Dictionary<string, string> { ["bucket"] = "records", ["endpoint"] = bucket.Url };
        var variables = new Dictionary<string, string>
        {
            ["AWS_WEB_IDENTITY_TOKEN_FILE"] = _tokenFile, ["AWS_ROLE_ARN"] = "dummy-role", ["AWS_ENDPOINT_URL_STS"] = bucket.Url,
        };
        var location = new StoreSettings(settings, static (name, why) => Assert.Fail($"{name} {why}"), variables.GetValueOrDefault).Read();
        using var store = location!.Open(Clock.System);
        await File.WriteAllTextAsync(_tokenFile, "expired");
        var refusal = await Assert.ThrowsAsync<IOException>(() => store.GetAsync("one", default));
        Assert.Contains("refuses the web identity with ExpiredTokenException", refusal.Message, StringComparison.Ordinal);

        await File.WriteAllTextAsync(_tokenFile, "dummy-token\n");
        await BucketCheck.RunAsync(store, "eu", default);
        Assert.Equal(["dummy-role+dummy-token"], bucket.Sessions.Distinct());
    }

    [Theory]
    [InlineData(Vendor.Amazon, $"{Enabled}<Filter/>{Expires}", false)]
    [InlineData(Vendor.Amazon, $"{Enabled}<Filter><Prefix>eu/</Prefix></Filter>{Expires}", false)]
    [InlineData(Vendor.Amazon, $"{Enabled}<Filter><Prefix>us/</Prefix></Filter>{Expires}", true)]
    [InlineData(Vendor.Amazon, $"{Enabled}<Prefix>us/</Prefix>{Expires}", true)]
    [InlineData(Vendor.Amazon, $"{Enabled}<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>{Expires}", true)]
    [InlineData(Vendor.Amazon, $"<Status>Disabled</Status>{Expires}", true)]
    [InlineData(Vendor.Amazon, Enabled, true)]
    [InlineData(Vendor.Google, $"{Deletes}<Condition><DaysSinceNoncurrentTime>7</DaysSinceNoncurrentTime></Condition>", false)]
    [InlineData(Vendor.Google, $"{Deletes}<Condition><NumberOfNewerVersions>2</NumberOfNewerVersions></Condition>", true)]
    public async Task Versioning_needs_a_rule_that_deletes_all_our_noncurrent_versions(Vendor vendor, string rule, bool keeps)
    {
        await using var bucket = await MockBucket.StartAsync(vendor);
        using var store = bucket.Location.Open(Clock.System);
        Assert.Null(await store.WhyKeepsDeletedAsync(default));
        (bucket.HasVersioning, bucket.Rule) = (true, rule);
        Assert.Equal(keeps, await store.WhyKeepsDeletedAsync(default) is not null);
    }

    [Fact]
    public async Task Versioning_is_found_without_the_permission_to_read_settings()
    {
        await using var bucket = await MockBucket.StartAsync();
        using var store = bucket.Location.Open(Clock.System);
        await BucketCheck.RunAsync(store, "eu", default);
        bucket.HidesSettings = true;
        Assert.Null(await store.WhyKeepsDeletedAsync(default));
        bucket.HasVersioning = true;
        Assert.Contains("may not read its lifecycle rules", await store.WhyKeepsDeletedAsync(default), StringComparison.Ordinal);
    }

    /// <summary>The expected signature is that of `curl --aws-sigv4 goog:goog:auto:storage`.</summary>
    [Fact]
    public async Task A_conditional_write_to_Google_has_its_signature()
    {
        var location = new BucketLocation("records", "auto") { Credential = static () => ("dummy", "dummy-secret", null) };
        var clock = new Clock(new FakeTimeProvider(new(2026, 12, 29, 23, 38, 30, TimeSpan.Zero)));
        using var http = new HttpClient(new GoogleDialect(location, clock, new GoogleInMemory()));
        using var write = new HttpRequestMessage(HttpMethod.Put, "http://store.example/records/manifest")
        {
            Headers = { { "If-None-Match", "*" }, { "x-amz-content-sha256", "UNSIGNED-PAYLOAD" } },
        };
        using var read = await http.GetAsync(write.RequestUri);
        using var written = await http.SendAsync(write);
        Assert.Equal("1d3d226a4614c778e5893145b09b4b54cc4c14fa418e00e5e42bb82bc3611c98", $"{write.Headers.Authorization}".Split('=')[^1]);
    }

    private sealed class GoogleInMemory : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { Headers = { { "x-goog-generation", "1" } } });
    }
}
