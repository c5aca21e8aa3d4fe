using System.Diagnostics;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The regions of compose.regions.yml as containers. They run with CONTAINERS=1. Only one class may use containers at a time: podman has one name server
/// for all networks, and it can stop answering for a minute when a container leaves a network.
/// </summary>
public sealed class RegionContainersTests(RegionImage image, ITestOutputHelper output) : IClassFixture<RegionImage>
{
    private const int Partitions = RegionsLoad.Partitions;
    private static readonly IReadOnlyList<string> All = RegionTrio.Names;

    /// <summary>Under load, the active machine of each region is killed, then all Redis servers, and then a region, which is failed over.</summary>
    [Fact]
    public async Task Machines_Redis_and_a_region_are_killed_and_no_record_is_lost_outside_the_loss_report()
    {
        const string moved = "moved";
        const string kept = "kept";
        var (eu, lost, ap) = (All[0], All[1], All[2]);
        var since = Stopwatch.GetTimestamp();
        void Note(string step) => output.WriteLine($"{Stopwatch.GetElapsedTime(since).TotalSeconds:F0} s: {step}");
        await using var regions = await RegionContainers.StartAsync(image);
        Note("all machines run");
        await Task.WhenAll(regions.CreateTopicAsync(eu, moved, lost), regions.CreateTopicAsync(eu, kept, ap), regions.FedAsync(eu, "quota", "set", "demo", "produce=100MB/s"));
        await regions.WithAllTopicsAsync(eu);

        await using var forwarded = LightWriter(regions, eu, moved, id: 1);
        await using var local = LightWriter(regions, ap, kept, id: 2);
        Task ContinueAsync() => Task.WhenAll(forwarded.LongestWaitAsync(Stopwatch.GetTimestamp(), regions.Logs), local.LongestWaitAsync(Stopwatch.GetTimestamp(), regions.Logs));
        Task RedisAsync(int isUp) => regions.UntilAsync(
            ap, "/metrics", text => text.Contains($"fed_quota_store_up{{region=\"{ap}\"}} {isUp}", StringComparison.Ordinal), $"showed fed_quota_store_up {isUp}");
        await ContinueAsync();

        await regions.KillServicesAsync(await Task.WhenAll(All.Select(regions.ActiveAsync)));
        Note("a machine of each region is killed");
        await ContinueAsync();
        var mirrored = forwarded.Written;
        await Replicas.FollowAsync(regions.Gateway(lost), regions.Gateway(eu), moved, Partitions, regions.Logs);
        await RedisAsync(isUp: 1);

        await regions.KillServicesAsync([.. All.Select(RegionContainers.RedisOf)]);
        Note("Redis is killed");

        // Changes need five of the nine control nodes, so one machine has to return before a region can be failed over.
        await Task.WhenAll(RedisAsync(isUp: 0), regions.StartAsync(eu));
        await ContinueAsync();

        await regions.KillAsync(lost);
        Note($"{lost} is killed");
        await regions.ControlLeaderAsync(eu, lost);
        await regions.FailOverAsync(eu, moved, lost);
        await ContinueAsync();
        await Task.WhenAll(forwarded.StopAsync(), local.StopAsync());
        Note("the writers have continued after the failover");

        var move = await regions.WaitForMoveAsync(eu, moved, static move => move.Loss is not null);
        var records = Replicas.ReadAll(regions.Gateway(move.To), moved, Partitions);
        var values = records.Select(static record => record.Value).ToHashSet();
        var missing = forwarded.Written.Where(record => !values.Contains(record.Value)).ToList();
        Note($"{missing.Count} of {forwarded.Written.Count} records of {moved} are missing; loss: {move.Loss}");
        Assert.Equal(records.Count, values.Count);
        Assert.Empty(missing.Intersect(mirrored));
        Assert.All(missing, record => Assert.Contains(move.AtRisk ?? [], range => range.Partition == record.Partition && record.Offset >= range.From));
        foreach (var region in (string[])[eu, ap])
        {
            Assert.Equal(records, Replicas.ReadAll(regions.Gateway(region), moved, Partitions, records.Count));
            SteadyWriter.Check([local], Replicas.ReadAll(regions.Gateway(region), kept, Partitions, local.Written.Count));
        }
    }

