using System.Net;
using System.Text;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Tests.Browser;

/// <summary>The console in Chromium. The tests share a federation, and each has its own tenants.</summary>
public sealed partial class ConsoleTests(ConsoleFederation federation) : IClassFixture<ConsoleFederation>
{
    /// <summary>It would add an element in text, in an attribute with either kind of quotes, in a title, and in a text area.</summary>
    private const string Markup = "\"'></title></textarea><img/src=x/onerror=alert(1)><hr/id=injected>";

    [Fact]
    public async Task An_operator_onboards_a_tenant_produces_and_finds_a_record_resets_a_group_and_moves_a_topic()
    {
        await using var tab = await federation.OpenAsync();
        await tab.FollowAsync("Onboard a tenant");
        await tab.FillAsync("Name", "shop");
        await tab.FillAsync("Topics", "orders:2");
        await tab.SeeCommandAsync("fed tenant create shop --topic orders:2");
        await tab.PressAsync("Onboard tenant");
        await tab.SeeAsync("username=\"shop.");
        await tab.CheckAccessibilityAsync();
        await Wait.UntilAsync(async () => (await federation.CallAsync("/v1/onboardings/shop")).GetProperty("isComplete").GetBoolean(), static () => "shop is not set up");

        await tab.GoAsync("/console/topic?tenant=shop&topic=orders");
        await tab.GiveReasonAsync();
        await tab.SeeAsync("No records");
        await tab.FollowAsync("Produce record");
        await tab.FillAsync("Key", "LHR");
        await tab.FillAsync("Value", """{"id": 9007199254740993}""");
        await tab.FillAsync("Partition", "1");
        await tab.PressAsync("Produce record");
        await tab.SeeAsync("stored in partition 1 at offset 0");

        await federation.ProduceAsync(await federation.PassAsync("shop", "a test"), "orders", Enumerable.Range(0, 120).Select(static id => new { partition = 1, value = new { id } }));
        await tab.GoAsync("/console/topic?tenant=shop&topic=orders");
        await Expect(tab.Records).ToHaveCountAsync(50);
        await Expect(tab.Records.First).ToContainTextAsync("""{"id": 119}""");
        await tab.PressAsync("Show more");
        await Expect(tab.Records).ToHaveCountAsync(100);
        await tab.FillAsync("Search records", "value.id > 9007199254740992");
        await tab.PressAsync("Search");
        await tab.SeeAsync("Found 1 in 121 records");
        await tab.Records.Locator("summary").PressAsync("Enter");
        await Expect(tab.Records.Locator("pre").Last).ToHaveTextAsync("""{ "id": 9007199254740993 }""", new() { UseInnerText = true });
        await tab.CheckAccessibilityAsync();

        await federation.AddGroupAsync("shop", "billing", "orders");
        await tab.GoAsync("/console/group?tenant=shop&group=billing");
        await tab.FollowAsync("Reset offsets");
        await tab.Field("Reset to").SelectOptionAsync("latest");
        await tab.PressAsync("Preview");
        await tab.SeeAsync("would get these offsets");
        Assert.Contains(121, await LagsAsync());
        await tab.PressAsync("Reset offsets");
        await tab.SeeAsync("The offsets are reset");
        Assert.All(await LagsAsync(), static lag => Assert.Equal(0, lag));

        await tab.GoAsync("/console/topics/move?tenant=shop&topic=orders");
        await tab.FillAsync("Type orders to confirm", "order");
        await tab.PressAsync("Move home");
        await tab.SeeAsync("nothing was changed");
        Assert.Equal("eu", await HomeAsync());
        await tab.FillAsync("Type orders to confirm", "orders");
        await tab.PressAsync("Move home");
        await Expect(tab.Main.GetByRole(AriaRole.Cell, new() { Name = "us", Exact = true })).ToBeVisibleAsync();
        await Wait.UntilAsync(async () => await HomeAsync() == "us", static () => "the home has not moved");

        await tab.GoAsync("/console");
        await tab.CheckAccessibilityAsync();

        async Task<IEnumerable<long>> LagsAsync() => (await federation.CallAsync("/v1/groups/billing?tenant=shop")).GetProperty("groups")[0].GetProperty("regions").EnumerateArray()
            .Select(static region => region.GetProperty("lag").GetInt64());

        async Task<string?> HomeAsync() => (await federation.CallAsync("/v1/topics/orders?tenant=shop")).GetProperty("home").GetString();
    }

