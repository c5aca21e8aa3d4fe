using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Federation.Control.Ledger;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Onboarding;
using Federation.Core.Quotas;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Onboarding;

/// <summary>
/// Sets up tenants, step by step in the background. The ledger has the finished steps of each tenant and decides the next one, so this process may end at
/// any time. Then it continues when it runs again. If its region stays away, the leader of the control quorum continues. Thread-safe.
/// </summary>
/// <remarks>
/// The region that receives the request does the work, because only its memory has the password that the request returns. The ledger names it as the coordinator. The
/// leader becomes the coordinator when it has not reached that region for <see cref="OnboardingOptions.TakeOverAfter"/>, and another region when an operator repeats the
/// request there.
/// <para>
/// The previous coordinator may still run. It stops after its present step, because the ledger names another region. Until then, both may act:
/// topics and credentials have names, so the ledger accepts each of them once; only the coordinator can withdraw a credential; and no region can complete a set-up
/// with steps left. If the previous coordinator's request still waits when the tenant is complete, and no other request got a credential, the request begins the tests
/// again with a new one.
/// </para>
/// </remarks>
public sealed class TenantOnboarder : IAsyncDisposable
{
    /// <summary>The credential with which a new tenant is tested, and which the request for the tenant gets.</summary>
    public const string CredentialName = "admin";

    private readonly OnboardingOptions _options;
    private readonly IProcessBus _bus;
    private readonly FirstCredentials _credentials;
    private readonly ResumeSchedule _schedule;
    private readonly ConcurrentDictionary<string, string> _problems = new();
    private readonly ConcurrentDictionary<string, ImmutableList<OnboardingStepResource>> _steps = new();

    /// <summary>For each tenant the tested regions, with null or the reason why no record was written there. The ledger does not have the reasons.</summary>
    private readonly ConcurrentDictionary<string, ImmutableDictionary<string, string?>> _tested = new();
    private readonly ConcurrentDictionary<string, SemaphoreSlim> _working = new();

    /// <summary>The number of requests that wait for each tenant.</summary>
    private readonly ConcurrentDictionary<string, int> _callers = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly BackgroundLoop _resuming;

    /// <summary>Also continues the set-ups that an earlier process of this region did not finish, and, on the leader, those of lost regions.</summary>
    public TenantOnboarder(OnboardingOptions options)
    {
        _options = options;
        _credentials = new FirstCredentials(() => Coordinator, options.Control.Tenants);
        _schedule = new ResumeSchedule(options.Region, options.ResumeInterval, options.TakeOverAfter) { Node = options.Node };
        _bus = options.Bus?.Invoke(HandleAsync) ?? new BackgroundSteps(HandleAsync, options.Clock);
        _resuming = new("continuing interrupted set-ups of tenants", options.ResumeInterval, options.Clock, options.Logger);
        _resuming.Start(ResumeAsync);
    }

    /// <summary>
    /// Creates a tenant, and returns its credential when the tenant works in all its regions. If that takes longer than the patience, returns the present
    /// problem instead. Called again for the same tenant, it continues.
    /// </summary>
    public async Task<(FederationReply Reply, OnboardingResource? Result)> RunAsync(FederationCommand.StartOnboarding start, TimeSpan patience, CancellationToken cancel)
    {
        var began = _options.Clock.Monotonic;
        _callers.AddOrUpdate(start.Tenant, 1, static (_, count) => count + 1);
        try
        {
            while (true)
            {
                var (reply, result) = await RunOnceAsync(start, patience, began, cancel).ConfigureAwait(false);
                if (result is not { IsComplete: true, Credential: null })
                {
                    return (reply, result);
                }

                // The set-up is complete, but this request got no credential. If the tenant has none, StartOnboarding repeats the set-up with a new one. If another request
                // got the credential, the ledger refuses StartOnboarding, and this request returns the error.
            }
        }
        finally
        {
            _callers.AddOrUpdate(start.Tenant, 0, static (_, count) => count - 1);
            _callers.TryRemove(KeyValuePair.Create(start.Tenant, 0));
        }
    }

    /// <summary>Like <see cref="RunAsync"/>, but the tenant has no credential afterwards.</summary>
    internal Task<(FederationReply Reply, OnboardingResource? Result)> RunWithoutCredentialAsync(FederationCommand.StartOnboarding start, TimeSpan patience, CancellationToken cancel) =>
        RunOnceAsync(start, patience, _options.Clock.Monotonic, cancel);

