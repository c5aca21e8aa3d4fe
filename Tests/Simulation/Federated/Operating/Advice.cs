using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Protocol.Contracts.Control;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Operating;

/// <summary>
/// An operator who takes the steps that `fed status` names, and no others. So a run fails if something is stuck without a finding, or if
/// the advice does not work (N6).
/// </summary>
internal sealed class Advice(World world, Fed fed, Applications applications, Removals removals)
{
    /// <summary>These stay until the operator has decided about forks and loss reports.</summary>
    private static readonly string[] Decisions =
    [
        "fork-waiting", "loss-open", "mirror-diverged", "automatic-failover", "tenant-move-stuck", "mirror-removal-waiting", "drill-stuck",
        "shared-copy-paused",
    ];

    private readonly HashSet<string> _savedForks = [];

    /// <summary>Returns when only forks and loss reports are left.</summary>
    public Task RepairAsync() => World.EventuallyAsync("N6", () => FollowAsync(decides: false));

    /// <summary>Returns when no finding is left.</summary>
    public async Task DecideAsync()
    {
        // `fed moves reconcile` names this step when it refuses a fork.
        var blocked = world.Ledger.Topics.Values.Where(static topic => GuardRules.WhyNotAppended(topic) is not null).ToList();
        await AlterAsync("--delete-config rpo.max");
        await World.EventuallyAsync("N6", () => FollowAsync(decides: true));
        await AlterAsync("--config rpo.max=0");

        Task AlterAsync(string option) =>
            Task.WhenAll(blocked.Select(topic => fed.UntilDoneAsync($"topic alter {topic.Name} {option}")));
    }

    /// <summary>Deletes a mirror if a finding says that it differs from its home. Returns false if there is none.</summary>
    public async Task<bool> CopyAgainAsync(TopicPlan topic, string region)
    {
        var findings = await fed.FindingsAsync(world.Plan.Home) ?? [];
        if (!findings.Any(one => one.Code == "mirror-differs" && (one.Region, one.Subject.Name) == (region, topic.ClusterName)))
        {
            return false;
        }

        Excuse.CompactedMirrorCopiedAgain.Use();
        world.History.CopiedAgain.Add(region);
        applications.Followers?.RestartIfNeeded();
        return await removals.DeleteAtBrokerAsync(world.ClusterIn(region).Name, [topic.ClusterName]);
    }

    private async Task<string?> FollowAsync(bool decides)
    {
        if (world.Machines.Find(static machine => machine.Error?.Contains("docs/runbooks/old-disks.md") == true) is { } intact)
        {
            BringMetadataBack(intact);
        }

        if (world.Machines.Find(static machine => !machine.IsStarted) is { } starting)
        {
            return $"{starting.Name} does not start";
        }

        if (await fed.FindingsAsync(world.Plan.Home) is not { } all)
        {
            return "`fed status` fails";
        }

        var findings = all.Where(one => !MayStay(one) && (decides || !IsDecision(one)))
            .OrderBy(static one => one.Code != "fork-waiting").ToList();
        foreach (var finding in findings)
        {
            if (await TakeStepAsync(finding))
            {
                world.Story.Count($"advice for {finding.Code}");
                break;
            }
        }

        return findings.Count == 0 ? await removals.CreateTopicAgainAsync() ?? Unfinished(decides)
            : string.Join('\n', findings.Select(static one => $"{one.Code} in {one.Region}: {one.Evidence} {one.Remedy}"));
    }

    /// <summary>A diverged mirror needs a decision only when its records have become a fork.</summary>
    private bool IsDecision(FindingResource finding) => finding.Code == "rpo-waiting"
        ? world.Ledger.Topics.Values.Any(static topic => GuardRules.WhyNotAppended(topic) is not null)
        : Decisions.Contains(finding.Code) && !finding.Remedy.StartsWith("Wait a minute", StringComparison.Ordinal);

    /// <summary>The plan wants wrong clocks. And a bucket keeps what a lost disk had uploaded for seven days, with a finding.</summary>
    private bool MayStay(FindingResource finding) => finding is { Severity: "notice" } or { Code: "clock-skew" }
        || (finding.Evidence.Contains("whose records the log has lost", StringComparison.Ordinal)
            && world.History.RegionsThatLostDisks.Contains(finding.Region!));

    private string? Unfinished(bool decides)
    {
        var ledger = world.Ledger;
        if (ledger.MovedTenants.Values.Any(static tenant => tenant.Move is not null) && decides)
        {
            return "the tenant's move does not end";
        }

        if (applications.Followers?.Routing.Change is not null)
        {
            return "the switch of the clients does not end";
        }

        if (applications.Followers is { IsDrilled: true } && decides)
        {
            return "the drill does not end";
        }

        // On Apache Kafka, a replica is cut by discarding its fork.
        static bool AwaitsDiscard(FederatedTopic topic, ReplicaCut cut) =>
            topic.Forks.Any(fork => fork.Region == cut.Region && fork is { InTopic: not null, State: not ForkState.Discarded });

        return ledger.Topics.Values
            .Where(topic => topic.Move is not null || topic.Cuts.Any(cut => decides || !AwaitsDiscard(topic, cut)))
            .Select(static topic => $"the move of {topic.Name} does not end").FirstOrDefault();
    }

