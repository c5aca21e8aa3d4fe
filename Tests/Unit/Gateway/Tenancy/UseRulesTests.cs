using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;

namespace Tests.Unit.Tenancy;

/// <summary>Which last uses of tenants the control ledger keeps.</summary>
public sealed class UseRulesTests
{
    private const long MsPerDay = 86_400_000;
    private const int Today = 20_000;

    private readonly FederationLedger _ledger = Accounts.Ledger();

    [Fact]
    public void The_last_day_of_each_kind_of_use_is_kept()
    {
        Note(Today, new("demo", UseKind.Read, "User:app"), new("demo", UseKind.Commit, "billing"));
        Note(Today + 1, new TenantUse("demo", UseKind.Read, "User:app"));
        var version = _ledger.Image.Version;
        Note(Today + 1, new TenantUse("demo", UseKind.Read, "User:app"));
        Note(Today, new TenantUse("demo", UseKind.Read, "User:app"));
        Assert.Equal(version, _ledger.Image.Version);
        Assert.Equal((Today + 1, Today), (DaysOf(UseKind.Read)["User:app"], DaysOf(UseKind.Commit)["billing"]));
        Assert.Empty(DaysOf(UseKind.Write));
    }

    [Fact]
    public void A_wrong_clock_does_not_hide_later_uses()
    {
        _ledger.Do(new FederationCommand.NoteUses(9 * Today, [new("demo", UseKind.Write, "User:app")]), Today * MsPerDay);
        Assert.Equal(Today + 1, DaysOf(UseKind.Write)["User:app"]);
    }

    [Fact]
    public void A_new_group_replaces_the_least_recent_one_but_none_of_the_same_day()
    {
        foreach (var part in Enumerable.Range(0, TenantLimits.MaxUsers).Chunk(TenantLimits.MaxUsesPerCommand))
        {
            Note(Today, [.. part.Select(static i => new TenantUse("demo", UseKind.Commit, $"{i:D4}"))]);
        }

        Note(Today, new TenantUse("demo", UseKind.Commit, "new"));
        Assert.DoesNotContain("new", DaysOf(UseKind.Commit).Keys);
        Note(Today + 1, new TenantUse("demo", UseKind.Commit, "new"));
        Assert.Equal(TenantLimits.MaxUsers, DaysOf(UseKind.Commit).Count);
        Assert.Equal(("0001", "new"), (DaysOf(UseKind.Commit).Keys.First(), DaysOf(UseKind.Commit).Keys.Last()));
    }

    [Fact]
    public void A_deleted_tenant_has_no_uses()
    {
        _ledger.Do(new FederationCommand.CreateTenant("acme", [], Plan: null));
        var use = new TenantUse("acme", UseKind.Other, "User:app");
        Note(Today, use, use with { Tenant = "demo" });
        _ledger.Do(new FederationCommand.DeleteTenant("acme"));
        Note(Today + 1, use);
        Assert.Equal("demo/Other", Assert.Single(_ledger.Image.LastUses).Key);
    }

    [Theory]
    [InlineData(TenantLimits.MaxUsesPerCommand + 1, 1)]
    [InlineData(1, TenantLimits.MaxUserNameChars + 1)]
    [InlineData(1, 0)]
    public void A_command_that_is_too_large_is_refused(int uses, int chars)
    {
        var command = new FederationCommand.NoteUses(Today, [.. Enumerable.Repeat(new TenantUse("demo", UseKind.Read, new string('x', chars)), uses)]);
        var decision = _ledger.Decide(command, new Now(default, Today * MsPerDay));
        Assert.Equal((FederationError.Invalid, 0), (decision.Reply.Error, decision.Records.Count));
    }

    private ImmutableSortedDictionary<string, int> DaysOf(UseKind kind) => UseRules.DaysOf(_ledger.Image, "demo", kind);

    private void Note(int day, params TenantUse[] uses) => _ledger.Do(new FederationCommand.NoteUses(day, uses), day * MsPerDay);
}
