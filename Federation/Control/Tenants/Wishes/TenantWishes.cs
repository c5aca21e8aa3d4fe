using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Core.Homes;
using Hosting;
using Kernel.Machines;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Changes tenants to match files. If it is interrupted, apply the same files again to continue. Thread-safe.</summary>
public sealed class TenantWishes(string region, IControlLedger ledger, ControlNode control, TenantOnboarder onboarder, Clock clock)
{
    /// <summary>The highest number of tenants in one request.</summary>
    private const int MaxTenants = 1_000;

    /// <summary>Less than the region's HTTP front end waits, and than the minute that `fed` waits.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(45);

    /// <summary>Returns the differences, and applies them unless one of them is not possible or the request is a dry run.</summary>
    public async Task<ApplyResult> ApplyAsync(ApplyBody body, CancellationToken cancel)
    {
        var wishes = body.Tenants ?? [];
        if (wishes.Length > MaxTenants)
        {
            return Answer([], [new(MaxTenants, "", $"one request takes at most {MaxTenants} tenants")], [], []);
        }

        var planner = new TenantPlanner(ledger.Image, region, clock.Now);
        for (var i = 0; i < wishes.Length; i++)
        {
            planner.Plan(i, wishes[i]);
        }

        var pending = new List<string>();
        var credentials = new List<IssuedCredential>();
        if (!body.DryRun && planner.Problems.Count == 0)
        {
            var end = clock.Monotonic + Patience;
            foreach (var tenant in planner.Tenants)
            {
                try
                {
                    await ApplyAsync(tenant, pending, credentials, end, cancel).ConfigureAwait(false);
                }
                catch (Exception e) when (credentials.Count > 0 && e is IOException or SocketException)
                {
                    // Do not fail the request: only its answer has the passwords of the new credentials.
                    pending.Add($"tenant {tenant.Name}: {e.Message}; apply again");
                }
            }
        }

        return Answer(planner.Changes, planner.Problems, pending, credentials);
    }

    private static ApplyResult Answer(List<ApplyChange> changes, List<ApplyProblem> problems, List<string> pending, List<IssuedCredential> credentials) =>
        new() { Changes = [.. changes], Problems = [.. problems], Pending = [.. pending], Credentials = [.. credentials] };

    private async Task ApplyAsync(PlannedTenant tenant, List<string> pending, List<IssuedCredential> credentials, Instant end, CancellationToken cancel)
    {
        var left = end - clock.Monotonic;
        if (left <= TimeSpan.Zero)
        {
            pending.Add($"tenant {tenant.Name} was not changed yet: apply again");
            return;
        }

        if (tenant.Start is { } start)
        {
            var (reply, result) = await onboarder.RunAsync(start, left, cancel).ConfigureAwait(false);
            Note(reply, tenant, "tenant", pending);
            if (result is { IsComplete: false })
            {
                pending.Add($"tenant {tenant.Name} does not work everywhere yet: {result.Problem}");
            }

            if (result?.Credential is { } first)
            {
                credentials.Add(first);
            }
        }

        foreach (var command in tenant.Commands.Where(static command => command is not FederationCommand.AddMirror))
        {
            Note(await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false), tenant, "change", pending);
        }

        // No client knows a new tenant yet.
        if (tenant.Start is null && tenant.Commands.Any(static command => command is FederationCommand.ChangeAcls or FederationCommand.ChangeTenant or FederationCommand.SetPolicy)
            && await control.Access.UnconfirmedAsync(cancel).ConfigureAwait(false) is { } unconfirmed)
        {
            pending.Add($"tenant {tenant.Name}: {UnconfirmedAccess.Describe(unconfirmed)}");
        }

        var unreachable = await onboarder.TestNewRegionsAsync(tenant.NewRegions, cancel).ConfigureAwait(false);
        pending.AddRange(unreachable.Select(problem => $"tenant {tenant.Name}: {problem}"));

        foreach (var name in tenant.Credentials)
        {
            var made = await control.Tenants.CreateCredentialAsync(tenant.Name, name, null, cancel).ConfigureAwait(false);
            if (made.Value is { } credential)
            {
                credentials.Add(credential);
            }
            else
            {
                pending.Add($"credential {name} of {tenant.Name}: {made.Message}");
            }
        }

        // Create topics and mirrors in parallel: a region that does not answer delays each of them. Mirrors are not written to the ledger directly, because it would also
        // accept one that its region can never have.
        var creating = tenant.Topics.Select(topic => WaitAsync(
            $"topic {topic.Name} of {topic.Tenant}", control.CreateTopicAsync(topic, adopt: true, cancel), end, cancel));
        var mirroring = tenant.Commands.OfType<FederationCommand.AddMirror>().Select(add => WaitAsync(
            $"mirror of topic {add.Name} of {add.Tenant} in {add.Region}", control.Mirrors.AddAsync(add.Tenant, add.Name, [add.Region], cancel), end, cancel));
        var missing = await Task.WhenAll(creating.Concat(mirroring)).ConfigureAwait(false);
        pending.AddRange(missing.OfType<string>());
    }

    /// <summary>Waits for a topic or a mirror. Returns null when its regions have it, or the problem if that fails or takes too long.</summary>
    private async Task<string?> WaitAsync(string what, Task<ControlOutcome> creating, Instant end, CancellationToken cancel)
    {
        string missing;
        try
        {
            var left = end - clock.Monotonic;
            var outcome = await creating.WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, clock.Provider, cancel).ConfigureAwait(false);
            if (outcome is { Error: FederationError.None, IsComplete: true })
            {
                return null;
            }

            missing = outcome.Message ?? outcome.Topic?.Reason ?? "some regions do not have it yet";
        }
        catch (TimeoutException)
        {
            missing = "some regions do not have it yet; apply again";
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // Do not fail the request: only its answer has the passwords of the new credentials.
            missing = $"{e.Message}; apply again";
        }

        return $"{what}: {missing}";
    }

    /// <summary>A planned command can fail, because other commands may have changed the ledger in the meantime.</summary>
    private static void Note(FederationReply reply, PlannedTenant tenant, string what, List<string> pending)
    {
        if (reply.Error != FederationError.None)
        {
            pending.Add($"{what} of {tenant.Name}: {reply.Message}; apply again");
        }
    }
}