    private async Task<bool> TakeStepAsync(FindingResource finding)
    {
        if (finding.Code == "records-kept")
        {
            SaveKeptRecords();
            return true;
        }

        if (finding.Code == "dead-letters-blocked")
        {
            await applications.CreateLocalTopicsAsync();
            return false;
        }

        // Members that remember the leader epochs of a deleted mirror commit nothing, and keep the copied offsets out.
        if (finding.Code == "offsets-not-copied")
        {
            applications.Followers?.RestartIfNeeded();
            return false;
        }

        if (finding.Code == "fork-forgotten")
        {
            return await SaveForkAsync(finding.Region!, finding.Subject.Name["demo.".Length..]);
        }

        if (finding.Code == "replica-diverged")
        {
            return SaveDivergedReplicas(finding);
        }

        if (finding.Code == "topic-returned")
        {
            return await removals.FreeNameAsync(finding.Region!);
        }

        // The deleted topic is back in a restored ledger, or on an old disk.
        var offersAdoption = $"{finding.Evidence} {finding.Remedy}".Contains("take the new one over with", StringComparison.Ordinal)
            && finding.Subject.Name == $"demo.{Plan.DeletedTopic}";
        if (offersAdoption && removals.IsDeletionForgotten())
        {
            return await removals.RepeatDeletionAsync(finding.Region!);
        }

        var blocksMirror = finding.Evidence.Contains($"Apache Kafka has another topic {Plan.DeletedTopic} ", StringComparison.Ordinal);
        if (offersAdoption || blocksMirror)
        {
            world.History.CopiedAgain.UnionWith(blocksMirror ? [finding.Region!] : []);
            return await removals.FreeNameAsync(finding.Region!);
        }

        if (finding.Remedy.Contains($"create an empty topic demo.{Plan.DeletedTopic} ", StringComparison.Ordinal))
        {
            return await removals.BeginAgainAsync(finding.Region!);
        }

        // The source has come back with an old disk, which no waiting repairs.
        if (finding.Code == "tenant-move-stuck" && finding.Evidence.Contains(" is not copied: ", StringComparison.Ordinal)
            && finding.Evidence.Contains("the mirror has ", StringComparison.OrdinalIgnoreCase))
        {
            return await fed.RunAsync("tenant move demo --cancel --no-wait", finding.Region!) == 0;
        }

        // The old copy then has the finding old-copy-in-use.
        if (finding.Code == "tenant-move-stuck" && finding.Evidence.Contains("a client has written ", StringComparison.Ordinal))
        {
            return await fed.RunAsync("tenant move demo --cancel --no-wait", finding.Region!) == 0;
        }

        if (finding.Evidence.Split(" with a Kafka client at a broker of ") is [_, var cluster])
        {
            // Unless the copies are needed, says the finding. The audit shows whether they were.
            SaveDirectWrites(cluster);
            var names = world.Plan.Topics.Select(static topic => topic.ClusterName).Append($"demo.{Administrator.Topic}");
            var named = finding.Evidence.Split(' ', ',').Where(static word => word.StartsWith("demo.", StringComparison.Ordinal));
            return await removals.DeleteAtBrokerAsync(cluster, [.. names.Append($"demo.{QueueWorker.DeadLetters}").Union(named)]);
        }

        // Regions repair other diverged mirrors by themselves. And a failover can undo a deletion that a mirror has carried out.
        if (finding.Evidence.Contains("whose end the home on Apache Kafka does not have", StringComparison.Ordinal)
            || (finding.Code == "mirror-differs" && await removals.ExplainsAsync(finding)))
        {
            world.History.CopiedAgain.Add(finding.Region!);
            return await removals.DeleteAtBrokerAsync(world.ClusterIn(finding.Region!).Name, [finding.Subject.Name]);
        }

        if (finding.Code == "old-copy-in-use" && finding.Evidence.Contains("save these records", StringComparison.Ordinal))
        {
            SaveDirectWrites(world.Plan.Clusters.Single(one => one.Region == finding.Region && one != world.ClusterIn(one.Region)).Name);
        }

        string[] steps = finding.Code switch
        {
            "fork-waiting" when finding.Subject.Name is "demo.app-output" or "demo.app-state" => ["moves discard "],

            // The checks of compacted topics do not know records that are appended by key.
            "fork-waiting" when world.Ledger.Topics.GetValueOrDefault(finding.Subject.Name)?.IsCompacted() == true => ["moves discard "],
            "fork-waiting" => ["moves reconcile ", "moves discard "],
            "mirror-diverged" when finding.Remedy.StartsWith("First save them", StringComparison.Ordinal) => [],
            "mirror-diverged" or "tenant-move-stuck" => ["moves discard "],
            "loss-open" => ["moves close "],
            "tenant-records-elsewhere" => ["tenant move demo "],
            "old-copy-in-use" or "shared-copy-paused" => ["tenant clean-up demo "],
            "process-silent" when !world.Machines.Exists(machine => machine.Name == finding.Subject.Name) => ["region forget "],
            _ => [],
        };
        var quoted = $"{finding.Remedy} {finding.Evidence}".Split('`');
        if (steps.SelectMany(step => quoted.Where(text => text.StartsWith($"fed {step}", StringComparison.Ordinal))).FirstOrDefault()
            is not { } command)
        {
            return false;
        }

        world.Story.Tell($"{finding.Code}: {finding.Evidence}");
        await (finding.Subject.Name == "demo._schemas" ? ImportSchemasAsync(command) : Task.CompletedTask);
        var confirmation = command.Contains(" discard ", StringComparison.Ordinal) ? " --yes" : "";

        // The application that repeats its transactions writes only to the topics whose forks are discarded.
        confirmation += command.Contains(" reconcile ", StringComparison.Ordinal) ? " --with-transactions" : "";
        return await fed.RunAsync(command["fed ".Length..] + confirmation, world.Plan.Home) == 0;
    }

