using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>Where each acknowledged record is after a round (N2, N4, N7), and that it is there once (N10).</summary>
internal sealed class RecordChecks(World world, Round round)
{
    private readonly List<Write> _forked = [];

    private TenantAccount Account => world.Ledger.Tenants.Find("demo")!;

    /// <summary>Before the operator decides about forks and loss reports.</summary>
    public async Task BeforeDecisionsAsync(TopicLogs logs)
    {
        RequireNoFalseReport();
        var (inForks, uncommitted) = (await ReadForksAsync(), await TopicLogs.ReadAsync(world, isCommitted: false));
        foreach (var write in world.History.Writes.Where(write => write.IsOwed && !logs.Replaces(write)))
        {
            var rule = write.Topic.HasRpoZero ? "N10" : "N4";
            write.Offset ??= logs[write].FirstOrDefault()?.Offset;
            if (logs[write].Any(stored => stored.Offset == write.Offset))
            {
                Rules.Count(rule);
                continue;
            }

            var hasLostMarker = write.Transaction is not null && round.WasRemoved(write) && uncommitted.Has(write);
            if ((round.Destroyed.Contains(write.Id) && !IsReplacedInFork(write, inForks)) || (hasLostMarker && !round.MayFork(write))
                || (IsCompactedAfterAbort(write) && !uncommitted.Has(write) && !inForks.Contains(write.Id)))
            {
                RequireReport(write);
                Excuse.LastCopyOnLostDisk.Use();
                continue;
            }

            // If only its commit marker is in the fork, the topic has the record as an aborted one.
            var isKept = inForks.Contains(write.Id) || world.History.Saved.Contains(write.Id) || uncommitted.Has(write)
                || IsReplacedInFork(write, inForks) || await IsAbortedInMirrorAsync(write);
            Rules.Require("N7", isKept, $"{write} is neither in its topic nor in a fork, although no fault has destroyed it");
            Rules.Require(rule, round.MayFork(write), $"{write} is not at its offset in the home");
            round.ExcuseForFork(write)?.Use();
            _forked.AddRange(inForks.Contains(write.Id) ? [write] : []);
        }
    }

    /// <summary>The advice has brought the records of forks back, and has removed none.</summary>
    public void AfterDecisions(TopicLogs before, TopicLogs after)
    {
        var appended = _forked.Where(static write => write is { Transaction: null, Topic: { IsCompacted: false, Name: not "app-state" } });
        foreach (var write in world.History.Writes.Where(before.Has).Concat(appended).Where(static write => !write.MayBeDeleted))
        {
            write.Offset = before[write].LastOrDefault()?.Offset ?? write.Offset;
            Rules.Require("N6", after.Has(write) || after.Replaces(write), $"after the advice, the topic lacks {write}");
        }

        foreach (var write in world.History.Writes.Where(after.Has))
        {
            var copies = after[write].ToList();
            var hasItsTime = write.Topic.HasAppendTime || copies[0].TimestampMs == write.TimestampMs;
            Rules.Require("N3", hasItsTime, $"{write} has another timestamp");

            // Sequences do not travel to or from Apache Kafka.
            var mayRepeat = (world.Plan.Has(Feature.ApacheKafka) || write.IsDirect) && write.WasRetried;
            var isOnce = copies.Count == 1 || Excuse.StoredTwice.If(mayRepeat);
            Rules.Require("N10", isOnce, $"{write} is stored at {copies[0].Offset} and {copies[^1].Offset}");
        }
    }

    /// <summary>
    /// Old disks go unnoticed if they have the last stamp. A local topic that has vanished may be in no region's list yet. The removal of a
    /// lost region closes the reports about it.
    /// </summary>
    private void RequireReport(Write write)
    {
        var topic = world.Find(write.Topic);
        var hasReport = topic is not null ? LossRules.Open(topic).Any() : Account.LocalLosses.Any(loss => loss.Topic == write.Topic.Name);
        var isShort = round.Has(Fault.OldDisks) && round.RolledBack is null;
        var isUnknown = topic is null && !round.RestoredTopics.Contains(write.Topic);
        Rules.Require(
            "N2",
            hasReport || Excuse.LossWithoutReport.If(isShort || isUnknown || round.LosesDisksOf(round.RemovedRegion)),
            $"{write} is lost without an open report");
    }

