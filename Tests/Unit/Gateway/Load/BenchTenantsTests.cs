using System.Text.Json;
using Loadtests.Bench;
using Loadtests.Scenarios;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Load;

public sealed class BenchTenantsTests
{
    [Fact]
    public async Task Tenants_are_created_as_long_as_each_request_creates_some()
    {
        await using var region = await FakeService.StartAsync("region");
        region.Handler = http => AnswerAsync(http, region.Requests.Count switch { 1 => "a", 2 => "b", _ => null });
        Assert.Equal(["b", "a"], (await BenchTenants.CreateAsync(region.Url.OriginalString, ["b", "a"])).Select(credential => credential.Tenant));

        var failure = await Assert.ThrowsAsync<LoadException>(() => BenchTenants.CreateAsync(region.Url.OriginalString, ["c"]));
        Assert.Equal("only 0 of 1 tenants were created: apply again", failure.Message);
    }

    /// <param name="tenant">The tenant that the request has created; null: none.</param>
    private static Task AnswerAsync(HttpContext http, string? tenant)
    {
        var credential = tenant is null ? null : new IssuedCredential
        {
            Tenant = tenant,
            Name = "app",
            Principal = "app",
            Bootstrap = [],
            SecurityProtocol = "SASL_PLAINTEXT",
            Mechanism = "SCRAM-SHA-512",
            Username = $"{tenant}.app",
            Password = "secret",
        };
        var result = new ApplyResult { Changes = [], Problems = [], Pending = ["apply again"], Credentials = credential is null ? [] : [credential] };
        http.Response.ContentType = "application/json";
        return http.Response.WriteAsync(JsonSerializer.Serialize(result, ApplyJson.Default.ApplyResult));
    }
}