    private async Task ImportSchemasAsync(string command)
    {
        var forks = world.Ledger.Topics["demo._schemas"].Forks;
        foreach (var fork in forks.Where(fork => fork.State == ForkState.Kept && command == $"fed moves discard {fork.Topic}"))
        {
            await applications.Schemas!.ImportAsync(fork.Region.Name, fork.InTopic ?? fork.Topic);
        }
    }

    private async Task<bool> SaveForkAsync(string region, string name)
    {
        // The finding stays until the region lists its clusters' topics again.
        var brokers = world.BrokersOf(world.ClusterIn(region).Name);
        if (!_savedForks.Add(name) && !Disks.HaveTopic(brokers, $"demo.{name}"))
        {
            return false;
        }

        world.Story.Tell($"the operator saves and deletes {name}");
        var isOfClients = world.Plan.Topics.Exists(topic => name.StartsWith($"{topic}.", StringComparison.Ordinal));
        var records = isOfClients ? await world.ReadAsync(region, name, isCommitted: false) : [];
        world.History.Saved.UnionWith(records.Select(static record => record.Id));
        await world.AskAsync(region, $"delete {name}", client => client.CallAsync(
            new DeleteTopicsRequest { TopicNames = [name], TimeoutMs = 5_000 },
            5,
            static (DeleteTopicsResponse answer) => answer.Responses[0].ErrorCode));
        return true;
    }

    private void SaveDirectWrites(string cluster) =>
        world.History.Saved.UnionWith(world.RecordsOn(cluster).Where(id => world.History.Writes[id].IsDirect));

    /// <summary>The steps of docs/runbooks/old-disks.md.</summary>
    private void BringMetadataBack(Machine intact)
    {
        world.Story.Tell($"the operator brings the metadata of {intact.Name} back");
        var brokers = world.BrokersOf(intact.Cluster!.Name);
        brokers.ForEach(static broker => broker.Kill());
        foreach (var other in brokers.Where(broker => broker != intact))
        {
            Save(Disks.FoldersOf(other));
            Disks.Replace(other, withBackup: false);
        }

        Directory.Move(Path.Combine(intact.BrokerFolder, "quorum"), Path.Combine(intact.BrokerFolder, "metadata"));
        intact.Error = null;
        brokers.ForEach(static broker => broker.Start());
    }

    private void SaveKeptRecords()
    {
        var folders = world.Machines.Where(static machine => machine.Cluster is not null).SelectMany(Disks.FoldersOf);
        Save(folders.Where(static folder => folder.EndsWith("-kept", StringComparison.Ordinal)));
    }

    private bool SaveDivergedReplicas(FindingResource finding)
    {
        var broker = world.BrokersOf(world.ClusterIn(finding.Region!).Name)
            .Find(one => finding.Evidence.Contains($"broker {one.BrokerId}: ", StringComparison.Ordinal));
        if (broker is null)
        {
            return false;
        }

        broker.Kill();
        Save(Disks.FoldersOf(broker).Where(folder => finding.Evidence.Split(' ', ',').Contains(Path.GetFileName(folder))));
        broker.Start();
        return true;
    }

    private void Save(IEnumerable<string> folders)
    {
        foreach (var folder in folders)
        {
            world.Story.Tell($"the operator saves {Path.GetFileName(folder)}");
            world.History.Saved.UnionWith(Disks.RecordsIn(folder));
            Directory.Delete(folder, recursive: true);
        }
    }
}
