namespace Tests.Unit.Access;

/// <summary>Metrics name the topics and groups of all tenants.</summary>
public sealed class MetricsAccessTests : IAsyncDisposable
{
    private readonly GuardedRegion _region = new();

    public ValueTask DisposeAsync() => _region.DisposeAsync();

    [Fact]
    public async Task The_HTTP_address_and_the_control_API_need_a_token_also_without_operators_of_tenants()
    {
        await _region.StartAsync();
        foreach (var port in new[] { _region.Http, _region.Api })
        {
            (await _region.With(null, port).GetAsync("/metrics")).IsRefused(403, "fed operator");
            Assert.Equal(200, (await _region.With("Bearer root", port).GetAsync("/metrics")).Status);
            Assert.Equal(200, (await _region.With(null, port).GetAsync("/health")).Status);
        }

        Assert.Equal(200, (await _region.With(null, _region.Metrics).GetAsync("/metrics")).Status);
    }

    [Fact]
    public async Task A_registry_without_a_tenants_file_names_other_tenants_than_demo_only_to_its_own_machine()
    {
        await _region.StartAsync();
        await _region.CreateAcmeAsync();
        (await (await _region.PassAsync("root")).GetAsync("/registry/subjects")).Ok();
        var client = _region.With(null, _region.Registry);
        Assert.Contains("acme", (await client.GetAsync("/metrics")).Text, StringComparison.Ordinal);
        Assert.DoesNotContain("acme", (await client.GetAsync("/metrics", ("X-Forwarded-For", "192.0.2.1"))).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_address_for_metrics_can_require_an_operator_of_the_federation_and_still_answers_probes()
    {
        await _region.StartAsync(settings: "metrics-security: operators");
        _region.SetOperators("prometheus viewer p", "alice admin a acme");
        var statuses = await Task.WhenAll(
            StatusAsync(null, "/metrics"), StatusAsync(null, "/"), StatusAsync("Bearer wrong", "/metrics"),
            StatusAsync("Bearer a", "/metrics"), StatusAsync("bearer p", "/metrics"),
            StatusAsync(null, "/health/live"), StatusAsync(null, "/health/ready"));
        Assert.Equal([401, 401, 401, 401, 200, 200, 200], statuses);

        async Task<int> StatusAsync(string? authorization, string path) =>
            (await _region.With(authorization, _region.Metrics).GetAsync(path)).Status;
    }
}
