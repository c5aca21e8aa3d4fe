using System.Collections.Immutable;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.FederationReply;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Drills;

/// <summary>The control ledger's rules for drills, and for keeping their reports. Pure.</summary>
internal static class DrillRules
{
    public const long DefaultDurationMs = 60_000;
    public const long MaxDurationMs = 24 * 3_600_000;

    /// <summary>How many topics a drill moves. One record has all of them, and all applications.</summary>
    public const int MaxHomes = 5_000;

    public const int MaxClients = 2_000;

    /// <summary>How many applications, and how many topics, a kept report names.</summary>
    public const int MaxRows = 100;

    /// <summary>How many reports a tenant has: the <see cref="RecentReports"/>, and before them at least the last of each month.</summary>
    public const int MaxReports = 36;

    private const int RecentReports = 12;
    private const int MaxReasonChars = 400;

    public static string Short(string reason) => reason.Length <= MaxReasonChars ? reason
        : reason[..(MaxReasonChars - (char.IsHighSurrogate(reason[MaxReasonChars - 1]) ? 1 : 0))] + "…";

    public static int NextNumber(FederationImage image, string tenant) =>
        image.Tenants.Find(tenant)?.Drills is [.., var last] ? last.Number + 1 : 1;

    public static Decision Decide(FederationImage image, FederationCommand.OfDrill command, Now now)
    {
        static Decision Accept(params FederationRecord[] records) => new(records, new(FederationError.None));

        var (tenant, running) = (command.Tenant, Drill.RunningOf(image, command.Tenant));
        return command switch
        {
            FederationCommand.BeginDrill { Drill: var drill } when WhyRefused(image, tenant, drill) is { } refusal => new([], refusal),
            FederationCommand.BeginDrill { Drill: var drill } when drill.Number == NextNumber(image, tenant) =>
                Accept(new FederationRecord.DrillBegun(tenant, drill with { StartedMs = now.WallMs })),
            FederationCommand.AdvanceDrill step when step.Number == running?.Number && step.Seen == running.Progress.Phase =>
                Accept(new FederationRecord.DrillAdvanced(tenant, step.Progress, step.Homes)),
            FederationCommand.StopDrill stop when stop.Number == running?.Number => Accept(Stopped(tenant, running, stop.Stop)),
            _ => MoveRules.Refuse(FederationError.Conflict, $"the drill of tenant {tenant} has changed meanwhile; see `fed drill list`"),
        };
    }

    /// <summary>Null if the ledger lets the drill begin.</summary>
    public static FederationReply? WhyRefused(FederationImage image, string tenant, Drill drill)
    {
        if (image.Tenants.Find(tenant) is not { State: not TenantState.Deleted } account)
        {
            return Refused(FederationError.NotFound, $"there is no tenant {tenant}");
        }

        if (WhyInvalid(image, tenant, drill) is { } invalid)
        {
            return Refused(FederationError.Invalid, invalid);
        }

        var routing = ClientRouting.Of(image, tenant);
        var conflict = account switch
        {
            { State: not TenantState.Active } => $"tenant {tenant} is not active, so its applications cannot show that they follow",
            { Drills: [.., { IsRunning: true } other] } =>
                $"drill {other.Number} of tenant {tenant} still runs; `fed drill end --tenant {tenant}` ends it early",
            _ when routing.Change is not null || !routing.Routes.WithoutReturns().Switches.IsEmpty =>
                $"the clients of {tenant} already have a switch; `fed clients rules --tenant {tenant}` shows it",
            _ => MoveConflicts.WhyMoving(image, tenant),
        };
        return conflict is null ? null : Refused(FederationError.Conflict, conflict);
    }