    /// <summary>The volumes of regions with one machine each, as the manual describes it. EARLIER_RELEASE names the folder of the program that writes them.</summary>
    [Fact]
    public async Task Volumes_of_single_machines_grow_to_three_and_their_records_outlive_the_first_machines()
    {
        const string topic = "old";
        await using var regions = await RegionContainers.StartAsync(image, isEarlier: true);
        await regions.CreateTopicAsync(All[0], topic, All[0]);
        await regions.WithAllTopicsAsync(All[0]);
        await using var before = LightWriter(regions, All[1], topic, id: 1);
        await before.ContinuesAsync(30, regions.Logs);
        await before.StopAsync();

        await regions.UpgradeAsync();
        await using var after = LightWriter(regions, All[1], topic, id: 2);
        Task FindingAsync(bool isShown) => regions.UntilAsync(
            All[0], "/v1/status", text => text.Contains("cluster-not-grown", StringComparison.Ordinal) == isShown, $"showed cluster-not-grown: {isShown}");
        await FindingAsync(isShown: true);
        await Task.WhenAll(All.Select(region => regions.FedAsync(region, "cluster", "balance", "--replicas", "3", "--min-insync-replicas", "2")));
        await FindingAsync(isShown: false);

        await regions.KillServicesAsync([.. All]);
        await after.LongestWaitAsync(Stopwatch.GetTimestamp(), regions.Logs);
        await after.StopAsync();
        foreach (var region in All)
        {
            SteadyWriter.Check([before, after], Replicas.ReadAll(regions.Gateway(region), topic, Partitions, before.Written.Count + after.Written.Count));
        }
    }

    /// <summary>
    /// One region is cut off, and regions are killed and restarted, while applications write to all of them and read from all of them. CUT_SECONDS sets how long the region is
    /// cut off at least (default 0: until all regions have noticed it), and RESTARTS how often each region is killed and stopped (default 0: only that of the control leader is killed).
    /// </summary>
    [Fact(Timeout = 2_700_000)]
    public async Task Three_regions_lose_each_machine_and_no_record()
    {
        await using var regions = await RegionContainers.StartAsync(image);
        await CheckTenantAsync(regions);

        // Created in any region, a topic appears in all.
        List<LoadedTopic> topics = [.. All.Select(static home => new LoadedTopic($"of-{home}", home, [home, .. Except(home)]))];
        foreach (var topic in topics)
        {
            await regions.CreateTopicAsync(topic.Writers, topic.Name, topic.Home);
        }

        await RecoveredAsync(regions);
        await using var load = new RegionsLoad(topics, regions.Gateway);
        Task ContinuesAsync(IReadOnlyList<string> connected) => load.ContinuesAsync(connected, regions.Logs).WaitAsync(TestContext.Current.CancellationToken);
        await ContinuesAsync(All);

        // A region that is cut off from the two others has no control quorum. It still serves its topics and mirrors, also after a restart.
        const string alone = "ap-south";
        var seconds = TestSettings.Number("CUT_SECONDS", 0);
        var since = Stopwatch.GetTimestamp();
        await regions.CutOffAsync(alone);
        await regions.WithoutControlAsync(alone);
        do
        {
            await ContinuesAsync([alone]);
            await ContinuesAsync(Except(alone));
        }
        while (Stopwatch.GetElapsedTime(since).TotalSeconds < seconds);

        await regions.StopAsync(alone);
        await regions.StartAsync(alone);
        await ContinuesAsync([alone]);
        await using (var late = new TopicReader(regions.Gateway(alone), [.. topics.Select(static topic => topic.Name)], RegionsLoad.Partitions))
        {
            await Task.WhenAll(topics.Select(topic => late.ContinuesAsync(topic.Name, regions.Logs)));
        }

        await regions.JoinAsync(alone);
        await ContinuesAsync(All);
        output.WriteLine($"{alone} was cut off for {Stopwatch.GetElapsedTime(since).TotalSeconds:F0} s");

        // The output names the regions that led the control quorum.
        var created = 0;
        var round = All.Select(static region => (region, true)).Concat(All.Select(static region => (region, false)));
        var restarts = TestSettings.Number("RESTARTS", 0);
        foreach (var (victim, isKilled) in restarts == 0 ? [(await regions.ControlLeaderAsync(All[0]), true)] : Enumerable.Repeat(round, restarts).SelectMany(static faults => faults))
        {
            var others = Except(victim);
            var didLead = await regions.ControlLeaderAsync(others[0]) == victim;
            var how = isKilled ? "killed" : "stopped";

            // Measured from before the signal, because the region is dead before podman returns. For a stopped region, this includes its shutdown.
            var signalled = Stopwatch.GetTimestamp();
            await (isKilled ? regions.KillAsync(victim) : regions.StopAsync(victim));
            var request = await regions.CreateTopicAsync(others[0], $"{how}-{victim}-{++created}", others[0]);
            var took = Stopwatch.GetElapsedTime(signalled);
            output.WriteLine(
                $"{victim}, which {(didLead ? "led" : "did not lead")} control, was {how}: a topic was created after {took.TotalSeconds:F1} s. "
                + $"The request took {request.TotalSeconds:F1} s");
            await ContinuesAsync(others);
            await regions.StartAsync(victim);
            await ContinuesAsync(All);
        }

        await RecoveredAsync(regions);
        await load.CheckAsync();
    }

