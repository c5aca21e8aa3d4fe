using System.Text.RegularExpressions;
using Federation.Cli;
using Federation.WebConsole.Changes;
using Federation.WebConsole.Pages;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using Tests.Unit.Access;

namespace Tests.Unit.WebConsole;

public sealed class FormTests
{
    /// <summary>The changes that have no form, and why. docs/reference/console.md has the same list.</summary>
    private static readonly Dictionary<string, string> WithoutForm = new()
    {
        ["POST /v1/apply"] = "it applies files from version control; all that they describe has a form",
        ["POST /v1/tenants"] = "onboarding creates the tenant, and also tests it",
        ["POST /v1/imports"] = "fed tenant import writes a file with a credential for each principal of the cluster",
        ["POST /v1/tenants/{tenant}/passwords"] = "it is a step of that import, and reads a file of passwords",
    };

    /// <summary>Requests that read records or sign in. The console does both on pages that are not forms of changes.</summary>
    private static readonly string[] NoChanges =
    [
        "POST /v1/dead-letters/{name}/read", "POST /v1/tenants/{tenant}/passes", "POST /v1/sign-on/{provider}/start",
        "POST /v1/sign-on/{provider}/finish", "POST /v1/sign-out",
    ];

    private readonly FakeRegion _region = new();
    private readonly List<(string Request, string Body)> _changes = [];

    public FormTests() => _region.OtherAnswers = Answer;

    public static TheoryData<string> Forms => [.. FormCases.All.Select(static form => form.Address)];

    private static IEnumerable<string> ChangingRoutes => RouteRights.All.Values.SelectMany(static routes => routes)
        .Where(static route => route.Split(' ') is [not "GET", var path] && path.StartsWith("/v1/", StringComparison.Ordinal));

    [Fact]
    public void Each_change_of_the_control_api_has_a_form_or_a_reason()
    {
        var unused = ChangingRoutes
            .Where(static route => !FormCases.All.Any(form => SampleAnswers.IsOf(route, form.Request.Split('?')[0])));
        Assert.Equal(WithoutForm.Keys.Concat(NoChanges).Order(), unused.Order());
        Assert.Empty(ChangeList.Paths.Except(FormCases.All.Select(static form => $"/console/{form.Address.Split('?')[0]}")));
    }

    [Fact]
    public void The_audit_log_has_words_for_each_change() =>
        Assert.All(
            ChangingRoutes, static route => Assert.NotEqual("Another request", AuditWords.Of(route.Split(' ')[0], route.Split(' ')[1])));

    [Fact]
    public void The_form_for_policies_has_each_rule() =>
        Assert.Empty(Federation.Core.Tenancy.Policies.TopicPolicy.Rules.Except(PolicyChange.Rules.Select(static rule => rule.Name)));

    [Theory]
    [MemberData(nameof(Forms))]
    public async Task A_form_makes_its_change_only_when_it_is_confirmed_and_shows_a_valid_command(string address)
    {
        var form = FormCases.All.Single(one => one.Address == address);
        await PageAsync(address);
        await PageAsync(address, $"step=preview&{form.Fields}");
        if (form.Fields.Contains("confirmation=", StringComparison.Ordinal))
        {
            Assert.Equal(400, (await _region.SendAsync($"/console/{address}", $"step=run&{form.Fields}-wrong")).Response.StatusCode);
        }

        Assert.Empty(_changes);
        var html = await PageAsync(address, $"step=run&{form.Fields}");
        var (request, body) = Assert.Single(_changes);
        Assert.Matches($"^{Regex.Escape(form.Request)}($|[?&])", request);
        Assert.Contains(form.Body, body, StringComparison.Ordinal);

        var command = Regex.Match(html, "id=\"command\"[^>]*>[^<]*?fed ([^<]+)").Groups[1].Value;
        Assert.Contains(form.Command, command, StringComparison.Ordinal);
        Assert.Empty(CommandTree.ErrorsIn(command.Replace("REPLICAS", "3", StringComparison.Ordinal).Split(' ')));
    }

    /// <summary>No sample has the state that means success.</summary>
    [Theory]
    [InlineData("regions/remove?region=us", "The removal is not finished")]
    [InlineData("clusters/restore?cluster=us", "Restored 0 of 1 missing topic")]
    [InlineData("clusters/clean-up?tenant=us&cluster=us", "The old copy is not deleted yet")]
    [InlineData("clusters/balance?cluster=us", "Only 0 of 1 partition")]
    [InlineData("tenants/switch-clients?from=us", "The change is not done for 1 tenant")]
    [InlineData("topics/verify?tenant=us&topic=us", "Found 0 of 1 mirrored partition equal")]
    public async Task An_unfinished_change_is_not_shown_as_done(string address, string headline) =>
        Assert.Matches($"note warn[^>]*>\\s*<h2>{headline}", await PageAsync(address, "step=run&confirmation=us"));

