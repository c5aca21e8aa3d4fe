using System.Diagnostics;
using System.Text.Json;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The home of a topic is killed again and again while Confluent.Kafka, Java and kafkajs write to the topic with idempotent producers. Most times, the next home lacks
/// records, because one of the two was cut off before. After `fed failover`, the next home accepts writes, and the producers continue although their last records are
/// missing. The killed region returns, becomes a mirror, and is the home again later. MOVES sets how often a home is killed (default 2).
/// </summary>
public sealed class HomeKillsTests(ThreeRegions world, ITestOutputHelper output) : IClassFixture<ThreeRegions>
{
    private const int Partitions = 3;
    private const string Topic = "orders";

    /// <summary>How many records the home's own clients write while a region is cut off.</summary>
    private const int Backlog = 500;
    private static readonly IReadOnlyList<string> All = RegionTrio.Names;

    [Fact(Explicit = true)]
    public async Task Every_acknowledged_record_of_a_killed_home_is_in_the_log_or_in_the_loss_report()
    {
        var kills = TestSettings.Number("MOVES", 2);
        var regions = world.ForTest();
        await regions.FedAsync(All[0], "topic", "create", Topic, "--partitions", $"{Partitions}", "--home", All[0], "--mirror", $"{All[1]},{All[2]}");

        // Three applications know only their own region's address. One knows all addresses, so it continues in another region.
        await using var confluent = new DotNetWriter("Confluent.Kafka", regions.Gateway(All[0]), Topic, Partitions, id: 1, isDisturbed: true);
        await using var java = WriterProcess.Java(regions.Gateway(All[1]), Topic, Partitions, id: 2);
        await using var kafkajs = WriterProcess.Kafkajs(regions.Gateway(All[2]), Topic, Partitions, id: 3);
        await using var anywhere = new DotNetWriter(
            "Confluent.Kafka with the addresses of all regions", string.Join(',', All.Select(regions.Gateway)), Topic, Partitions, id: 4, isDisturbed: true);
        var local = new Dictionary<string, SteadyWriter> { [All[0]] = confluent, [All[1]] = java, [All[2]] = kafkajs };
        SteadyWriter[] writers = [.. local.Values, anywhere];

        var waits = new List<(string Name, TimeSpan Wait)>();
        var failovers = new List<TimeSpan>();
        var kept = new HashSet<string>();
        var (home, returned) = (All[0], All[2]);
        for (var i = 0; i < kills; i++)
        {
            await MirroredAsync(regions, home);
            foreach (var writer in writers)
            {
                await writer.ContinuesAsync(100, regions.Logs);
            }

            // Every second time, the next home is the region that was killed last.
            var next = i % 2 == 1 ? returned : All.Single(region => region != home && region != returned);

            // If the old home is cut off, only it has the last records. If the next home is cut off, the third region has them too. Every third time, no region is cut off.
            var cutOff = (i % 3) switch { 0 => home, 1 => next, _ => null };
            if (cutOff is not null)
            {
                await regions.CutOffAsync(cutOff);
                await local[home].ContinuesAsync(Backlog, regions.Logs);
            }

            await regions.KillAsync(home);
            if (cutOff == next)
            {
                // A failover needs a majority of the control nodes.
                await regions.JoinAsync(next);
                await regions.ControlLeaderAsync(next, lost: home);
            }

            var copied = await Replicas.EndsAsync(regions.Gateway(next), Topic, Partitions, regions.Logs);
            var started = Stopwatch.GetTimestamp();
            var moves = await regions.FedAsync(next, "failover", "--no-clients", "--region", home, "--to", next, "--accept-loss", "-o", "json");
            var asked = Stopwatch.GetElapsedTime(started);
            var report = JsonSerializer.Deserialize(moves, MoveJson.Default.MoveList)!.Moves.Single(static move => move.Topic == Topic);
            Assert.Equal(("done", next), (report.State, report.To));
            failovers.Add(TimeSpan.FromMilliseconds(report.TookMs!.Value));

            // Before the decision, control asks the lost region what it has, and may have to elect a leader.
            var decided = started + (long)((asked - failovers[^1]).TotalSeconds * Stopwatch.Frequency);
            var before = waits.Count;
            foreach (var writer in writers.Where(writer => writer != local[home]))
            {
                waits.Add((writer.Name, await writer.LongestWaitAsync(decided, regions.Logs)));
            }

            output.WriteLine(
                $"{home} was killed, after {cutOff ?? "no region"} had been cut off. fed failover took {asked.TotalSeconds:F1} s. After the decision, writes continued within: " +
                string.Join(", ", waits[before..].Select(static wait => $"{wait.Wait.TotalSeconds:F1} s ({wait.Name})")));

            if (cutOff == home)
            {
                await regions.JoinAsync(home);
            }

            await regions.StartAsync(home);
            var known = await regions.WaitForMoveAsync(next, Topic, static move => move.Loss is "kept" or "none");
            var missing = Missing(regions, report, known, copied);
            Assert.True(missing.Count > 0 || cutOff is null, $"{next} lacked no record, although {cutOff} was cut off while {Backlog} records were written");
            kept.UnionWith(missing);
            (home, returned) = (next, home);
        }

        await MirroredAsync(regions, home);
        foreach (var writer in writers)
        {
            await writer.StopAsync();
        }

        output.WriteLine($"after the decision, the new home accepted writes within: {Durations.Describe(failovers)}");
        foreach (var client in waits.GroupBy(static wait => wait.Name, static wait => wait.Wait))
        {
            output.WriteLine($"after the decision, {client.Key} could write within: {Durations.Describe(client)}");
        }

        var records = Replicas.ReadAll(regions.Gateway(home), Topic, Partitions);
        foreach (var mirror in All.Where(region => region != home))
        {
            Assert.Equal(records, Replicas.ReadAll(regions.Gateway(mirror), Topic, Partitions, records.Count));
        }

        var lost = writers.SelectMany(static writer => writer.Written).Select(static record => record.Value).Except(records.Select(static record => record.Value)).ToList();
        output.WriteLine($"{records.Count} records, {kept.Count} others in the loss reports, {lost.Count} of them acknowledged");
        Assert.Empty(lost.Except(kept));

        // No partition has a record twice, or an application's records in another order.
        foreach (var written in records.GroupBy(static record => (record.Partition, Writer: record.Value.Split('.')[0]), static record => SteadyWriter.NumberOf(record.Value)))
        {
            Assert.Equal(written.Distinct().Order(), written);
        }
    }

