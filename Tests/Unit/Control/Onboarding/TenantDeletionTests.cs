using System.Text.Json;
using Federation.Cli;
using Federation.Cli.Tenants;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Onboarding;

/// <summary>What `fed tenant delete` asks, and what it changes before the operator has confirmed everything.</summary>
public sealed class TenantDeletionTests
{
    private const string Refuse = "/v1/tenants/acme/refuse-writes";
    private const string Resume = "/v1/tenants/acme/resume";

    private static readonly TenantResource Acme = new()
    {
        Name = "acme", State = "active", Regions = [], Credentials = [], Topics = 0, Uses = new([new("User:app", DateOnly.MaxValue, null, null)], []),
    };

    /// <param name="state">Of the tenant before the command.</param>
    /// <param name="answers">Of the operator, one in each line. After the last one, the input ends.</param>
    /// <param name="changes">The requests that change the tenant.</param>
    [Theory]
    [InlineData("active", "no", false, "active", "")]
    [InlineData("active", "yes\nacme", true, "read-only", Refuse)]
    [InlineData("active", "yes\nno", false, "active", $"{Refuse} {Resume}")]
    [InlineData("active", "yes", false, "active", $"{Refuse} {Resume}")]
    [InlineData("read-only", "yes\nno", false, "active", $"{Refuse} {Resume}")]
    [InlineData("suspended", "yes\nno", false, "suspended", "")]
    public async Task An_operator_who_does_not_confirm_twice_keeps_the_tenant(string state, string answers, bool isConfirmed, string after, string changes)
    {
        var tenant = Acme with { State = state };
        await using var server = await FakeService.StartAsync("control");
        server.Handler = http =>
        {
            tenant = http.Request.Path.Value switch
            {
                Refuse => tenant with { State = "read-only" },
                Resume => tenant with { State = "active" },
                _ => tenant,
            };
            return AnswerAsync(http, tenant);
        };
        var (result, output) = await AskAsync(server, tenant, answers);
        Assert.Equal((isConfirmed, after), (result, tenant.State));
        Assert.Equal(changes, string.Join(' ', server.Requests.Where(static request => request.Method == "POST").Select(static request => request.Target)));

        // The operator sees who uses the tenant before the second question.
        Assert.Equal(answers != "no", output.Contains("User:app", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_tenant_can_be_deleted_if_the_region_cannot_refuse_writes()
    {
        await using var server = await FakeService.StartAsync("control");
        server.Handler = http =>
        {
            if (http.Request.Path == Refuse)
            {
                http.Response.StatusCode = StatusCodes.Status404NotFound;
                return Task.CompletedTask;
            }

            return AnswerAsync(http, Acme);
        };
        var (result, output) = await AskAsync(server, Acme, "yes\nacme");
        Assert.True(result);
        Assert.Contains("clients can write until the tenant is deleted", output, StringComparison.Ordinal);
    }

    private static Task AnswerAsync(HttpContext http, TenantResource tenant)
    {
        http.Response.ContentType = "application/json";
        return http.Response.WriteAsync(http.Request.Path.Value switch
        {
            "/v1/topics" => """{"topics":[]}""",
            "/v1/groups" => """{"groups":[],"troubles":[]}""",
            "/v1/tenants/acme/clients" => """{"clients":[],"unknown":[]}""",
            _ => JsonSerializer.Serialize(tenant, TenantJson.Default.TenantResource),
        });
    }

    private static async Task<(bool IsConfirmed, string Output)> AskAsync(FakeService server, TenantResource tenant, string answers)
    {
        using var client = new ControlClient(server.Url);
        using var input = new StringReader(answers);
        using var output = new StringWriter();
        var isConfirmed = await new TenantDeletion(client, tenant, input, output).ConfirmAsync(CancellationToken.None);
        return (isConfirmed, output.ToString());
    }
}
