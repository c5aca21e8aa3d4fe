using System.Text.RegularExpressions;
using Kernel;
using Protocol.Contracts.Control;

namespace Tests.Unit.WebConsole;

public sealed class ConsoleSiteTests
{
    private const string Revoke = "/console/tenants/revoke-credential?tenant=acme&credential=";

    private readonly FakeRegion _region = new();

    [Theory]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    [InlineData("Origin", "http://region:3000")]
    [InlineData("Origin", "null")]
    public async Task A_form_from_another_origin_reaches_no_api(string header, string value)
    {
        foreach (var address in new[] { $"{Revoke}app", "/console/sign-in", "/console/sign-out", "/console/pass?tenant=acme" })
        {
            Assert.Equal(403, (await _region.SendAsync(address, "step=run&confirmation=app&token=x", (header, value))).Response.StatusCode);
        }

        Assert.Empty(_region.Requests);
        Assert.Empty(_region.Cookies);
    }

    [Fact]
    public async Task Only_a_form_with_the_typed_name_makes_a_change()
    {
        await _region.SendAsync($"{Revoke}app&step=run&confirmation=app");
        await _region.SendAsync($"{Revoke}app&confirmation=app", "step=run");
        await _region.SendAsync($"{Revoke}app", "step=command&confirmation=app");
        Assert.DoesNotContain(_region.Requests, static request => request.Method != "GET");

        await _region.SendAsync($"{Revoke}app", "step=run&confirmation=app");
        Assert.Equal("/v1/tenants/acme/credentials/app", Assert.Single(_region.Requests, static request => request.Method == "DELETE").Path.Value);
    }

    [Theory]
    [InlineData("..")]
    [InlineData(".")]
    public async Task A_name_cannot_turn_a_change_into_one_of_its_parent(string name)
    {
        Assert.Equal(400, (await _region.SendAsync(Revoke + name, $"step=run&confirmation={name}")).Response.StatusCode);
        Assert.DoesNotContain(_region.Requests, static request => request.Method != "GET");
    }

