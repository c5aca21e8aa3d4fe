using System.Collections.Concurrent;
using System.Text;
using Federation.Control;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Acls;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Tests.Unit.Control;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Onboarding;

/// <summary>Sets up tenants with a real ledger. The test replaces the check of each region. KILLS sets the number of interrupted set-ups.</summary>
public sealed class TenantOnboarderTests : IDisposable
{
    private static readonly string[] Regions = ["eu", "us"];
    private readonly string _folder = Directory.CreateTempSubdirectory("onboarding-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_tenant_is_complete_when_a_record_came_back_in_every_region()
    {
        using var ledger = await OpenAsync("plain");
        var checks = new ConcurrentQueue<(string User, string Region)>();
        await using var onboarder = Start(ledger, (credential, region) => checks.Enqueue((credential.Username, region)));
        var (reply, result) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        Assert.Equal((FederationError.None, true), (reply.Error, result!.IsComplete));
        Assert.Equal(Regions, result.Verified);
        Assert.Equal([("acme.admin", "eu"), ("acme.admin", "us")], checks.Order());
        Assert.NotNull(result.Credential);
        Assert.Equal(["credential", "ledger", "record in eu", "record in us"], result.Steps!.Select(static step => step.Step).Order(StringComparer.Ordinal));
        Assert.Equal(1_000_000, Assert.Single(ledger.Image.Quotas.Values).Rate);

        // A second request is refused, because the name is taken. It changes nothing.
        var before = ledger.Image.Version;
        Assert.Equal(FederationError.Conflict, (await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default)).Reply.Error);
        Assert.Equal(before, ledger.Image.Version);
    }

    [Theory]
    [InlineData("partitions", 6)]
    [InlineData("topics", 1)]
    public async Task Topics_that_use_up_the_quota_are_created_after_the_test_and_a_missing_record_is_explained(string dimension, int most)
    {
        using var ledger = await OpenAsync("quota");
        var seen = new ConcurrentQueue<int>();
        await using var onboarder = Start(ledger, static (_, _) => { }, change: options => options with
        {
            // The fake region does not report the topic as created, so do not wait for that.
            Control = new ControlNode(
                new ControlOptions { Regions = options.Regions, PeerOf = static region => new FakeRegion(region.Name), Clock = Clock.System, Patience = TimeSpan.FromMilliseconds(1) }, ledger),
            Check = async (_, region, _, _, _, _) =>
            {
                await Task.Yield();
                seen.Enqueue(ledger.Image.Topics.Count);
                return region == "us" ? "a policy does not allow it" : null;
            },
        });
        var (_, result) = await onboarder.RunAsync(Acme with { Quotas = [new(dimension, most)], Topics = [new("orders", 6, "eu", [])] }, TimeSpan.FromSeconds(30), default);
        Assert.True(result!.IsComplete, result.Problem);
        Assert.Equal([0, 0], seen.ToArray());
        Assert.Single(ledger.Image.Topics);
        Assert.Equal(KeyValuePair.Create("us", "a policy does not allow it"), Assert.Single(result.WithoutRecord!));
    }

    /// <summary>By default, topics are mirrored to all regions of the tenant, also to one on Apache Kafka.</summary>
    [Fact]
    public async Task A_tenant_with_topics_is_complete_although_a_region_cannot_have_their_mirrors()
    {
        using var ledger = await OpenAsync("mirrors");
        await using var onboarder = Start(ledger, static (_, _) => { }, change: options => options with
        {
            // The fake region does not report the topic as created, so do not wait for that.
            Control = new ControlNode(
                new ControlOptions
                {
                    Regions = options.Regions, PeerOf = static region => new FakeRegion(region.Name) { NoMirrors = "it has other brokers" }, Clock = Clock.System,
                    Patience = TimeSpan.FromMilliseconds(1),
                },
                ledger),
        });
        var (_, result) = await onboarder.RunAsync(Acme with { Topics = [new("orders", 1, "eu", ["us"])] }, TimeSpan.FromSeconds(30), default);
        Assert.True(result!.IsComplete, result.Problem);
        Assert.Empty(Assert.Single(ledger.Image.Topics.Values).Mirrors);
    }

