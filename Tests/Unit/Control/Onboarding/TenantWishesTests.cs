using Federation.Control;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Onboarding;

public sealed class TenantWishesTests
{
    [Fact]
    public async Task Topics_wait_together_for_a_region_and_credentials_do_not_wait()
    {
        var time = new FakeTimeProvider();
        var clock = new Clock(time);
        var ledger = new MemoryLedger(clock);
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("acme", [], null));

        // The region never creates a topic. The request times out when the ledger has both topics.
        ledger.Changed += () => time.Advance(TimeSpan.FromSeconds(ledger.Image.Topics.Count == 2 ? 45 : 0));
        var control = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name), Clock = clock, Patience = TimeSpan.FromHours(1) }, ledger);
        await using var onboarder = new TenantOnboarder(new OnboardingOptions
        {
            Region = new RegionId("eu"), Ledger = ledger, Control = control, Regions = () => [], Bus = handle => new BackgroundSteps(handle, Clock.System, atOnce: 1), Clock = clock, Logger = NullLogger.Instance,
        });
        var wish = new TenantWish { Name = "acme", Topics = [new() { Name = "orders" }, new() { Name = "returns" }], Credentials = ["app"] };
        var result = await new TenantWishes("eu", ledger, control, onboarder, clock).ApplyAsync(new ApplyBody { Tenants = [wish] }, default).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal("app", Assert.Single(result.Credentials).Name);
        Assert.Equal(2, result.Pending.Length);
    }

    [Fact]
    public async Task A_region_that_an_existing_tenant_gets_is_tested()
    {
        var ledger = new MemoryLedger(Clock.System);
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("us")));
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("acme", ["eu"], null));
        var control = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name), Clock = Clock.System }, ledger);
        await using var onboarder = new TenantOnboarder(new OnboardingOptions
        {
            Region = new RegionId("eu"), Ledger = ledger, Control = control, Regions = () => [], Bus = handle => new BackgroundSteps(handle, Clock.System, atOnce: 1), Clock = Clock.System, Logger = NullLogger.Instance,
        });
        var wishes = new TenantWishes("eu", ledger, control, onboarder, Clock.System);
        var result = await wishes.ApplyAsync(new ApplyBody { Tenants = [new() { Name = "acme", Regions = ["eu", "us"] }] }, default);
        Assert.Equal(
            "tenant acme: clients cannot connect in region us yet: region us has no listener where clients sign in, or does not run", Assert.Single(result.Pending));
    }

    [Fact]
    public async Task A_region_that_cannot_have_mirrors_gets_none()
    {
        var ledger = new MemoryLedger(Clock.System);
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("us")));
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("acme", [], null));
        await ledger.ExecuteAsync(new FederationCommand.CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        var options = new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name) { NoMirrors = "it has other brokers" }, Clock = Clock.System };
        var control = new ControlNode(options, ledger);
        await using var onboarder = new TenantOnboarder(new OnboardingOptions
        {
            Region = new RegionId("eu"), Ledger = ledger, Control = control, Regions = () => [], Bus = handle => new BackgroundSteps(handle, Clock.System, atOnce: 1), Clock = Clock.System, Logger = NullLogger.Instance,
        });
        var wish = new TenantWish { Name = "acme", Topics = [new() { Name = "orders", Mirrors = ["us"] }] };
        var result = await new TenantWishes("eu", ledger, control, onboarder, Clock.System).ApplyAsync(new ApplyBody { Tenants = [wish] }, default);
        Assert.Equal("mirror of topic orders of acme in us: us refuses the topic: it has other brokers", Assert.Single(result.Pending));
        Assert.Empty(ledger.Image.Topics["acme.orders"].Mirrors);
    }

    /// <summary>Passwords are shown only once.</summary>
    [Fact]
    public async Task New_passwords_are_returned_although_the_ledger_fails_later()
    {
        var ledger = new MemoryLedger(Clock.System);
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId("eu")));
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("acme", [], null));
        await ledger.ExecuteAsync(new FederationCommand.CreateTenant("beta", [], null));
        var control = new ControlNode(new ControlOptions { Regions = () => [], PeerOf = region => new FakeRegion(region.Name), Clock = Clock.System }, ledger);
        await using var onboarder = new TenantOnboarder(new OnboardingOptions
        {
            Region = new RegionId("eu"), Ledger = ledger, Control = control, Regions = () => [], Bus = handle => new BackgroundSteps(handle, Clock.System, atOnce: 1), Clock = Clock.System, Logger = NullLogger.Instance,
        });
        var wishes = new TenantWishes("eu", new BrokenLedger(ledger), control, onboarder, Clock.System);
        var result = await wishes.ApplyAsync(new ApplyBody { Tenants = [new() { Name = "acme", Credentials = ["app"] }, new() { Name = "beta", Plan = "small" }] }, default);
        Assert.Equal("app", Assert.Single(result.Credentials).Name);
        Assert.Equal("tenant beta: the disk is full; apply again", Assert.Single(result.Pending));
    }

    /// <summary>Accepts no commands.</summary>
    private sealed class BrokenLedger(IControlLedger ledger) : IControlLedger
    {
        public FederationImage Image => ledger.Image;

        public event Action? Changed
        {
            add => ledger.Changed += value;
            remove => ledger.Changed -= value;
        }

        public ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default) => throw new IOException("the disk is full");
    }
}