    /// <summary>
    /// The home of two topics is cut off from the other regions, but not from its own clients, while Confluent.Kafka, Java and kafkajs write. An operator gives one topic
    /// another home, and the control nodes the other topic. Then the old home returns.
    /// </summary>
    [Fact]
    public async Task A_home_that_was_cut_off_returns_and_no_acknowledged_record_is_missing()
    {
        const string manual = "manual";
        const string automatic = "automatic";
        var (old, other) = (All[0], All[1]);
        await using var regions = await RegionContainers.StartAsync(image);
        await regions.CreateTopicAsync(other, manual, old);
        await regions.CreateTopicAsync(other, automatic, old, failover: "auto");
        await RecoveredAsync(regions);

        DotNetWriter Writer(string region, string topic, int id) =>
            new($"the application in {region} for topic {topic}", regions.Gateway(region), topic, RegionsLoad.Partitions, id, isDisturbed: true);
        await using var manualInOld = Writer(old, manual, 1);
        await using var manualInOther = WriterProcess.Java(regions.Gateway(other), manual, RegionsLoad.Partitions, id: 2);
        await using var automaticInOld = Writer(old, automatic, 3);
        await using var automaticInOther = WriterProcess.Kafkajs(regions.Gateway(other), automatic, RegionsLoad.Partitions, id: 4);
        foreach (var writer in (SteadyWriter[])[manualInOld, manualInOther, automaticInOld, automaticInOther])
        {
            await writer.ContinuesAsync(100, regions.Logs);
        }

        foreach (var mirror in Except(old))
        {
            await Replicas.FollowAsync(regions.Gateway(old), regions.Gateway(mirror), manual, RegionsLoad.Partitions, regions.Logs);
            await Replicas.FollowAsync(regions.Gateway(old), regions.Gateway(mirror), automatic, RegionsLoad.Partitions, regions.Logs);
        }

        await regions.CutOffAsync(old);
        await regions.WithoutControlAsync(old);
        await manualInOld.ContinuesAsync(500, regions.Logs);
        await regions.WaitForMoveAsync(other, automatic, static move => move.State == "done");
        await automaticInOther.ContinuesAsync(500, regions.Logs);

        // The new home has acknowledged writes, so the old one must not acknowledge any record that is sent from now on. It may do so for the topic with manual failover.
        await using var late = Writer(old, automatic, 5);
        await regions.FailOverAsync(other, manual, lost: old);
        await manualInOther.ContinuesAsync(500, regions.Logs);
        await manualInOld.ContinuesAsync(500, regions.Logs);
        Assert.Empty(late.Written);

        await regions.JoinAsync(old);
        var byOperator = await regions.WaitForMoveAsync(other, manual, static move => move.Loss is "kept" or "none");
        var byControl = await regions.WaitForMoveAsync(other, automatic, static move => move.Loss is "kept" or "none");
        Assert.Equal("kept", byOperator.Loss);
        SteadyWriter[] writers = [manualInOld, manualInOther, automaticInOld, automaticInOther, late];
        foreach (var writer in writers)
        {
            await writer.ContinuesAsync(100, regions.Logs);
        }

        foreach (var writer in writers)
        {
            await writer.StopAsync();
        }

        await CheckFailoverAsync(regions, byOperator, manualInOld, manualInOther);
        var values = await CheckFailoverAsync(regions, byControl, automaticInOld, automaticInOther, late);
        Assert.Empty(late.Written.Select(static record => record.Value).Except(values));
    }