    [Fact]
    public async Task A_region_that_does_not_answer_is_named_and_tried_again()
    {
        using var ledger = await OpenAsync("away");
        var isAway = true;
        await using var onboarder = Start(ledger, (_, region) =>
        {
            if (region == "us" && Volatile.Read(ref isAway))
            {
                throw new IOException("us is away");
            }
        });
        using var late = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        OnboardingResource? result;
        do
        {
            // The request may end before the region was asked.
            (_, result) = await onboarder.RunAsync(Acme, TimeSpan.FromMilliseconds(100), late.Token);
            Assert.False(result!.IsComplete);
            Assert.Null(result.Credential);
        }
        while (result.Problem != "us is away");
        var state = onboarder.Find("acme")!;
        Assert.Equal((false, "eu", "us is away"), (state.IsComplete, state.Coordinator, state.Problem));
        Assert.Equal(["eu"], state.Verified);
        Assert.Equal(["record in us"], state.Missing);
        var finding = Assert.Single(onboarder.Findings());
        Assert.Equal(("onboarding-stuck", "acme", "tenant acme is not set up yet: us is away"), (finding.Code, finding.Subject.Name, finding.Evidence));
        Volatile.Write(ref isAway, false);
        (_, result) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        Assert.True(result!.IsComplete, result.Problem);
        Assert.NotNull(result.Credential);
        Assert.True(onboarder.Find("acme")!.IsComplete);
        Assert.Null(onboarder.Find("beta"));
        Assert.Empty(onboarder.Findings());
    }

    [Theory]
    [InlineData(true, "topic orders: topic orders was deleted and is still being removed")]
    [InlineData(false, "an unexpected error")]
    public async Task Every_failure_has_a_finding_until_the_tenant_is_deleted(bool hasConflict, string reason)
    {
        using var ledger = await OpenAsync("stuck");
        await ledger.ExecuteAsync(Acme with { Coordinator = "eu", Topics = hasConflict ? [new("orders", 1, "eu", [])] : [] });
        await ledger.ExecuteAsync(new FederationCommand.CreateTopic("acme", "orders", 1, "eu", [], new Dictionary<string, string>()));
        await ledger.ExecuteAsync(new FederationCommand.DeleteTopic("acme", "orders"));
        await using var onboarder = Start(ledger, (_, _) =>
        {
            if (!hasConflict)
            {
                throw new InvalidOperationException(reason);
            }
        });
        await Wait.UntilAsync(() => onboarder.Findings().Count > 0);
        Assert.Contains(reason, Assert.Single(onboarder.Findings()).Evidence, StringComparison.Ordinal);
        await ledger.ExecuteAsync(new FederationCommand.DeleteTenant("acme", WithTopics: true));
        Assert.Empty(onboarder.Findings());
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("app", "admin app")]
    [InlineData(null, "admin")]
    public async Task A_new_tenant_from_a_file_gets_no_credential_if_the_file_says_that_it_has_none(string? listed, string expected)
    {
        using var ledger = await OpenAsync("file");
        ControlNode? control = null;
        await using var onboarder = Start(ledger, static (_, _) => { }, change: options => options with { Control = control = options.Control });
        var wish = new TenantWish { Name = "acme", Credentials = listed?.Split(' ', StringSplitOptions.RemoveEmptyEntries) };
        var result = await new TenantWishes("eu", ledger, control!, onboarder, Clock.System).ApplyAsync(new ApplyBody { Tenants = [wish] }, default);
        Assert.Empty(result.Pending);
        Assert.Equal(expected, string.Join(' ', result.Credentials.Select(static credential => credential.Name)));
        Assert.Equal(expected, string.Join(' ', ledger.Image.Tenants.Find("acme")!.Credentials.Keys));
    }

