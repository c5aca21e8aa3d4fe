using static Microsoft.Playwright.Assertions;

namespace Tests.Browser;

/// <summary>The console while regions are lost.</summary>
public sealed class LostRegionTests
{
    [Fact(Explicit = true)]
    public async Task An_operator_fails_over_a_killed_region_and_the_console_works_without_a_quorum()
    {
        await using var federation = new ConsoleFederation(["eu", "us", "ap"]);
        await Wait.UntilAsync(
            async () => (await federation.CallAsync("/v1/control")).GetProperty("nodes").EnumerateArray().Count(static node => node.GetProperty("role").GetString() != "observer") == 3,
            static () => "not all regions vote");
        var pass = await federation.AddTenantAsync("shop", "dlq.orders");
        await federation.CallAsync("/v1/topics", new { tenant = "shop", name = "orders", home = "ap", mirrors = new[] { "eu" } });
        await federation.ProduceAsync(pass, "orders", new { value = "before the loss" });
        await federation.AddGroupAsync("shop", "billing", "orders");
        await using var tab = await federation.OpenAsync();
        await tab.GoAsync("/console/topic?tenant=shop&topic=orders&start=oldest");
        await tab.GiveReasonAsync();
        await Wait.UntilAsync(async () => await tab.Page.ReloadAsync() is not null && await tab.Records.CountAsync() == 1, static () => "the mirror lacks the record");

        // The page that is open follows by itself.
        await tab.GoAsync("/console");
        await Expect(tab.Page.Locator(".map .region .state")).ToHaveTextAsync(["ready", "ready", "ready"]);
        await federation.Regions["ap"].KillAsync();
        await tab.SeeAsync("Region ap does not answer");
        await Expect(tab.Page.Locator(".map .region.plain")).ToContainTextAsync("ap");
        await Expect(tab.Page.Locator("tr", new() { HasText = "ap → eu" })).ToContainTextAsync("unknown");
        await Expect(tab.Page.Locator("tr", new() { HasText = "eu → ap" })).ToContainTextAsync("unknown");
        await tab.CheckAccessibilityAsync();

        await tab.GoAsync("/console/failover");
        await Expect(tab.Main.Locator("tr", new() { HasText = "orders" }).First).ToContainTextAsync("eu");
        await tab.FollowAsync("Fail over ap");
        await tab.Field("Accept the loss of records").CheckAsync();
        await tab.FillAsync("Type ap to confirm", "ap");
        await tab.SeeCommandAsync("fed failover --region ap --accept-loss");
        await tab.PressAsync("Fail over");
        await tab.FollowAsync("Show the loss report");
        await tab.SeeAsync("shop/orders: from ap to eu");
        await tab.SeeAsync("from 1");
        await tab.CheckAccessibilityAsync();
        await federation.ProduceAsync(pass, "orders", new { value = "after the failover" });

        await federation.Regions["us"].KillAsync();
        await tab.SeeAsync("Changes are not possible");
        foreach (var page in ConsoleTests.PagesOf("shop", "orders", "billing", "none").Where(static page => !page.Contains("/schema?", StringComparison.Ordinal)))
        {
            Assert.Equal((page, 200), (page, await tab.GoAsync(page)));
        }

        await tab.GoAsync("/console/topic?tenant=shop&topic=orders");
        await Expect(tab.Records).ToContainTextAsync(["after the failover", "before the loss"]);
        await tab.GoAsync("/console/topics/create?tenant=shop&name=late");
        await tab.PressAsync("Create topic");
        await tab.SeeAsync("Not available now");

        await federation.Regions["eu"].KillAsync();
        await Expect(tab.Page.Locator("#offline")).ToBeVisibleAsync();
        await Expect(tab.Page.GetByText("Console of us")).ToHaveAttributeAsync("href", $"{federation.Regions.Url("us")}/console");
        await Expect(tab.Page.GetByText("Console of us")).ToBeVisibleAsync();
    }
}
