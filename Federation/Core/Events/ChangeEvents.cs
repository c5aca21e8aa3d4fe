using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;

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
                FederationRecord.OfMove move => OfTopic(QualifiedName.Of(move.Tenant, move.Name), before, ledger.Image),
                FederationRecord.RecordsSkipped skipped => OfTopic(QualifiedName.Of(skipped.Tenant, skipped.Name), before, ledger.Image),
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

        // A report ends when its region returns with all records. Only then is their exact number known.
        var (wereOpen, areOpen) = (LossRules.Open(before), LossRules.Open(after));
        foreach (var loss in areOpen.Concat(wereOpen).Select(KeyOf).Distinct())
        {
            var missing = CountMissing(after, areOpen, loss);
            if (!wereOpen.Any(report => KeyOf(report) == loss) || missing > CountMissing(before, wereOpen, loss))
            {
                yield return About(FederationEvent.RecordsAtRisk, loss.Region.Name) with { Records = missing };
            }
        }
    }

    private static (RegionId Region, long FencingEpoch) KeyOf(LossReport report) => (report.Home!.Region, report.FencingEpoch);

    /// <summary>How many records of a lost home the topic is known to lack, from its report or from its fork.</summary>
    private static long CountMissing(FederatedTopic topic, IReadOnlyList<LossReport> open, (RegionId Region, long FencingEpoch) loss) =>
        open.Where(report => KeyOf(report) == loss).Select(static report => report.Ranges.Sum(Length))
            .Concat(topic.Forks.Where(fork => (fork.Region, fork.FencingEpoch) == loss && !fork.HasLostRecords).Select(static fork => fork.Ranges.Sum(Length)))
            .DefaultIfEmpty().Max();

    private static long Length(OffsetRange range) => Math.Max(0, range.To - range.From);
}