    /// <summary>Returns when the ledger has a new tenant, and sets it up in the background. No request waits for a credential, so the tenant has none afterwards.</summary>
    public async Task<FederationReply> BeginAsync(FederationCommand.StartOnboarding start, CancellationToken cancel)
    {
        var reply = await StartAsync(start, cancel).ConfigureAwait(false);
        if (reply.Error == FederationError.None)
        {
            await _bus.SendAsync(new ContinueOnboarding(start.Tenant), cancel).ConfigureAwait(false);
        }

        return reply;
    }

    /// <summary>
    /// Tests the credential of a result at the schema registries of the tenant's regions, and adds them to the result. If that is cancelled, the next request gets the
    /// credential.
    /// </summary>
    public async Task<OnboardingResource> WithRegistriesAsync(OnboardingResource result, CancellationToken cancel)
    {
        if (result.Credential is not { } credential || !_options.IsRegistryUser(result.Tenant, RegistryCheck.HeaderOf(credential).ToString()))
        {
            return result;
        }

        try
        {
            // Within the region, the HTTP address is enough.
            var regions = _options.Regions().Select(region => region.Region == _options.Region ? region with { Schemas = null } : region);
            return result with { Registries = await RegistryCheck.RunAsync(credential, regions, _options.SecureConnections, _options.RegistryPatience, cancel).ConfigureAwait(false) };
        }
        catch
        {
            _credentials.Return(credential);
            throw;
        }
    }

    /// <summary>
    /// Tests whether clients can connect to regions that an existing tenant may use from now on. Only the tenant has its passwords, so this does not sign in. Returns the
    /// problems.
    /// </summary>
    public async Task<IReadOnlyList<string>> TestNewRegionsAsync(IEnumerable<string> regions, CancellationToken cancel)
    {
        var problems = await Task.WhenAll(regions.Select(async region =>
        {
            try
            {
                await RegionCheck.ConnectAsync(AddressOf(region), _options.CheckPatience, cancel).ConfigureAwait(false);
                return null;
            }
            catch (IOException e)
            {
                return $"clients cannot connect in region {region} yet: {e.Message}";
            }
        })).ConfigureAwait(false);
        return [.. problems.OfType<string>()];
    }

    /// <summary>How far a tenant's set-up is; null if the ledger has none.</summary>
    public OnboardingStateResource? Find(string tenant)
    {
        var image = _options.Ledger.Image;
        if (image.Onboardings.GetValueOrDefault(tenant) is not { } onboarding)
        {
            return null;
        }

        var left = onboarding.Next(image) as OnboardingStep.Build;
        return new OnboardingStateResource
        {
            Tenant = tenant,
            IsComplete = onboarding.IsComplete,
            Coordinator = onboarding.Coordinator,
            Verified = [.. onboarding.Verified],
            Missing = left is null ? [] : [.. left.Topics.Select(static topic => TopicStep(topic.Name)), .. left.Regions.Select(static region => RecordStep(region))],
            Problem = onboarding.IsComplete ? null : _problems.GetValueOrDefault(tenant),
        };
    }