    /// <summary>
    /// Checks that every acknowledged record is in the topic or in its fork, where the old home keeps the records that only it had. Returns the values in the topic.
    /// </summary>
    private async Task<List<string>> CheckFailoverAsync(RegionContainers regions, MoveResource move, params SteadyWriter[] writers)
    {
        List<(int Partition, long Offset, string Value)> Read(string region, string topic) => Replicas.ReadAll(regions.Gateway(region), topic, RegionsLoad.Partitions);

        var records = Read(move.To, move.Topic);
        var values = records.ConvertAll(static record => record.Value);
        var kept = move.Fork is null ? [] : Read(move.From, move.Fork).ConvertAll(static record => record.Value);
        output.WriteLine($"{move.Topic}: {values.Count} records, and {kept.Count} that only {move.From} had");
        Assert.Equal(move.AtRisk!.Sum(static range => range.To - range.From), kept.Count);
        Assert.Empty(writers.SelectMany(static writer => writer.Written).Select(static record => record.Value).Except(values).Except(kept));

        // The old home has become a mirror.
        await Wait.UntilClientSeesAsync(() => Read(move.From, move.Topic).SequenceEqual(records), regions.Logs);
        return values;
    }

    private static DotNetWriter LightWriter(RegionContainers regions, string region, string topic, int id) =>
        new($"the application in {region} for topic {topic}", regions.Gateway(region), topic, Partitions, id, isDisturbed: true, isLight: true);

    private static IReadOnlyList<string> Except(string region) => [.. All.Where(other => other != region)];

    private static async Task RecoveredAsync(RegionContainers regions)
    {
        foreach (var region in All)
        {
            await regions.RecoveredAsync(region);
        }
    }

    /// <summary>A new tenant's clients use TLS in every region, at the ports that are published on this machine.</summary>
    private static async Task CheckTenantAsync(RegionContainers regions)
    {
        var tenant = await regions.CreateTenantAsync("us-east", "acme");
        Assert.Equal(tenant.Bootstrap.Keys.Order(), All.Order());
        foreach (var bootstrap in tenant.Bootstrap.Values)
        {
            using var admin = new AdminClientBuilder(new AdminClientConfig
            {
                BootstrapServers = bootstrap,
                SecurityProtocol = SecurityProtocol.SaslSsl,
                SaslMechanism = SaslMechanism.ScramSha512,
                SaslUsername = tenant.Username,
                SaslPassword = tenant.Password,
                SslCaPem = tenant.Ca,
            }).Build();
            Assert.Equal(3, bootstrap.Split(',').Length);
            await Wait.UntilClientSeesAsync(
                () => admin.GetMetadata(Wait.Limit).Brokers.Select(static broker => $"{broker.Host}:{broker.Port}").ToHashSet().SetEquals(bootstrap.Split(',')), regions.Logs);
        }
    }
}
