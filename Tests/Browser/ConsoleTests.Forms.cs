using System.Net;
using System.Text.Json;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Tests.Browser;

// Day-two jobs, each from the link on a page to its effect in the API.
public sealed partial class ConsoleTests
{
    [Fact]
    public async Task A_team_downloads_records_registers_a_schema_and_manages_its_bundles_and_mirrors()
    {
        var pass = await federation.AddTenantAsync("team", "pay-in");
        var records = Enumerable.Range(0, 100).Select(static n => new { value = new { customer = $"c-{n}", cents = n * 250 } });
        await federation.ProduceAsync(pass, "pay-in", records);
        await using var tab = await federation.OpenAsync(federation.AddOperator("tina", "admin", "team"));

        await tab.GoAsync("/console/topic?tenant=team&topic=pay-in&search=key+%3D+1+and");
        await tab.SeeAsync("mistake at position 12");
        await tab.FillAsync("Search records", "\"customer\": \"c-47\" or (value.cents > 10000 and value.cents < 11000)");
        await tab.PressAsync("Search");
        await tab.SeeAsync("Found 4 in 100 records");
        var download = await tab.Page.RunAndWaitForDownloadAsync(() => tab.Main.GetByText("Download JSON").ClickAsync());
        var file = JsonElement.Parse(await File.ReadAllTextAsync(await download.PathAsync()));
        Assert.Equal(("pay-in.json", 4), (download.SuggestedFilename, file.GetProperty("records").GetArrayLength()));

        await tab.GoAsync("/console/schemas?tenant=team");
        await tab.FollowAsync("Register schema");
        await tab.FillAsync("Subject", "pay-value");
        await tab.FillAsync("Schema", "\"string\"");
        await tab.SubmitAsync("The schema is registered");
        await tab.FollowAsync("Open the subject");
        await tab.FollowAsync("Set compatibility");
        await tab.Field("Compatibility").SelectOptionAsync("FULL");
        await tab.SubmitAsync("The compatibility is FULL");
        Assert.Contains("FULL", (await federation.TryAsync("/registry/config/pay-value", null, pass)).Body, StringComparison.Ordinal);

        await tab.GoAsync("/console/bundles/create?name=pay&prefix=pay-");
        await tab.Main.GetByRole(AriaRole.Checkbox, new() { Name = "us" }).CheckAsync();
        await tab.SubmitAsync("Bundle pay is created");
        await tab.FollowAsync("Open the bundle");
        await tab.SeeAsync("pay-in");
        await tab.ChangeAsync("Delete", "Bundle pay is deleted");
        await UntilAsync("/v1/bundles?tenant=team", "\"bundles\":[]");

        await tab.GoAsync("/console/topic?tenant=team&topic=pay-in&tab=regions");
        await tab.FollowAsync("Remove mirror");
        await tab.SeeAsync("delete mirror");
        await tab.SubmitAsync("remov");
        await UntilAsync("/v1/topics/pay-in?tenant=team", "\"mirrors\":[]");

        await tab.GoAsync("/console/topics/delete-records?tenant=team&topic=pay-in");
        await tab.SubmitAsync("records are deleted");
        await tab.GoAsync("/console/topic?tenant=team&topic=pay-in");
        await tab.SeeAsync("No records");

        await tab.GoAsync("/console/topics/create-active-active?name=carts");
        await tab.Field("eu").CheckAsync();
        await tab.Field("us").CheckAsync();
        await tab.SubmitAsync("Topic carts is created");
        await tab.FollowAsync("Open the topic");
        await tab.SeeAsync("writes to carts.us");

        await tab.GoAsync("/console/failover");
        await Expect(tab.Main.GetByRole(AriaRole.Row, new() { Name = "pay-in" })).ToContainTextAsync("mirror");
    }