    /// <summary>Stamps report only regions that have lost disks.</summary>
    private void RequireNoFalseReport()
    {
        var reports = world.Ledger.Topics.Values.SelectMany(LossRules.Open).Where(static report => report.Rollback is not null);
        foreach (var region in reports.Select(static report => report.Home!.Region).Concat(Account.LocalLosses.Select(loss => loss.Region)))
        {
            Rules.Require("N2", world.History.RegionsThatLostDisks.Contains(region.Name), $"{region} is reported to have old disks");
            world.Story.Count("reports from stamps");
        }
    }

    /// <summary>A home compacts what its mirrors have. If a mirror then loses its disk, the fork has only the key's later record.</summary>
    private bool IsReplacedInFork(Write write, IEnumerable<int> inForks) => write.Topic.IsCompacted && round.LosesDisks
        && inForks.Select(id => world.History.Writes[id]).Any(later => later.IsAcknowledged && later.Offset > write.Offset
            && TopicLogs.KeyOf(later) == TopicLogs.KeyOf(write));

    /// <summary>The commit marker was on a lost disk, so a home has aborted the transaction. Compaction removes aborted records.</summary>
    private bool IsCompactedAfterAbort(Write write) =>
        write is { Transaction: not null, Topic.IsCompacted: true } && round.WasRemoved(write) && round.WasAbortedByHome(write);

    /// <summary>Apache Kafka gets no aborted records. So after a later move to it, only our brokers have them.</summary>
    private async Task<bool> IsAbortedInMirrorAsync(Write write)
    {
        if (write.Transaction is null || !world.ClusterIn(world.HomeOf(write.Topic)).IsKafka)
        {
            return false;
        }

        async Task<bool> HasAsync(string region, bool isCommitted) =>
            (await world.ReadAsync(region, write.Topic.Name, isCommitted)).Exists(record => record.Id == write.Id);

        var answers = await Task.WhenAll(world.RegionsOf(write.Topic).Skip(1)
            .Select(async region => await HasAsync(region, isCommitted: false) && !await HasAsync(region, isCommitted: true)));
        return answers.Contains(true);
    }

    private IEnumerable<int> ReplacedBy(Stored record)
    {
        var later = world.History.Writes[record.Id];
        return world.History.Writes.Where(write => write.Topic.IsCompacted && write.Offset < record.Offset
            && TopicLogs.KeyOf(write) == TopicLogs.KeyOf(later)).Select(static write => write.Id);
    }

    /// <summary>Apache Kafka accepts a write that arrives after a planned move. Its producer got no answer, and has retried it.</summary>
    private bool BeginsWithLateWrites(FederatedTopic topic, TopicFork fork, List<Stored> records) =>
        topic.LastMove?.From == fork.Region && round.Faults.Contains((Fault.LateRequests, fork.Region.Name))
        && fork.Waiting().All(range => records.Exists(one =>
            (one.Partition, one.Offset) == (range.Partition, range.From) && world.History.Writes[one.Id].WasRetried));

    private async Task<HashSet<int>> ReadForksAsync()
    {
        var found = new HashSet<int>();
        foreach (var topic in world.Plan.Topics.Select(world.Find).OfType<FederatedTopic>())
        {
            var names = topic.Forks.Where(static fork => fork.Ranges.Count > 0).Select(fork => ForkRules.KeyOf(topic, fork)).ToList();
            Rules.Require("N1", names.Distinct().Count() == names.Count, $"two forks have the same name: {string.Join(", ", names)}");
            foreach (var fork in topic.Forks.Where(static fork => fork.Waiting().Count > 0))
            {
                var name = fork.InTopic ?? fork.Topic;
                var records = await world.ReadAsync(fork.Region.Name, name, isCommitted: false);
                var isExplained = round.MayDiverge || Excuse.ForkOfLateWrites.If(BeginsWithLateWrites(topic, fork, records));
                Rules.Require("N3", isExplained, $"{fork.Region} has the fork {fork.Topic}, although no fault explains it");
                found.UnionWith(records.Select(static record => record.Id));

                // Apache Kafka compacts without waiting for mirrors. Our brokers wait, but a mirror may lose its disk afterwards.
                var replaced = records.SelectMany(ReplacedBy);
                found.UnionWith(replaced.Where(id => fork.InTopic is not null || round.WasRemoved(world.History.Writes[id])));
            }
        }

        return found;
    }
}