    [Fact]
    public async Task Markup_in_names_and_records_stays_text()
    {
        var pages = await AddMarkupAsync("marked");
        var token = federation.AddOperator(Markup, "admin", "marked");
        await using var tab = await federation.OpenAsync(token);

        // A drill has its operator's name. Its page follows by itself. It fails, because dlq.orders has no mirror.
        await federation.CallAsync("/v1/tenants/marked/drills", new { lose = "eu", durationMs = 3_600_000 }, $"Bearer {token}");
        await tab.GoAsync("/console/tenants");
        await tab.Main.Locator("a[href*=drill]").ClickAsync();
        await Expect(tab.Main.Locator(".title .badge")).ToHaveTextAsync("holding");
        await federation.CallAsync("/v1/tenants/marked/drills/end", new { }, $"Bearer {token}");
        await Expect(tab.Main.Locator(".title .badge")).ToHaveTextAsync("failed");
        await tab.CheckAccessibilityAsync();
        foreach (var page in pages.Concat(["/console/drills", "/console/drill?tenant=marked"]))
        {
            await tab.GoAsync(page);

            // JSON and commands have it with other quotes. The navigation has the operator's name, so look beside it.
            await Expect(tab.Main).ToContainTextAsync(Markup[2..]);
            Assert.True(await tab.Page.Locator("#injected, img[src^=x]").CountAsync() == 0, page);
        }
    }

    [Fact]
    public async Task A_tenants_operator_sees_nothing_of_another_tenant()
    {
        await federation.AddTenantAsync("acme", "anvils");
        await federation.ProduceAsync(await federation.AddTenantAsync("globex", "secret-topic", "dlq.secret-topic"), "secret-topic", new { value = "secret-record" });
        await federation.AddGroupAsync("globex", "secret-group", "secret-topic");
        var token = federation.AddOperator("alice", "admin", "acme");
        await using var tab = await federation.OpenAsync(token);
        await tab.GoAsync("/console/topics");
        await Expect(tab.Main.GetByRole(AriaRole.Rowheader)).ToHaveTextAsync(["anvils"]);

        // These requests have the tab's cookies, and save the time for drawing the pages.
        foreach (var page in PagesOf("globex", "secret-topic", "secret-group", "secret-subject"))
        {
            var answer = await tab.Page.APIRequest.GetAsync(page);
            var (html, isAsked) = (await answer.TextAsync(), page.Contains("globex", StringComparison.Ordinal));
            Assert.True(!html.Contains("secret-record", StringComparison.Ordinal) && (isAsked || !html.Contains("globex", StringComparison.Ordinal) && !html.Contains("secret-", StringComparison.Ordinal)), $"{page}: {html}");
            Assert.True(!isAsked || html.Contains("Not allowed", StringComparison.Ordinal), $"{page}: {html}");
        }

        foreach (var path in new[] { "/v1/tenants/globex", "/v1/topics?tenant=globex", "/v1/groups/secret-group?tenant=globex", "/v1/usage?tenant=globex", "/v1/brokers" })
        {
            Assert.Equal((path, HttpStatusCode.Forbidden), (path, (await federation.TryAsync(path, null, $"Bearer {token}")).Status));
        }

        await tab.GoAsync("/console/groups/reset?tenant=globex&group=secret-group");
        await tab.PressAsync("Reset offsets");
        await tab.SeeAsync("Not allowed");
    }