    /// <summary>
    /// Compares the loss report of a failover with the records that only the killed home had, and with the lag of the next home's mirror when the old home was killed. Returns
    /// these records.
    /// </summary>
    /// <param name="report">The report at the failover.</param>
    /// <param name="known">The report after the killed home has returned and has shown what it had.</param>
    /// <param name="copied">The end offsets of the next home's mirror after the old home was killed.</param>
    private List<string> Missing(RegionTrio regions, MoveResource report, MoveResource known, List<long> copied)
    {
        var (killed, expected, had) = (report.From, report.AtRisk!, known.AtRisk!.ToDictionary(static range => range.Partition));
        Assert.Empty(had.Keys.Except(expected.Select(static range => range.Partition)));
        var lag = 0L;
        foreach (var reported in expected)
        {
            // The reported range begins at the first missing record, and does not go beyond the end of the killed home's log.
            var actual = had.GetValueOrDefault(reported.Partition) ?? reported with { To = reported.From };
            Assert.Equal(reported.From, actual.From);
            Assert.True(reported.To <= actual.To, $"the report says {reported}, but {killed} had only {actual}");
            lag += actual.To - copied[reported.Partition];
        }

        var (atRisk, count) = (expected.Sum(static range => range.To - range.From), had.Values.Sum(static range => range.To - range.From));
        output.WriteLine(
            $"{killed} was killed when {report.To} lacked {lag} records. The loss report had {atRisk} records at the failover, and {count} after {killed} had returned. "
            + $"The last message from {killed} came {report.SilentMs} ms before the failover");
        Assert.True(atRisk <= lag && count <= lag, $"the loss report has more than the {lag} records that {report.To} lacked");
        if (known.Fork is null)
        {
            Assert.Equal(0, count);
            return [];
        }

        var records = Replicas.ReadAll(regions.Gateway(killed), known.Fork, Partitions);
        Assert.Equal(count, records.Count);
        return records.ConvertAll(static record => record.Value);
    }

    /// <summary>Waits until both other regions follow the home, and all regions vote in the control quorum.</summary>
    private static async Task MirroredAsync(RegionTrio regions, string home)
    {
        await regions.WithAllVotersAsync(home);
        await regions.WithAllTopicsAsync(home);
        await regions.UntilAsync(
            home,
            $"/v1/mirrors?topic={Topic}",
            text => JsonSerializer.Deserialize(text, ControlJson.Default.MirrorList)!.Mirrors
                .Count(mirror => mirror.Source == home && mirror.State == "following") == (All.Count - 1) * Partitions,
            "had two mirrors that follow it");
    }
}