    /// <summary>A real failover ends a drill. If it gives up the region that the drill has left, nothing may return there.</summary>
    public static Decision WithFailover(FederationImage image, Decision decision)
    {
        if (decision.Records.OfType<FederationRecord.HomeMoved>().FirstOrDefault(static one => one.IsFailover) is not { } moved
            || Drill.RunningOf(image, moved.Tenant) is not { } drill
            || image.Topics.GetValueOrDefault(QualifiedName.Of(moved.Tenant, moved.Name)) is not { Home.Name: var from })
        {
            return decision;
        }

        var isGivenUp = from == drill.Lost && moved.Home != from;
        DrillStop stop = new($"topic {moved.Name} has had a real failover from {from}", IsFailure: true, Stays: isGivenUp);
        return decision with { Records = [.. decision.Records, .. Stopped(moved.Tenant, drill, stop)] };
    }

    public static ImmutableArray<Drill> Apply(ImmutableArray<Drill> drills, FederationRecord.OfDrill record) => (record, drills) switch
    {
        (FederationRecord.DrillBegun begun, _) => Kept(drills.Add(begun.Drill)),
        (FederationRecord.DrillStopped stopped, [.. var earlier, var last]) => earlier.Add(last with { Stop = stopped.Stop }),
        (FederationRecord.DrillAdvanced { Progress.Phase: DrillPhase.Ended } end, [.. var earlier, var last]) =>
            earlier.Add(last with { Progress = AsReport(end.Progress), Homes = [], Except = [] }),
        (FederationRecord.DrillAdvanced step, [.. var earlier, var last]) =>
            earlier.Add(last with { Progress = step.Progress, Homes = step.Homes is null ? last.Homes : [.. step.Homes] }),
        _ => drills,
    };

    /// <summary>The drills in a ledger from a backup. One that it has caught has ended long ago, and must not move anything.</summary>
    public static TenantDirectory AfterRestore(TenantDirectory tenants) => tenants.Tenants.Values
        .Where(static account => account.Drills is [.., { IsRunning: true }])
        .Aggregate(tenants, static (before, account) => before.With(account with
        {
            Drills = Apply(account.Drills, new FederationRecord.DrillStopped(
                account.Id.Name, new("the control ledger was restored from a backup", IsFailure: true, Stays: true))),
        }));

    private static string? WhyInvalid(FederationImage image, string tenant, Drill drill) => drill switch
    {
        _ when new[] { drill.Lost, drill.To }.Except(ClientRules.RegionsOf(image, tenant)).FirstOrDefault() is { } foreign =>
            ClientRules.NotOfTenant(image, tenant, foreign),
        _ when drill.Lost == drill.To => $"a drill needs another region of tenant {tenant} than {drill.Lost}, which it loses",
        { DurationMs: < 0 or > MaxDurationMs } => $"--duration is a time from 0 to {MaxDurationMs / 3_600_000} hours",
        { Homes.Length: > MaxHomes } or { Progress.Clients.Length: > MaxClients } =>
            $"a drill moves at most {MaxHomes} topics, and watches at most {MaxClients} applications",
        _ => null,
    };

    /// <summary>The first reason is kept, unless a later one has more consequences.</summary>
    private static FederationRecord[] Stopped(string tenant, Drill drill, DrillStop stop) =>
        drill.Stop is not { } known || (stop.Stays, stop.IsFailure).CompareTo((known.Stays, known.IsFailure)) > 0
            ? [new FederationRecord.DrillStopped(tenant, stop with { Reason = Short(stop.Reason) })]
            : [];

    private static DrillProgress AsReport(DrillProgress progress) => progress with
    {
        Totals = progress.Count(),
        Clients = [.. progress.Clients.OrderByDescending(static one => (one.IsFailure, one.PauseMs)).Take(MaxRows)],
    };

    /// <summary>Daily drills must not displace last year's.</summary>
    private static ImmutableArray<Drill> Kept(ImmutableArray<Drill> drills)
    {
        (int, int) MonthOf(int index)
        {
            var day = DateTime.UnixEpoch.AddMilliseconds(drills[index].StartedMs);
            return (day.Year, day.Month);
        }

        return drills.Length <= MaxReports ? drills
            : drills.RemoveAt(Enumerable.Range(0, drills.Length - RecentReports).FirstOrDefault(at => MonthOf(at) == MonthOf(at + 1)));
    }
}