    /// <summary>A finding for each set-up of this process whose last attempt has failed.</summary>
    public IReadOnlyList<Finding> Findings() =>
    [
        .. _problems.Where(problem => IsOwnWork(problem.Key))
            .Select(static problem => FindingKind.OnboardingStuck.About(FindingSubject.Tenant(problem.Key), $"tenant {problem.Key} is not set up yet: {problem.Value}")),
    ];

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _resuming.DisposeAsync().ConfigureAwait(false);
        await _bus.DisposeAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task<(FederationReply Reply, OnboardingResource? Result)> RunOnceAsync(
        FederationCommand.StartOnboarding start, TimeSpan patience, Instant began, CancellationToken cancel)
    {
        var reply = await StartAsync(start, cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            // The set-up was completed after its request was interrupted. No caller has received the credential yet, so this one does.
            return reply.Error == FederationError.Conflict && IsWorking(start.Tenant) && _credentials.Has(start.Tenant)
                ? (new FederationReply(FederationError.None), Describe(start.Tenant, began))
                : (reply, null);
        }

        NoteStep(start.Tenant, "ledger", began);
        await _bus.SendAsync(new ContinueOnboarding(start.Tenant), cancel).ConfigureAwait(false);
        using var late = new CancellationTokenSource(patience, _options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel, _stop.Token);
        try
        {
            await _options.Ledger.UntilAsync(image => image.Onboardings.GetValueOrDefault(start.Tenant)?.Next(image) is null, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The result below has the verified regions and the last problem.
        }

        return Describe(start.Tenant, began) is { } result ? (reply, result)
            : (new FederationReply(FederationError.NotFound, $"tenant {start.Tenant} was deleted while it was created"), null);
    }

    private async Task<FederationReply> StartAsync(FederationCommand.StartOnboarding start, CancellationToken cancel)
    {
        if (await _options.Control.Membership.WhyNameTakenAsync(start.Tenant, start.Clusters, cancel).ConfigureAwait(false) is { } why)
        {
            return new(FederationError.Conflict, why);
        }

        await _options.Control.Membership.PrepareChoiceAsync(start.Tenant, start.Clusters, cancel).ConfigureAwait(false);
        return await _options.Ledger.ExecuteAsync(start with { Coordinator = Coordinator }, cancel).ConfigureAwait(false);
    }

    private static string TopicStep(string topic) => $"topic {topic}";

    private static string RecordStep(string region) => $"record in {region}";

    private bool IsOwnWork(string tenant) =>
        _options.Ledger.Image is var image && image.Onboardings.GetValueOrDefault(tenant) is { } onboarding && onboarding.Coordinator == Coordinator && onboarding.Next(image) is not null;

    private bool IsWorking(string tenant) =>
        _options.Ledger.Image is var image && image.Tenants.Find(tenant) is { State: TenantState.Active } && image.Onboardings.GetValueOrDefault(tenant) is { IsComplete: true };

    /// <summary>A tenant's progress; null if the tenant was deleted. The credential is returned only once, with the first result that says that the tenant works.</summary>
    private OnboardingResource? Describe(string tenant, Instant began)
    {
        if (_options.Ledger.Image.Onboardings.GetValueOrDefault(tenant) is not { } onboarding)
        {
            return null;
        }

        var steps = _steps.GetValueOrDefault(tenant) ?? [];
        var tested = _tested.GetValueOrDefault(tenant) ?? ImmutableDictionary<string, string?>.Empty;
        IssuedCredential? credential = null;
        if (onboarding.IsComplete)
        {
            credential = _credentials.Take(tenant);
            _steps.TryRemove(tenant, out _);
            _tested.TryRemove(tenant, out _);
        }

        return new OnboardingResource
        {
            Tenant = tenant,
            IsComplete = onboarding.IsComplete,
            Verified = [.. onboarding.Verified],
            Problem = onboarding.IsComplete ? null : _problems.GetValueOrDefault(tenant) ?? "some steps are not finished yet",
            Milliseconds = (long)(_options.Clock.Monotonic - began).TotalMilliseconds,
            Steps = [.. steps],
            WithoutRecord = onboarding.Verified
                .Select(region => (Region: region, Why: tested.GetValueOrDefault(region, "another process tested this region, and its result is not known")))
                .Where(static region => region.Why is not null).ToDictionary(static region => region.Region, static region => region.Why!),
            Credential = credential,
        };
    }

    private async Task HandleAsync(ContinueOnboarding message, CancellationToken cancel)
    {
        // One step at a time for each tenant, even if a message was sent twice.
        var one = _working.GetOrAdd(message.Tenant, static _ => new SemaphoreSlim(1, 1));
        await one.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            using var both = CancellationTokenSource.CreateLinkedTokenSource(cancel, _stop.Token);
            if (!await StepAsync(message.Tenant, both.Token).ConfigureAwait(false))
            {
                return;
            }
        }
        catch (Exception e) when (!cancel.IsCancellationRequested && !_stop.IsCancellationRequested)
        {
            _problems[message.Tenant] = e.Message;
            _options.Logger.LogWarning("tenant {Tenant} is not set up yet: {Problem}", message.Tenant, e.Message);
            throw;
        }
        finally
        {
            one.Release();
        }

        await _bus.SendAsync(message, cancel).ConfigureAwait(false);
    }