    [Fact]
    public async Task The_warnings_of_a_policy_are_shown()
    {
        _region.Answers["/v1/tenants/acme/policies"] = static _ => new PolicyList([]) { Warnings = ["orders is in us"] };
        Assert.Matches("orders is in us", await PageAsync("tenants/set-policy?tenant=acme", "step=run&data-regions=eu"));
    }

    [Theory]
    [InlineData("failover/start?region=us")]
    [InlineData("failover/drain?region=us")]
    public async Task The_guarantees_that_a_move_lacks_are_shown(string address)
    {
        _region.Answers["/v1/differences"] = _ => new DifferenceList(_changes is [] ? ["groups may skip input"] : []);
        Assert.Matches("groups may skip input", await PageAsync(address, "step=run&confirmation=us"));
    }

    [Theory]
    [InlineData("failover/start?region=us", "POST /v1/clients/rules?leaveHarmed=true", "action:switch")]
    [InlineData("failover/drain?region=us", "POST /v1/clients/rules?leaveHarmed=true", "action:switch")]
    [InlineData("failover/back?region=us", "POST /v1/clients/rules?keepGroups=true", "action:back")]
    public async Task Applications_follow_their_homes(string address, string request, string action)
    {
        _region.Answers["/v1/moves"] = static _ =>
            new MoveList([new() { Tenant = "acme", Topic = "t", From = "us", To = "eu", State = "done" }]);
        await PageAsync(address, "step=run&confirmation=us");
        Assert.Equal(request, _changes[^1].Request);
        Assert.All([action, "from:us"], part => Assert.Contains(part, _changes[^1].Body, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("failover/begin-drill?tenant=acme", "duration=soon&confirmation=acme")]
    [InlineData("clusters/balance?cluster=c", "broker=7")]
    [InlineData("clusters/set-min-insync?cluster=c", "value=")]
    [InlineData("groups/set-limits?tenant=acme&group=g", "records=many")]
    [InlineData("schemas/register?tenant=acme", "subject=s&schema=true&references=m=money")]
    [InlineData("tenants/set-policy?tenant=acme", "topic=t")]
    public async Task A_form_with_a_mistake_changes_nothing(string address, string fields)
    {
        Assert.Equal(400, (await _region.SendAsync($"/console/{address}", $"step=run&{fields}")).Response.StatusCode);
        Assert.Empty(_changes);
    }

    [Theory]
    [InlineData("clusters", "clusters/clean-up?tenant=us&cluster=us")]
    [InlineData("clusters", "clusters/cancel-tenant-move?tenant=us&cluster=us")]
    [InlineData("shared-topics", "topics/revoke?tenant=us&topic=us&reader=us")]
    [InlineData("shared-topics", "topics/detach?tenant=us&topic=us")]
    [InlineData("regions", "regions/forget?region=us&node=us")]
    [InlineData("bundle?tenant=acme&bundle=b", "bundles/remove-mirror?tenant=acme&bundle=b&region=us")]
    [InlineData("tenant?tenant=acme&tab=clients", "tenants/switch-back?tenant=acme&principal=us&from=us")]
    public async Task A_page_leads_administrators_to_a_form_but_not_viewers(string page, string form)
    {
        Assert.Contains($"\"/console/{form}\"", await PageAsync(page), StringComparison.Ordinal);
        _region.Answers["/v1/whoami"] = static _ => new OperatorResource("bob", "viewer", null, true, "none", "bob");
        Assert.DoesNotContain(form, await PageAsync(page), StringComparison.Ordinal);
    }

    private async Task<string> PageAsync(string address, string? fields = null)
    {
        var (response, html) = await _region.SendAsync($"/console/{address}", fields);
        var failure = Regex.Match(html, "class=\"failure.*?</div>", RegexOptions.Singleline);
        Assert.True(response.StatusCode == 200 && !failure.Success, $"{fields}: {failure}");
        return html;
    }

    private object Answer(HttpRequest request)
    {
        using var reader = new StreamReader(request.Body);
        var (sent, body) = ($"{request.Method} {request.Path}{request.QueryString}", reader.ReadToEnd().Replace("\"", ""));
        if (!Regex.IsMatch(sent + body, "^GET|dryRun.true|/registry/compatibility/"))
        {
            _changes.Add((sent, body));
        }

        return (request.Path.Value!.Split('/')[1..], SampleAnswers.To(request)) switch
        {
            (["kafka", ..], _) => new { data = new[] { new { cluster_id = "c" } }, error_code = 200 },
            (["registry", ..], _) => new { id = 1 },
            (_, StatusResource status) => status with { Regions = [status.Regions[0] with { Name = "eu" }, status.Regions[0]] },
            (_, TenantList list) => new TenantList([list.Tenants[0] with { Name = "acme" }]),
            (_, TopicResource topic) => topic with { Tenant = "acme" },
            (_, BundleResource bundle) => bundle with { Tenant = "acme", Name = "b" },
            (_, var other) => other,
        };
    }
}