    [Fact]
    public async Task The_leader_finishes_for_a_lost_region_and_the_repeated_command_gets_the_credential()
    {
        using var ledger = await OpenAsync("lost");
        await ledger.ExecuteAsync(Acme with { Coordinator = "us" });
        var checks = new ConcurrentQueue<string>();
        await using var onboarder = Start(
            ledger, (credential, _) => checks.Enqueue(credential.Password),
            change: static options => options with { IsLeader = () => true, Answers = _ => false, TakeOverAfter = TimeSpan.Zero });
        await ledger.UntilAsync(static image => image.Onboardings["acme"].IsComplete, default).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal("eu", ledger.Image.Onboardings["acme"].Coordinator);

        // Nobody has received the password of the credential that the tests used.
        Assert.Empty(ledger.Image.Tenants.Find("acme")!.Credentials);
        var (_, result) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        Assert.Equal(checks.Last(), result!.Credential!.Password);
        Assert.Equal("admin", Assert.Single(ledger.Image.Tenants.Find("acme")!.Credentials).Key);
        Assert.Equal(FederationError.Conflict, (await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default)).Reply.Error);
    }

    /// <summary>The leader does not reach region us, which is in the middle of a step, and takes over. Then the leader reaches it again.</summary>
    [Fact]
    public async Task A_region_and_the_leader_that_set_up_the_same_tenant_leave_one_credential_that_works()
    {
        using var ledger = await OpenAsync("both");
        var passwords = new ConcurrentQueue<string>();
        var isTesting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var isBack = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var cutOff = Start(ledger, static (_, _) => { }, change: options => options with
        {
            Region = new RegionId("us"),
            Check = async (credential, _, _, _, _, _) =>
            {
                passwords.Enqueue(credential.Password);
                isTesting.TrySetResult();
                await isBack.Task;
                return null;
            },
        });
        var request = cutOff.RunAsync(Acme, TimeSpan.FromSeconds(60), default);
        await isTesting.Task.WaitAsync(TimeSpan.FromSeconds(60));
        await using var leader = Start(
            ledger, static (_, _) => { },
            change: options => options with { IsLeader = () => true, Answers = _ => isBack.Task.IsCompleted, TakeOverAfter = TimeSpan.Zero });
        await ledger.UntilAsync(static image => image.Onboardings["acme"].Coordinator == "eu", default).WaitAsync(TimeSpan.FromSeconds(60));
        isBack.SetResult();

        // The leader has withdrawn the first credential. The request is still waiting, so it gets another one, which was tested too.
        var (reply, result) = await request;
        Assert.True(result?.IsComplete, $"{reply.Message} {result?.Problem}");
        Assert.Equal(Regions, result!.Verified);
        Assert.Equal(passwords.Last(), result.Credential!.Password);
        Assert.NotEqual(passwords.First(), result.Credential.Password);
        Assert.Equal("admin", Assert.Single(ledger.Image.Tenants.Find("acme")!.Credentials).Key);
        Assert.Equal("us", ledger.Image.Onboardings["acme"].Coordinator);
    }

    [Fact]
    public async Task A_tenant_gets_its_ACLs()
    {
        using var ledger = await OpenAsync("acls");
        var acl = new Acl(AclResource.Topic, "orders", AclPattern.Literal, "User:billing", Acl.Wildcard, AclOperation.Read, AclPermission.Allow);
        await using var onboarder = Start(ledger, static (_, _) => { });
        var (_, result) = await onboarder.RunAsync(Acme with { Acls = [acl] }, TimeSpan.FromSeconds(30), default);
        Assert.True(result!.IsComplete, result.Problem);
        Assert.Equal(acl, Assert.Single(ledger.Image.Tenants.Find("acme")!.Acls.All));
    }

    [Fact]
    public async Task Schema_registries_that_know_the_tenant_are_tested_and_returned()
    {
        using var ledger = await OpenAsync("registries");
        await using var service = await FakeService.StartAsync("[]");
        service.Handler = static http =>
        {
            http.Response.StatusCode = http.Request.Path.StartsWithSegments("/registry") ? 200 : 401;
            return Task.CompletedTask;
        };
        await using var onboarder = Start(ledger, static (_, _) => { }, change: options => options with
        {
            // Only eu has an HTTP front end.
            Regions = () => [.. options.Regions().Select(region => region with { Registry = service.Url, Http = region.Region.Name == "eu" ? service.Url : null })],
            IsRegistryUser = static (tenant, _) => tenant == "acme",
            RegistryPatience = TimeSpan.FromSeconds(2),
        });
        var (_, made) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        Assert.Empty(service.Requests);
        var result = await onboarder.WithRegistriesAsync(made!, default);
        Assert.Equal([("eu", $"{service.Url}registry/tenants/acme"), ("us", $"{service.Url}tenants/acme")], result.Registries!.Select(static registry => (registry.Region, registry.Url)));
        Assert.Equal([true, false], result.Registries!.Select(static registry => registry.Problem is null));
        var user = Convert.ToBase64String(Encoding.UTF8.GetBytes($"acme.admin:{result.Credential!.Password}"));
        Assert.All(service.Requests, request => Assert.Equal($"Basic {user}", request.Headers["Authorization"]));
    }

    [Fact]
    public async Task A_credential_that_a_cancelled_request_did_not_deliver_goes_to_the_next_one()
    {
        using var ledger = await OpenAsync("cancelled");
        await using var service = await FakeService.StartAsync("[]");
        using var request = new CancellationTokenSource();
        await using var onboarder = Start(ledger, static (_, _) => { }, change: options => options with
        {
            Regions = () => [.. options.Regions().Select(region => region with { Registry = service.Url })],
            IsRegistryUser = (_, _) =>
            {
                request.Cancel();
                return true;
            },
        });
        var (_, first) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => onboarder.WithRegistriesAsync(first!, request.Token));
        var (_, next) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        Assert.Equal(first!.Credential, next!.Credential);
    }

    [Fact]
    public async Task A_tenant_that_is_deleted_meanwhile_is_reported()
    {
        using var ledger = await OpenAsync("deleted");
        await using var onboarder = Start(ledger, (_, _) =>
        {
            ledger.ExecuteAsync(new FederationCommand.DeleteTenant(Acme.Tenant, WithTopics: true)).AsTask().GetAwaiter().GetResult();
            throw new IOException("the tenant is gone");
        });
        var (reply, result) = await onboarder.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
        Assert.Equal((FederationError.NotFound, null), (reply.Error, result));
    }

    [Fact]
    public async Task A_bus_stops_without_an_error_while_its_handler_fails()
    {
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var bus = new BackgroundSteps(async (_, stop) =>
        {
            began.TrySetResult();
            await Task.Delay(Timeout.Infinite, stop).ContinueWith(_ => { }, TaskScheduler.Default);
            throw new IOException("the region is gone");
        }, Clock.System);
        await bus.SendAsync(new ContinueOnboarding("acme"), default);
        await began.Task.WaitAsync(TimeSpan.FromSeconds(60));
        await bus.DisposeAsync();
    }

    [Fact]
    public async Task An_unexpected_error_does_not_end_the_search_for_interrupted_set_ups()
    {
        using var ledger = await OpenAsync("unexpected");
        await ledger.ExecuteAsync(Acme with { Coordinator = "eu" });
        await using var onboarder = Start(ledger, (_, _) => { }, static bus => new FailsOnce(bus));
        await ledger.UntilAsync(static image => image.Onboardings["acme"].IsComplete, default).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(Regions, ledger.Image.Onboardings["acme"].Verified);
    }

    [Fact]
    public async Task A_killed_set_up_is_continued_with_one_credential_and_nothing_twice()
    {
        var runs = int.TryParse(Environment.GetEnvironmentVariable("KILLS"), out var wanted) ? wanted : 15;
        var prng = new Prng(11);
        for (var run = 0; run < runs; run++)
        {
            string? works = null;
            using (var ledger = await OpenAsync($"killed-{run}"))
            {
                // The process may die at any write to the ledger and at any check.
                var left = prng.Next(12);
                await using (var first = Start(new Dying(ledger, () => Interlocked.Decrement(ref left) < 0), (_, _) =>
                {
                    if (Interlocked.Decrement(ref left) < 0)
                    {
                        throw new OperationCanceledException("killed");
                    }
                }))
                {
                    try
                    {
                        await first.RunAsync(Acme, TimeSpan.FromMilliseconds(200), default);
                    }
                    catch (OperationCanceledException)
                    {
                        // The process died during the request.
                    }
                }
            }

            using (var ledger = await OpenAsync($"killed-{run}"))
            {
                await using var second = Start(ledger, (credential, _) => works = credential.Password);
                var (reply, result) = await second.RunAsync(Acme, TimeSpan.FromSeconds(30), default);
                Assert.True(result?.IsComplete == true || reply.Error == FederationError.Conflict, $"run {run}: {reply.Message} {result?.Problem}");
                var onboarding = Assert.Single(ledger.Image.Onboardings.Values);
                Assert.True(onboarding.IsComplete, $"run {run}");
                Assert.Equal(Regions, onboarding.Verified);
                Assert.Equal("admin", Assert.Single(ledger.Image.Tenants.Find("acme")!.Credentials).Key);
                Assert.Single(ledger.Image.Quotas);

                // The request that completes the set-up returns a password. If the set-up has checked a password, it returns that one.
                Assert.True(result is null || result.Credential is not null, $"run {run}: no credential");
                Assert.True(works is null || works == result?.Credential?.Password, $"run {run}: the returned credential is not the one that was checked");
            }
        }
    }

    private static FederationCommand.StartOnboarding Acme => new("acme", [], "small", [new("produce", 1_000_000)], [], "");

    private async Task<ControlStore> OpenAsync(string name)
    {
        var ledger = ControlStore.Open(Path.Combine(_folder, name), Clock.System);
        foreach (var region in Regions)
        {
            await ledger.ExecuteAsync(new FederationCommand.JoinRegion(new RegionId(region)));
        }

        return ledger;
    }

    private static TenantOnboarder Start(
        IControlLedger ledger, Action<IssuedCredential, string> check, Func<IProcessBus, IProcessBus>? wrap = null,
        Func<OnboardingOptions, OnboardingOptions>? change = null)
    {
        IReadOnlyList<RegionAddresses> regions = [.. Regions.Select(name => new RegionAddresses(new RegionId(name)) { SignIn = new($"{name}:9093", "SASL_PLAINTEXT") })];
        var options = new OnboardingOptions
        {
            Region = new RegionId("eu"),
            Ledger = ledger,
            Control = new ControlNode(new ControlOptions { Regions = () => regions, PeerOf = _ => null, Clock = Clock.System }, ledger),
            Regions = () => regions,
            Bus = wrap is null ? null : handle => wrap(new BackgroundSteps(handle, Clock.System)),
            Check = async (credential, region, _, _, _, _) =>
            {
                await Task.Yield();
                check(credential, region);
                return null;
            },
            ResumeInterval = TimeSpan.FromMilliseconds(100),
            Clock = Clock.System,
            Logger = NullLogger.Instance,
        };
        return new TenantOnboarder(change is null ? options : change(options));
    }

    /// <summary>A bus that throws an unexpected exception for the first message.</summary>
    private sealed class FailsOnce(IProcessBus bus) : IProcessBus
    {
        private bool _hasFailed;

        public Task SendAsync(ContinueOnboarding message, CancellationToken cancel)
        {
            if (_hasFailed)
            {
                return bus.SendAsync(message, cancel);
            }

            _hasFailed = true;
            throw new InvalidOperationException("the bus did not start");
        }

        public ValueTask DisposeAsync() => bus.DisposeAsync();
    }

    /// <summary>A ledger whose process may end before or after any write.</summary>
    private sealed class Dying(IControlLedger ledger, Func<bool> isDead) : IControlLedger
    {
        public FederationImage Image => ledger.Image;

        public event Action? Changed
        {
            add => ledger.Changed += value;
            remove => ledger.Changed -= value;
        }

        public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
        {
            Check();
            var reply = await ledger.ExecuteAsync(command, cancel);
            Check();
            return reply;
        }

        private void Check()
        {
            if (isDead())
            {
                throw new OperationCanceledException("killed");
            }
        }
    }
}