    [Fact]
    public async Task A_change_that_was_not_made_everywhere_is_not_reported_as_done()
    {
        _region.Answers["/v1/groups/g/reset"] = static _ => new GroupReset([], [], ["us does not answer"]);
        var (_, html) = await _region.SendAsync("/console/groups/reset?tenant=acme&group=g", "step=run&to=latest");
        Assert.Contains("us does not answer", html, StringComparison.Ordinal);
        Assert.DoesNotContain("The offsets are reset", html, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_apis_see_the_browsers_address_and_its_proxy()
    {
        await _region.SendAsync("/console/none", null, ("X-Forwarded-For", "192.0.2.9"));
        var request = Assert.Single(_region.Requests);
        Assert.Equal("192.0.2.7 192.0.2.9 region:8080", $"{request.HttpContext.Connection.RemoteIpAddress} {request.Headers["X-Forwarded-For"]} {request.Host}");
    }

    [Theory]
    [InlineData("/console/topics%3Fsearch=a.b", "/console/topics?search=a.b")]
    [InlineData("//elsewhere.example", "/console")]
    [InlineData("/console/..//elsewhere.example", "/console")]
    [InlineData("/console/%0D%0AX", "/console")]
    public async Task Signing_in_continues_only_within_the_console(string next, string expected)
    {
        _region.Token = "right";
        Assert.Equal(expected, (await _region.SendAsync($"/console/sign-in?next={next}", "token=right")).Response.Headers.Location);
    }

    [Fact]
    public async Task A_session_hides_its_token_and_ends_after_twelve_hours()
    {
        _region.Token = "the-right-token";
        Assert.Equal(403, (await _region.SendAsync("/console/sign-in", "token=wrong")).Response.StatusCode);
        var cookie = Assert.Single((await _region.SendAsync("/console/sign-in", "token=the-right-token", ("Origin", "https://region:8080"))).Response.Headers.SetCookie)!;
        Assert.EndsWith("; path=/console; secure; samesite=strict; httponly", cookie, StringComparison.Ordinal);
        Assert.DoesNotContain(_region.Token, cookie, StringComparison.Ordinal);
        Assert.Equal(200, (await _region.SendAsync($"{Revoke}app")).Response.StatusCode);

        _region.Time.Advance(TimeSpan.FromHours(12));
        Assert.Equal(303, (await _region.SendAsync($"{Revoke}app")).Response.StatusCode);
    }

    [Fact]
    public async Task A_pass_is_used_until_shortly_before_it_expires()
    {
        foreach (var (minutes, passes) in new[] { (0, 1), (13, 1), (1, 2) })
        {
            _region.Time.Advance(TimeSpan.FromMinutes(minutes));
            await _region.SendAsync("/console/record?tenant=acme&topic=orders");
            Assert.Equal("Bearer pass", _region.Requests[^1].Headers.Authorization);
            Assert.Equal(passes, _region.Requests.Count(static request => request.Method == "POST"));
        }
    }

    [Fact]
    public async Task Only_the_pages_own_scripts_may_run()
    {
        var (response, html) = await _region.SendAsync("/console/sign-in");
        var policy = response.Headers.ContentSecurityPolicy.ToString();
        Assert.StartsWith($"default-src 'none'; script-src 'nonce-{html.Split("nonce=\"")[1].Split('"')[0]}';", policy, StringComparison.Ordinal);
        Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
        Assert.NotEqual(policy, (await _region.SendAsync("/console/sign-in")).Response.Headers.ContentSecurityPolicy.ToString());
    }

    [Fact]
    public async Task A_region_that_does_not_answer_is_unknown_whatever_was_last_measured()
    {
        _region.Answers["/v1/status"] = static _ => new StatusResource("eu", [new("eu", "ready", null, [], null, null, []), new("us", "unreachable", null, [], null, null, [])], null, []);
        _region.Answers["/v1/traffic"] = static _ => new TrafficOverview([], [new("us", "eu", "following", 1, 777, 5, 0, null)], []);
        var (response, html) = await _region.SendAsync("/console");
        Assert.Equal(200, response.StatusCode);
        Assert.Contains("Degraded", html, StringComparison.Ordinal);
        Assert.Contains("us → eu", html, StringComparison.Ordinal);
        Assert.All(["following", "777 B/s", "Nothing to report", "eu → us"], text => Assert.DoesNotContain(text, html, StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_no_region_has_measured_is_not_shown_as_zero()
    {
        _region.Answers["/v1/tenants"] = static _ => new { tenants = new[] { new { name = "acme", state = "active", regions = Array.Empty<int>(), credentials = Array.Empty<int>(), topics = 1 } } };
        _region.Answers["/v1/traffic/tenants"] = static _ => new TenantTrafficList([], [new("eu", "it does not answer")]);
        var (_, tenants) = await _region.SendAsync("/console/tenants");
        Assert.Contains("<td class=\"num\">unknown</td>", tenants, StringComparison.Ordinal);
        Assert.DoesNotContain("0 B", tenants, StringComparison.Ordinal);

        _region.Answers["/v1/status"] = static _ => new StatusResource("eu", [new("us", "unreachable", null, [], null, null, [])], null, []);
        _region.Answers["/v1/moves"] = static _ => new MoveList([]);
        _region.Answers["/v1/moves/plan"] = static _ => new FailoverPlan("us", [new("acme", "alone", null, -1, -1, []), new("acme", "_schemas", "eu", 0, 0, [])], [], [], ["its clients"]);
        var (_, plan) = await _region.SendAsync("/console/failover");
        Assert.Contains(
            "Topics with a new home 0 and the schemas of 1 tenant Topics without one 1 would accept no writes Missing records whole topics in the others: 0 Records read again unknown",
            Regex.Replace(plan, @"(<[^>]*>|\s)+", " "), StringComparison.Ordinal);

        _region.Answers["/v1/moves/plan"] =
            static _ => new FailoverPlan("us", [new("acme", "orders", "eu", 0, 0, []) { MayLackMore = true }], [], [], []);
        (_, plan) = await _region.SendAsync("/console/failover");
        Assert.Matches("Missing records unknown .* orders acme eu unknown ", Regex.Replace(plan, @"(<[^>]*>|\s)+", " "));
    }

    [Theory]
    [InlineData("ready", "https://us:8443", "https", "https://us:8443/console/topic?")]
    [InlineData("ready", "http://us:8080", "http", "http://us:8080/console/topic?")]
    [InlineData("ready", "http://us:8080", "https", null)]
    [InlineData("unreachable", "https://us:8443", "https", "https://ap:8443/console/topic?")]
    public async Task A_link_to_a_topic_elsewhere_keeps_tls_and_avoids_a_lost_region(string state, string home, string scheme, string? link)
    {
        (_region.Addresses["us"], _region.Addresses["ap"]) = (new(home), new("https://ap:8443"));
        _region.Answers["/v1/status"] = _ => new StatusResource("eu", [new("us", state, null, [], null, null, [])], null, []);
        _region.Answers["/v1/topics/t"] = static _ => new TopicResource { Tenant = "acme", Name = "t", Partitions = 1, Home = "us", Mirrors = ["ap"], FencingEpoch = 1, Configs = [], State = "ready" };
        var (_, html) = await _region.SendAsync("/console/topic?tenant=acme&topic=t", null, ("X-Forwarded-Proto", scheme));
        Assert.Contains("Its records are in", html, StringComparison.Ordinal);
        Assert.Equal(link ?? "", Regex.Match(html, @"https?://[^""]*/console/topic\?").Value);
    }

    [Theory]
    [InlineData("format=json&value=null", "would be stored as a tombstone")]
    [InlineData("format=text&partition=99999999999", "from 0 to 2147483647")]
    public async Task A_refused_record_is_not_written_and_has_no_command(string fields, string why)
    {
        var (response, html) = await _region.SendAsync("/console/topics/produce?tenant=acme&topic=t", $"step=run&{fields}");
        Assert.Equal(400, response.StatusCode);
        Assert.Contains(why, html, StringComparison.Ordinal);
        Assert.DoesNotContain("fed produce", html, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_names_the_forms_box_once_instead_of_a_flag()
    {
        _region.Answers["/v1/status"] = static _ => new StatusResource("eu", [], null, []);
        _region.Answers["/v1/moves"] = static _ => new Problem("Conflict", 409, "us keeps a; accept that with --accept-loss; us keeps b; accept that with --accept-loss");
        var (_, html) = await _region.SendAsync("/console/failover/start?region=us", "step=run&confirmation=us");
        Assert.Contains("us keeps a; us keeps b; accept that with the box \"Accept the loss of records\".", html, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_header_keeps_its_spaces_and_a_command_names_its_tenant()
    {
        var (_, html) = await _region.SendAsync("/console/topics/produce?tenant=acme&topic=t", "step=command&headers=x%3D+y+%0D%0A");
        Assert.Contains("--header 'x= y ' --tenant acme", html, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, 4)]
    [InlineData("step=run&confirmation=app", 1)]
    public async Task Only_reads_are_repeated_at_a_quota_and_only_a_few_times(string? form, int attempts)
    {
        _region.Answers["/v1/brokers"] = _region.Answers["/v1/tenants/acme/credentials/app"] = static request =>
        {
            request.HttpContext.Response.Headers.RetryAfter = "0";
            return 429;
        };
        Assert.Equal(429, (await _region.SendAsync(form is null ? "/console/brokers" : $"{Revoke}app", form)).Response.StatusCode);
        Assert.Equal(attempts, _region.Requests.Count(static request => request.Path != "/v1/whoami"));
    }

    [Fact]
    public async Task The_loss_report_has_the_kept_offsets_and_leads_to_reconciling_them()
    {
        var move = new MoveResource { Tenant = "acme", Topic = "orders", From = "us", To = "eu", State = "done", Loss = "kept", Fork = "orders.fork", AtRisk = [new(0, 7, 10)] };
        var fork = new ForkResource("acme", "orders", "orders.fork", "us", "kept", 3, 0, 0, 1, 0);
        _region.Answers["/v1/moves"] = _ => new MoveList([move]) { Forks = [fork] };
        _region.Answers["/v1/forks/orders.fork/reconcile"] = _ => fork with { State = "reconciled" };
        var (_, report) = await _region.SendAsync("/console/losses");
        Assert.Contains("offsets 7 to 9", report, StringComparison.Ordinal);

        var (_, outcome) = await _region.SendAsync(report.Split("\">Reconcile")[0].Split('"')[^1], "step=run");
        Assert.Contains("The fork is reconciled", outcome, StringComparison.Ordinal);
        Assert.Contains("fed moves reconcile orders.fork --tenant acme", outcome, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("eu", "kept-value")]
    [InlineData("us", "Only us has these records")]
    public async Task The_link_to_a_fork_leads_to_its_records(string region, string expected)
    {
        const string Fork = "t.fork-2-x";
        _region.Answers["/v1/moves"] = _ => new MoveList([]) { Forks = [new("acme", "t", Fork, region, "kept", 1, 0, 0, 1, 0)] };
        _region.Answers[$"/v1/topics/{Fork}"] = static _ => 404;
        _region.Answers[$"/kafka/topics/{Fork}/partitions"] = static _ => new[] { new { partition = 0 } };
        _region.Answers[$"/kafka/topics/{Fork}/partitions/0/offsets"] = static _ => new { end_offset = 1 };
        _region.Answers[$"/kafka/topics/{Fork}/records"] = static _ => new
        {
            records = new[] { new { partition = 0, offset = 0, timestamp = 0, value = "kept-value", headers = Array.Empty<int>() } },
            cursor = "A",
            done = true,
        };
        var (_, report) = await _region.SendAsync("/console/losses");
        var (response, html) = await _region.SendAsync(report.Split($"\">{Fork}<")[0].Split('"')[^1]);
        Assert.Equal(200, response.StatusCode);
        Assert.Contains(expected, html, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_loss_report_shows_a_discarded_fork_with_its_offsets_and_who_has_accepted_that()
    {
        _region.Answers["/v1/moves"] = static _ => new MoveList(
        [
            new()
            {
                Tenant = "acme", Topic = "orders", From = "us", To = "us", State = "done", Loss = "discarded", Fork = "orders.fork",
                AtRisk = [new(0, 7, 10)], Reason = "loss accepted by ana",
            },
        ]);
        var (_, report) = await _region.SendAsync("/console/losses");
        Assert.Contains("offsets 7 to 9", report, StringComparison.Ordinal);
        Assert.Contains("accepted by ana", report, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "running")]
    [InlineData(Limits.MaxConsoleSearchRecords - 1, "limited")]
    public async Task A_search_stops_at_its_limit(int read, string state)
    {
        _region.Answers["/kafka/topics/t/partitions/0/offsets"] = static _ => new { end_offset = 1 };
        _region.Answers["/kafka/topics/t/records"] = static _ => new { records = new[] { new { partition = 0, offset = 0, timestamp = 0, value = 1, headers = Array.Empty<int>() } }, cursor = "A", done = false };
        var (_, html) = await _region.SendAsync($"/console/part/records?tenant=acme&topic=t&start=oldest&search=none&of=1&read={read}");
        Assert.Contains($"data-state=\"{state}\"", html, StringComparison.Ordinal);
    }
}
