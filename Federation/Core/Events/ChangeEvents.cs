using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;

namespace Federation.Core.Events;

/// <summary>Finds the events that the records of one decision mean. Pure.</summary>
internal static class ChangeEvents
{
    /// <param name="image">The state before the records.</param>
    public static List<FederationEvent> Of(FederationImage image, IReadOnlyList<FederationRecord> records)
    {
        var (events, ledger) = (new List<FederationEvent>(), new FederationLedger());
        ledger.Return(image);
        foreach (var record in records)
        {
            var before = ledger.Image;
            ledger.Apply(record);
            events.AddRange(record switch
            {
                FederationRecord.OnboardingCompleted completed => [new(FederationEvent.TenantReady) { Tenant = completed.Tenant }],
                FederationRecord.TenantCreated created when !records.OfType<FederationRecord.OnboardingStarted>().Any() => [new(FederationEvent.TenantReady) { Tenant = created.Tenant }],
                FederationRecord.TenantStateChanged { State: TenantState.Deleted } deleted => [new(FederationEvent.TenantDeleted) { Tenant = deleted.Tenant }],
                FederationRecord.OfMove move => OfTopic($"{move.Tenant}.{move.Name}", before, ledger.Image),
                FederationRecord.RecordsSkipped skipped => OfTopic($"{skipped.Tenant}.{skipped.Name}", before, ledger.Image),
                _ => [],
            });
        }

        return events;
    }

    private static IEnumerable<FederationEvent> OfTopic(string clusterName, FederationImage imageBefore, FederationImage imageAfter)
    {
        if (!imageBefore.Topics.TryGetValue(clusterName, out var before) || !imageAfter.Topics.TryGetValue(clusterName, out var after))
        {
            yield break;
        }

        FederationEvent About(string type, string from) => new(type) { Tenant = after.Tenant.Name, Topic = after.Name, From = from, To = after.Home.Name };

        if (before.Move is { Phase: MovePhase.Promoting } ended && after.Move is null && ended.From != ended.To)
        {
            yield return About(FederationEvent.HomeMoved, ended.From.Name) with { IsFailover = ended.IsFailover };
        }

        var known = LossRules.Open(before).Select(static report => (report.Home!.Region, report.FencingEpoch)).ToList();
        foreach (var report in LossRules.Open(after).Where(report => !known.Contains((report.Home!.Region, report.FencingEpoch))))
        {
            yield return About(FederationEvent.RecordsAtRisk, report.Home!.Region.Name) with { Records = report.Ranges.Sum(static range => Math.Max(0, range.To - range.From)) };
        }
    }
}
