using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Tests.Unit.Onboarding;

/// <summary>What `fed tenant show` says about a tenant's set-up, and `fed tenant delete` about its use.</summary>
public sealed class TenantShowTests
{
    private static readonly OnboardingStateResource Begun = new()
    {
        Tenant = "acme", IsComplete = false, Coordinator = "eu", Verified = ["eu"], Missing = ["topic orders", "record in us"], Problem = "us is away",
    };

    private static readonly TenantResource Acme = new() { Name = "acme", State = "active", Regions = [], Credentials = [], Topics = 0 };

    [Fact]
    public void An_unfinished_set_up_says_what_is_missing_and_who_continues() => Assert.Equal(
        "not complete yet, without topic orders, record in us: us is away. Region eu continues; `fed tenant create acme` waits for it and prints the credential",
        TenantCommands.Describe(Begun, Acme));

    [Theory]
    [InlineData(null, "its credential can sign in there")]
    [InlineData("", "a record was written and read there")]
    [InlineData("us", "its credential can sign in there, and a record was written and read in eu")]
    [InlineData("eu,us", "its credential can sign in there")]
    public void A_new_tenant_is_described_by_what_its_tests_have_shown(string? without, string tests)
    {
        var regions = without?.Split(',', StringSplitOptions.RemoveEmptyEntries);
        var made = new OnboardingResource
        {
            Tenant = "acme", IsComplete = true, Verified = ["eu", "us"], Milliseconds = 1200, WithoutRecord = regions?.ToDictionary(static region => region, static _ => "a quota"),
        };
        Assert.Equal([$"tenant acme works in eu, us: {tests}, 1.2 s", .. (regions ?? []).Select(static region => $"test record in {region}: a quota")], TenantCommands.Summary(made));
    }

    [Fact]
    public void A_suspended_tenant_has_to_be_resumed_first() =>
        Assert.Equal("interrupted until `fed tenant resume acme`", TenantCommands.Describe(Begun with { Missing = [] }, Acme with { State = "suspended" }));

    [Fact]
    public void A_tenant_without_a_credential_can_still_get_one() =>
        Assert.Equal("complete; `fed tenant create acme` gives the tenant a credential", TenantCommands.Describe(Begun with { IsComplete = true }, Acme));

    [Fact]
    public void The_consumer_groups_and_clients_that_use_a_tenant_are_named()
    {
        GroupInRegion In(string region, int members) =>
            new() { Region = region, State = "Stable", Members = members, Lag = 0, Positions = [new("orders", 0, 1, 1), new("orders", 1, 1, 1), new("audit", 0, 1, 1)] };
        var groups = new GroupList([new() { Tenant = "acme", Name = "billing", IsActiveInSeveralRegions = false, Regions = [In("eu", 2), In("us", 0)] }], ["the groups of ap cannot be read: timeout"]);
        var clients = new TenantClientList([new("eu", ["User:app", "User:web"], "librdkafka", "2.11.0", 5), new("us", [], "", "", 2)], ["ap"]);
        Assert.Equal(
            [
                "Consumer groups: billing reads audit, orders (members: 2 in eu).",
                "Not known: the groups of ap cannot be read: timeout",
                "Clients that are connected now: User:app, User:web in eu (5 connections with librdkafka 2.11.0); unknown principals in us (2 connections).",
                "Not known: the clients in ap, which does not answer",
            ],
            TenantUse.Describe(groups, clients));
    }

    [Fact]
    public void The_last_uses_of_a_tenant_are_shown_with_principals_that_have_none()
    {
        var (old, recent) = (new DateOnly(2026, 10, 1), new DateOnly(2026, 12, 24));
        var uses = new TenantUsesResource([new("User:app", recent, null, recent), new("User:web", old, old, null)], [new("billing", recent), new("audit", old)]);
        CredentialResource Of(string principal) => new() { Name = principal, Principal = principal, Username = $"acme.{principal}" };
        var rows = TenantCommands.Fields(Acme with { Credentials = [Of("app"), Of("unused")], Uses = uses }).Select(static row => string.Join('=', row));
        Assert.Equal(
            [
                "last use=User:app on 2026-12-24 (last read unknown, last write 2026-12-24)",
                "last use=User:web on 2026-10-01 (last read 2026-10-01, last write unknown)",
                "last use=User:unused: unknown",
                "last commit=billing on 2026-12-24",
                "last commit=audit on 2026-10-01",
            ],
            rows.Where(static row => row.StartsWith("last", StringComparison.Ordinal)));
        Assert.Equal(
            [
                "Principals that used the tenant since 2026-11-19: User:app on 2026-12-24 (last read unknown, last write 2026-12-24).",
                "Groups that committed offsets since 2026-11-19: billing on 2026-12-24.",
            ],
            TenantUse.Describe(uses, new DateOnly(2026, 11, 19)));
        Assert.Equal(
            ["No principal is known to have used the tenant since 2026-12-25.", "No group is known to have committed offsets since 2026-12-25."],
            TenantUse.Describe(uses, new DateOnly(2026, 12, 25)));
    }
}