    /// <summary>Does the next step. Returns false if this region has none to do.</summary>
    private async Task<bool> StepAsync(string tenant, CancellationToken cancel)
    {
        var image = _options.Ledger.Image;
        if (image.Onboardings.GetValueOrDefault(tenant) is not { } onboarding || onboarding.Coordinator != Coordinator || onboarding.Next(image) is not { } step)
        {
            return false;
        }

        using var span = Spans.Start(step is OnboardingStep.Build ? "set up tenant" : "complete tenant")?.SetTag("federation.tenant", tenant);
        switch (step)
        {
            case OnboardingStep.Build build:
                var verified = VerifyAsync(tenant, build.Regions, cancel);
                if (!HasRoomForTest(image, tenant, build.Topics))
                {
                    // The topics use up the quota for topics or partitions, and the test needs a topic too. If the test fails, the tenant still gets its topics.
                    await verified.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }

                var topics = build.Topics.Select(topic => TimeAsync(tenant, "create topic", TopicStep(topic.Name), () => CreateAsync(tenant, topic, cancel)));
                await Task.WhenAll(topics.Append(verified)).ConfigureAwait(false);
                break;
            default:
                // If a request waits for the tenant, it gets the credential. An earlier process may have lost the password, so make sure that there is one. If no request
                // waits, no operator would receive the password, so revoke the credential.
                await (HasCaller(tenant) ? _credentials.EnsureAsync(tenant, hasCaller: true, cancel) : _credentials.WithdrawAsync(tenant, cancel)).ConfigureAwait(false);
                var completed = await _options.Ledger.ExecuteAsync(new FederationCommand.CompleteOnboarding(tenant), cancel).ConfigureAwait(false);
                if (completed.Error != FederationError.None)
                {
                    // There are new steps. If they are still this region's, ResumeAsync continues.
                    return false;
                }

                _problems.TryRemove(tenant, out _);
                if (!HasCaller(tenant) && !_credentials.Has(tenant))
                {
                    // No request will ask for the result.
                    _steps.TryRemove(tenant, out _);
                    _tested.TryRemove(tenant, out _);
                }

                _options.Logger.LogInformation("tenant {Tenant} works in {Regions}", tenant, string.Join(", ", onboarding.Verified));
                break;
        }

        return true;
    }

    /// <summary>Whether the tenant's quotas allow one more topic with one partition, in addition to its topics and these new ones.</summary>
    private static bool HasRoomForTest(FederationImage image, string tenant, IEnumerable<OnboardingTopic> topics)
    {
        var partitions = image.Topics.Values.Where(topic => topic.Tenant.Name == tenant).Select(static topic => (long)topic.Partitions)
            .Concat(topics.Select(static topic => (long)topic.Partitions)).ToList();
        return partitions.Count < (PartitionQuota.TopicLimitOf(image, tenant) ?? long.MaxValue) && partitions.Sum() < (PartitionQuota.LimitOf(image, tenant) ?? long.MaxValue);
    }

    private async Task TimeAsync(string tenant, string kind, string step, Func<Task> work)
    {
        var began = _options.Clock.Monotonic;
        using var span = Spans.Start(kind)?.SetTag("federation.step", step);
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (Exception e) when (span is not null)
        {
            span.SetStatus(ActivityStatusCode.Error, e.Message);
            throw;
        }
        finally
        {
            NoteStep(tenant, step, began);
        }
    }

    /// <summary>Adds up the time of a step. A step that failed is repeated until it succeeds, which can take days.</summary>
    private void NoteStep(string tenant, string step, Instant began)
    {
        var took = new OnboardingStepResource(step, (long)(_options.Clock.Monotonic - began).TotalMilliseconds);
        _steps.AddOrUpdate(tenant, [took], (_, steps) => steps.Find(other => other.Step == step) is { } known
            ? steps.Replace(known, took with { Milliseconds = known.Milliseconds + took.Milliseconds })
            : steps.Add(took));
    }

    private async Task CreateAsync(string tenant, OnboardingTopic topic, CancellationToken cancel)
    {
        var command = new FederationCommand.CreateTopic(tenant, topic.Name, topic.Partitions, topic.Home, topic.Mirrors, new Dictionary<string, string>());

        // Without a choice of the operator, a topic gets a mirror in each region of the tenant. If a region can never have it, the set-up must end nevertheless.
        var possible = await _options.Control.WithPossibleMirrorsAsync(command, cancel).ConfigureAwait(false);
        if (possible.Mirrors.Count < command.Mirrors.Count)
        {
            _options.Logger.LogWarning(
                "topic {Topic} of tenant {Tenant} gets no mirror in {Regions}, because the cluster there cannot have a mirror of such a topic",
                topic.Name, tenant, string.Join(", ", command.Mirrors.Except(possible.Mirrors)));
        }

        var outcome = await _options.Control.CreateTopicAsync(possible, adopt: true, cancel).ConfigureAwait(false);

        // A conflict is harmless only if an earlier attempt has created the topic.
        if (outcome.Error != FederationError.None && !_options.Ledger.Image.Topics.ContainsKey(QualifiedName.Of(tenant, topic.Name)))
        {
            throw new IOException($"topic {topic.Name}: {outcome.Message}");
        }
    }