    [Fact(Explicit = true)]
    public async Task Every_page_is_accessible_in_both_themes_and_fits_a_phone()
    {
        await AddMarkupAsync("axe");
        var pages = PagesOf("axe", "orders", Markup, Markup).Concat(ChangesOf("axe", "orders", Markup)).Append("/console/sign-in");
        await using var tab = await federation.OpenAsync();
        await tab.GoAsync("/console/topic?tenant=axe&topic=orders");
        await tab.CheckAccessibilityAsync();
        await tab.GiveReasonAsync();
        foreach (var page in pages)
        {
            Assert.Equal((page, 200), (page, await tab.GoAsync(page)));
            await tab.CheckAccessibilityAsync();
            await tab.Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
            await tab.Page.SetViewportSizeAsync(375, 800);
            await tab.CheckAccessibilityAsync("color-contrast", "link-in-text-block", "scrollable-region-focusable", "button-name");
            if (await tab.Page.EvaluateAsync<bool>("document.documentElement.scrollWidth > innerWidth"))
            {
                tab.Note("it is wider than a phone");
            }

            await tab.Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });
            await tab.Page.SetViewportSizeAsync(1280, 800);
        }
    }

    [Fact(Explicit = true)]
    public async Task The_checks_notice_a_button_without_a_name_and_the_policy_blocks_injected_markup()
    {
        var tab = await federation.OpenAsync(token: null);
        await tab.Page.RunAndWaitForConsoleMessageAsync(
            () => tab.Page.EvaluateAsync("document.querySelector('form').insertAdjacentHTML('beforeend', '<button></button><img alt=x src=data:, onerror=document.title=1>')"),
            new() { Predicate = static message => message.Text.Contains("script-src", StringComparison.Ordinal) });
        await tab.CheckAccessibilityAsync();
        Assert.StartsWith("Sign in", await tab.Page.TitleAsync(), StringComparison.Ordinal);
        var noted = (await Record.ExceptionAsync(() => tab.DisposeAsync().AsTask()))?.Message;
        Assert.All(["button-name", "Content Security Policy"], mistake => Assert.Contains(mistake, noted, StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task A_search_can_be_cancelled_and_continued_and_a_live_tail_shows_new_records()
    {
        var pass = await federation.AddTenantAsync("tail", "events");
        await federation.ProduceAsync(pass, "events", Enumerable.Range(0, 9000).Select(static id => new { partition = 0, value = new { id } }));
        await using var tab = await federation.OpenAsync(federation.AddOperator("viewer", "viewer", "tail"));

        // The second step of the search gets no answer.
        var (asked, aborted) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        await tab.Page.RouteAsync(static url => url.Contains("/part/records", StringComparison.Ordinal), _ => { asked.TrySetResult(); });
        tab.Page.RequestFailed += (page, request) => _ = request.Url.Contains("/part/records", StringComparison.Ordinal) && aborted.TrySetResult();
        await tab.GoAsync("/console/topic?tenant=tail&topic=events&search=value.id%3D7");
        await tab.SeeAsync("Found 0 in 5,000 records");
        await asked.Task.WaitAsync(ConsoleTab.Limit);
        await tab.PressAsync("Cancel");
        await aborted.Task.WaitAsync(ConsoleTab.Limit);
        await tab.Page.UnrouteAllAsync();
        await Expect(tab.Records).ToHaveCountAsync(0);
        await tab.PressAsync("Continue");
        await tab.SeeAsync("Found 1 in 9,000 records");

        await tab.GoAsync("/console/topic?tenant=tail&topic=events&start=live&search=wanted");
        await tab.SeeAsync("Waiting for records");
        await federation.ProduceAsync(pass, "events", new { value = "other" }, new { value = "wanted first" });
        await Expect(tab.Records).ToHaveCountAsync(1);
        await tab.PressAsync("Pause");
        await federation.ProduceAsync(pass, "events", new { value = "wanted second" });
        await tab.PressAsync("Continue");
        await Expect(tab.Records).ToContainTextAsync(["wanted second", "wanted first"]);

        // The region fails one step.
        var headers = new Dictionary<string, string> { ["Content-Security-Policy"] = "default-src 'none'" };
        await tab.Page.RouteAsync(
            static url => url.Contains("/part/records", StringComparison.Ordinal),
            route => route.FulfillAsync(new() { Headers = headers, Body = "<div class='failure warn'>Not available now</div>" }), new() { Times = 1 });
        await tab.SeeAsync("Not available now");
        await federation.ProduceAsync(pass, "events", new { value = "wanted third" });
        await Expect(tab.Records).ToHaveCountAsync(3);

        await tab.GoAsync("/console/topics/produce?tenant=tail&topic=events");
        await tab.PressAsync("Produce record");
        await tab.SeeAsync("Not allowed");
    }

    [Fact(Explicit = true)]
    public async Task A_link_leads_to_its_page_after_signing_in_and_signing_out_ends_the_session()
    {
        await using var tab = await federation.OpenAsync(token: null);
        await tab.GoAsync("/console/tenants?search=demo");
        await tab.FillAsync("Operator's token", "wrong");
        await tab.PressAsync("Sign in");
        await tab.SeeAsync("No operator has this token");
        await tab.SignInAsync(ConsoleFederation.Root);
        await Expect(tab.Field("Filter by name")).ToHaveValueAsync("demo");
        await tab.FillAsync("Filter by name", "nobody");
        await tab.SeeAsync("No tenant matches");
        Assert.EndsWith("/console/tenants?search=nobody", tab.Page.Url, StringComparison.Ordinal);
        Assert.Equal("", await tab.Page.EvaluateAsync<string>("document.cookie"));

        await tab.Page.GetByRole(AriaRole.Button, new() { Name = "Sign out" }).ClickAsync();
        await tab.SeeAsync("Sign in to Federation");
        await tab.GoAsync("/console/tenants");
        await tab.SeeAsync("Sign in to Federation");
    }

    /// <summary>Each change is made twice: with its form for one tenant, and with the command that it shows for another one.</summary>
    [Fact(Explicit = true)]
    public async Task The_command_of_a_change_does_the_same_as_its_form()
    {
        string[] changes =
        [
            "topics/create?name=made&partitions=3&home=us&settings=retention.ms%3D2d",
            "topics/alter?topic=made&partitions=4&settings=retention.ms%3Ddefault%0Aretention.bytes%3D1GB",
            "topics/move?topic=orders&to=us",
            "tenants/create-credential?name=app2&principal=billing",
            "tenants/rotate-credential?credential=app2&overlap=1h",
            "tenants/set-quota?limits=produce%3D2MB/s&principal=billing&client=it's",
            "tenants/acl-default?default=allow",
            "tenants/add-acl?principal=billing&operation=read,%20describe&type=group&resource=a%20$(b)&pattern=prefixed&permission=deny",
            "tenants/remove-acl?principal=billing&operation=read&type=group&resource=a%20$(b)&pattern=prefixed&permission=deny",
            "groups/reset?group=-it's&to=shift&value=2&topic=orders&partition=0",
            "groups/park?group=-it's&topic=orders&partition=0&offset=2",
            "dead-letters/replay?topic=dlq.orders&letters=0:0",
            "tenants/revoke-credential?credential=app2",
        ];
        await using var tab = await federation.OpenAsync();
        var results = new List<string>();
        foreach (var tenant in new[] { "by-form", "by-command" })
        {
            await federation.ProduceAsync(await federation.AddTenantAsync(tenant, "orders"), "orders", Enumerable.Range(0, 5).Select(static id => new { partition = 0, value = id }));
            await federation.CallAsync("/v1/topics", new { tenant, name = "dlq.orders" });
            await federation.AddGroupAsync(tenant, "-it's", "orders");
            foreach (var change in changes)
            {
                await tab.GoAsync($"/console/{change}&tenant={tenant}");
                await (tenant == "by-form" ? SubmitAsync(tab) : RunAsync(await tab.Page.Locator("#command").TextContentAsync()));
            }

            var (exported, group) = (await federation.CallAsync($"/v1/export?tenant={tenant}"), await federation.CallAsync($"/v1/groups/-it's?tenant={tenant}"));
            var positions = group.GetProperty("groups")[0].GetProperty("regions").EnumerateArray().Single(static region => region.GetProperty("region").GetString() == "us");
            results.Add($"{exported} {positions.GetProperty("positions")}".Replace(tenant, "", StringComparison.Ordinal));
        }

        Assert.Contains("\"offset\":3,\"logEnd\":6", results[0], StringComparison.Ordinal);
        Assert.Equal(results[0], results[1]);

        static async Task SubmitAsync(ConsoleTab tab)
        {
            if (await tab.Page.Locator(".confirm code").AllTextContentsAsync() is [var name])
            {
                await tab.Page.Locator("#confirmation").FillAsync(name);
            }

            await tab.Page.Locator("button[value=run]").ClickAsync();
            await Expect(tab.Page.Locator("[data-focus] :is(h2, .failure)")).ToBeVisibleAsync();
            Assert.Empty(await tab.Page.Locator(".failure").AllTextContentsAsync());
        }

        Task RunAsync(string? command) => Run.AsyncOk(
            "bash",
            ["-c", $"fed() {{ dotnet '{Run.Fed}' \"$@\"; }}; {command}"],
            input: "",
            new Dictionary<string, string> { ["FED_URL"] = federation.Regions.Url("eu"), ["FED_TOKEN"] = ConsoleFederation.Root });
    }

    /// <summary>Every page that changes nothing.</summary>
    internal static IEnumerable<string> PagesOf(string tenant, string topic, string group, string subject) =>
    [
        .. "/ /doctor /topics /groups /dead-letters /schemas /tenants /usage /brokers /failover /losses /audit".Split(' ').Select(static path => $"/console{path}"),
        .. "records traffic partitions groups settings".Split(' ').Select(tab => $"/console/topic?tenant={tenant}&topic={topic}&tab={tab}"),
        .. "overview quotas credentials acls usage".Split(' ').Select(tab => $"/console/tenant?tenant={tenant}&tab={tab}"),
        .. "policies clients regions".Split(' ').Select(tab => $"/console/tenant?tenant={tenant}&tab={tab}"),
        "/console/drills", "/console/bundles", "/console/regions", "/console/clusters", "/console/cluster?cluster=eu",
        $"/console/topic?tenant={tenant}&topic={topic}&tab=regions",
        $"/console/topic?tenant={tenant}&topic={topic}&tab=readers", "/console/shared-topics",
        $"/console/record?tenant={tenant}&topic={topic}&partition=0&offset=0",
        $"/console/group?tenant={tenant}&group={Uri.EscapeDataString(group)}",
        $"/console/dead-letter-topic?tenant={tenant}&topic=dlq.{topic}",
        $"/console/schema?tenant={tenant}&subject={Uri.EscapeDataString(subject)}",
    ];

    private static IEnumerable<string> ChangesOf(string tenant, string topic, string group) =>
        "topics/create topics/delete topics/produce topics/move groups/reset tenants/onboard tenants/add-acl failover/start".Split(' ')
            .Select(change => $"/console/{change}?tenant={tenant}&topic={topic}&group={Uri.EscapeDataString(group)}&region=us");

    /// <summary>Puts markup into every name that can have it, and into the parts of a record. Returns the pages that show it.</summary>
    private async Task<string[]> AddMarkupAsync(string tenant)
    {
        await federation.AddTenantAsync(tenant, "orders");
        await federation.CallAsync("/v1/topics", new { tenant, name = "dlq.orders" });
        var (pass, escaped) = (await federation.PassAsync(tenant, Markup), Uri.EscapeDataString(Markup));
        var headers = new[] { new { key = Markup, value = Encoding.UTF8.GetBytes(Markup) } };
        await federation.ProduceAsync(pass, "orders", new { partition = 0, key = Markup, value = new Dictionary<string, string> { [Markup] = Markup }, headers });
        await federation.AddGroupAsync(tenant, Markup, "orders");
        await federation.CallAsync($"/v1/groups/{escaped}/park?tenant={tenant}", new { topic = "orders", partition = 0, offset = 0 });
        foreach (var type in new[] { "string", "bytes" })
        {
            var schema = System.Text.Json.JsonSerializer.Serialize(new { type = "record", name = "Order", doc = Markup, fields = new[] { new { name = "id", type } } });
            await federation.CallAsync($"/registry/subjects/{escaped}/versions", new { schema }, pass);
        }

        await federation.CallAsync($"/v1/tenants/{tenant}/acls/default", new { @default = "allow" });
        await federation.CallAsync($"/v1/tenants/{tenant}/acls", new { resourceType = "transactionalId", name = Markup, principal = Markup, operation = "write" });
        await federation.CallAsync("/v1/quotas", new { tenant, application = "app", client = Markup, limits = new { produce = "1MB/s" } });
        return
        [
            .. new[]
            {
                "topic?topic=orders", "record?topic=orders&partition=0&offset=0", "groups?search=img", $"group?group={escaped}", "dead-letter-topic?topic=dlq.orders", "schemas?",
                $"schema?subject={escaped}", "tenant?tab=acls", "tenant?tab=quotas", "audit?", $"topic?topic={escaped}", $"groups/delete?group={escaped}",
                $"topics/produce?topic=orders&key={escaped}&value={escaped}",
            }.Select(page => $"/console/{page}&tenant={tenant}"),
        ];
    }
}