    [Fact]
    public async Task An_operator_sets_a_policy_and_a_standby_and_deletes_a_tenant_in_two_steps()
    {
        await federation.AddTenantAsync("leaving", "letters");
        await using var tab = await federation.OpenAsync();
        await tab.GoAsync("/console/tenant?tenant=leaving&tab=policies");
        await tab.FollowAsync("Set policies");
        await tab.FillAsync("Longest retention", "30d");
        await tab.SubmitAsync("The policies are set");
        await tab.FollowAsync("Done");
        await Expect(tab.Main.GetByRole(AriaRole.Cell, new() { Name = "30d" })).ToBeVisibleAsync();

        await tab.GoAsync("/console/tenants/set-standby?tenant=leaving&from=eu&to=us");
        await tab.SubmitAsync("The rules are changed");
        await tab.FollowAsync("Done");
        await Expect(tab.Main.GetByRole(AriaRole.Rowheader, new() { Name = "standby" })).ToBeVisibleAsync();

        await tab.ChangeAsync("Delete", "The writes of leaving are refused");
        await UntilAsync("/v1/tenants/leaving", "read-only");
        await tab.FollowAsync("Continue to the deletion");
        await tab.SeeAsync("letters");
        await tab.SubmitAsync("Tenant leaving is deleted");
        Assert.Equal(HttpStatusCode.NotFound, (await federation.TryAsync("/v1/tenants/leaving")).Status);
    }

    [Fact(Explicit = true)]
    public async Task The_forms_for_regions_and_clusters_work_with_real_regions()
    {
        await federation.AddTenantAsync("rare", "rare-in", "plain");
        await federation.AddGroupAsync("rare", "readers", "plain");
        await federation.CallAsync("/v1/topics", new { tenant = "rare", name = "both", activeActive = "eu us".Split(' ') });
        await federation.CallAsync("/v1/bundles?tenant=rare", new { name = "b", prefix = "rare-", mirrors = "us".Split(' ') });
        await federation.AddTenantAsync("bare");
        (string Form, string Outcome)[] changes =
        [
            ("groups/set-limits?tenant=rare&group=readers&seconds=300", "The limits are set"),
            ("topics/verify?tenant=rare&topic=plain", "Found 2 of 2"),
            ("topics/set-failover?tenant=rare&topic=plain&failover=manual", "The failover mode is manual"),
            ("topics/reassign?tenant=rare&topic=plain", "No replica has to move"),
            ("topics/remove-writer?tenant=rare&topic=both&region=us", "no longer writes"),
            ("topics/add-writer?tenant=rare&topic=both&region=us", "accepts writes"),
            ("bundles/alter?tenant=rare&bundle=b&topics=plain", "is changed"),
            ("bundles/move?tenant=rare&bundle=b", "a new home"),
            ("tenants/set-follow?tenant=rare", "The rules are changed"),
            ("tenants/switch-clients?tenant=rare&to=us", "The rules are changed"),
            ("tenants/switch-back?tenant=rare", "The rules are changed"),
            ("failover/begin-drill?tenant=rare&lose=us&duration=1h", "has begun"),
            ("failover/end-drill?tenant=rare", "is ending"),
            ("tenants/remove-region?tenant=bare&region=us", "has left us"),
            ("tenants/add-region?tenant=bare&region=us", "may use us"),
            ("clusters/balance?cluster=eu", "No replica has to move"),
            ("clusters/cancel-moves?cluster=eu", "Cancelled 0 moves"),
            ("clusters/elect-leaders?cluster=eu", "The election is done"),
            ("clusters/set-min-insync?cluster=eu&value=1", "The minimum is set"),
            ("clusters/cancel-drain?cluster=eu", "is active"),
            ("regions/limit-link?rate=500MB/s", "The limit is set"),
            ("regions/set-capacity?limits=produce%3D1GB/s", "The capacity is set"),
            ("regions/add?region=us", "belongs to the federation"),
        ];
        await using var tab = await federation.OpenAsync();
        await Assert.AllAsync(changes, async change =>
        {
            await tab.GoAsync($"/console/{change.Form}");
            await tab.SubmitAsync(change.Outcome);
        });
    }

    private Task UntilAsync(string path, string text) => Wait.UntilAsync(
        async () => (await federation.TryAsync(path)).Body.Contains(text, StringComparison.Ordinal), () => $"{path} lacks {text}");
}