    private async Task VerifyAsync(string tenant, IReadOnlyCollection<string> regions, CancellationToken cancel)
    {
        if (regions.Count == 0)
        {
            return;
        }

        var began = _options.Clock.Monotonic;
        var credential = await _credentials.EnsureAsync(tenant, HasCaller(tenant), cancel).ConfigureAwait(false);
        NoteStep(tenant, "credential", began);
        await Task.WhenAll(regions.Select(region => TimeAsync(tenant, "test region", RecordStep(region), () => VerifyAsync(tenant, region, credential, cancel)))).ConfigureAwait(false);
    }

    private async Task VerifyAsync(string tenant, string region, IssuedCredential credential, CancellationToken cancel)
    {
        var address = AddressOf(region);
        var acls = _options.Ledger.Image.Tenants.Find(tenant)?.Acls ?? AclSet.Empty;
        string? refusal;
        try
        {
            refusal = await _options.Check(credential, region, address, RegionCheck.IsAllowed(acls, credential), _options.CheckPatience, cancel).ConfigureAwait(false);
        }
        catch (IOException e) when (_options.Ledger.Image.HasSeveralClusters(new(region)))
        {
            throw new IOException($"{e.Message}; the tenant is on cluster {_options.Ledger.Image.PlacementOf(new(region), tenant)}", e);
        }

        if (!_credentials.Has(tenant))
        {
            // Another region has withdrawn the credential during the test. The next one needs a test of its own.
            return;
        }

        _tested.AddOrUpdate(
            tenant, _ => ImmutableDictionary<string, string?>.Empty.Add(region, refusal), (_, regions) => regions.SetItem(region, refusal));
        await _options.Ledger.ExecuteAsync(new FederationCommand.NoteVerified(tenant, region), cancel).ConfigureAwait(false);
    }

    private SignInAddress AddressOf(string region) => _options.Regions().FirstOrDefault(r => r.Region.Name == region)?.SignIn
        ?? throw new IOException($"region {region} has no listener where clients sign in, or does not run");

    private string Coordinator => _schedule.CoordinatorIn(_options.Ledger.Image);

    private bool HasCaller(string tenant) => _callers.ContainsKey(tenant);

    private async Task<TimeSpan> ResumeAsync(CancellationToken cancel)
    {
        // A later tenant with the same name must not inherit a problem.
        foreach (var tenant in _problems.Keys.Where(tenant => !IsOwnWork(tenant)))
        {
            _problems.TryRemove(tenant, out _);
        }

        var now = _options.Clock.Monotonic;
        foreach (var onboarding in _schedule.Find(_options.Ledger.Image, _options.IsLeader() ? _options.Answers : null, now))
        {
            var isWorking = _working.TryGetValue(onboarding.Tenant, out var one) && one.CurrentCount == 0;
            if (isWorking || !(_schedule.IsDue(onboarding, now) || HasCaller(onboarding.Tenant)) || !await TakeOverAsync(onboarding, cancel).ConfigureAwait(false))
            {
                continue;
            }

            await _bus.SendAsync(new ContinueOnboarding(onboarding.Tenant), cancel).ConfigureAwait(false);
        }

        return _options.ResumeInterval;
    }

    /// <summary>Makes this region the one that carries out a set-up. Returns false if the ledger refuses.</summary>
    private async Task<bool> TakeOverAsync(TenantOnboarding onboarding, CancellationToken cancel)
    {
        if (onboarding.Coordinator == Coordinator)
        {
            return true;
        }

        // For a tenant that exists, the ledger only changes the region. All else in the command is for new tenants.
        var reply = await _options.Ledger.ExecuteAsync(new FederationCommand.StartOnboarding(onboarding.Tenant, [], null, [], [], Coordinator), cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            return false;
        }

        _options.Logger.LogInformation("{Region} continues to set up tenant {Tenant}, because {Coordinator} does not answer", _options.Region, onboarding.Tenant, onboarding.Coordinator);
        return true;
    }
}
