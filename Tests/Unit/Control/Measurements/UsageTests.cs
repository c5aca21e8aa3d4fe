using System.Text;
using Federation.Control;
using Federation.Control.Usage;
using Federation.Core.Health;
using Federation.Core.Usage;
using Hosting;
using Protocol.Contracts.Control;
using Tests.Unit.Control;

namespace Tests.Unit.Measurements;

/// <summary>How usage is counted, stored, copied and reported.</summary>
public sealed class UsageTests : IDisposable
{
    private const long DayMs = 86_400_000;
    private static readonly DateOnly First = new(2026, 12, 1);
    private static readonly long FirstMs = new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
    private readonly string _path = Directory.CreateTempSubdirectory("usage-").FullName;

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact]
    public async Task Nothing_is_counted_twice_whichever_processes_restart_and_copy_from_each_other()
    {
        var random = new Random(RandomSeed.Choose());
        UsageFolder[] folders = [Open("0"), Open("1"), Open("2")];
        UsageCounter[] counters = [Counter(), Counter(), Counter()];
        var expected = 0L;
        for (var step = 0; step < 60; step++)
        {
            var (one, other, bytes) = (random.Next(3), random.Next(3), random.Next(1, 1000));

            // The clock also goes back to an earlier day.
            folders[one].Put(counters[one].Add([("acme", new(bytes, 1, 0, 0, 0))], FirstMs + (random.Next(8) / 7 * DayMs))!);
            expected += bytes;
            await (random.Next(2) == 0 ? UsageCopies.SendAsync(folders[one], PeerOf(folders[other]), First, DateOnly.MaxValue, CancellationToken.None)
                : UsageCopies.FetchAsync(folders[one], PeerOf(folders[other]), First, DateOnly.MaxValue, CancellationToken.None));
            if (random.Next(12) == 0)
            {
                folders[one].Save();
                (folders[one], counters[one]) = (Open($"{one}"), Counter());
            }
        }

        var row = Assert.Single((await ReportAsync(folders[0], isTotal: true, byRegion: false, PeerOf(folders[1]), PeerOf(folders[2], "ap"))).Rows);
        Assert.Equal(new("2026-12", "acme", null, expected, 60, 0, 0, 0), row);
    }

    [Fact]
    public async Task Traffic_adds_up_and_storage_is_the_highest_sum_of_the_regions()
    {
        var folder = Open();
        void Note(string region, int day, string tenant, TenantUsage usage) => folder.Put(Counter(region).Add([(tenant, usage)], FirstMs + (day * DayMs))!);
        Note("eu", 0, "acme", new(10, 1, 5, 100, 7));
        Note("eu", 0, "acme", new(10, 1, 5, 120, 7));
        Note("us", 0, "acme", new(1, 1, 0, 100, 0));
        Note("eu", 30, "acme", new(0, 0, 0, 150, 9));
        Note("eu", 31, "acme", new(999, 0, 0, 0, 0));
        Note("eu", 0, "globex", new(999, 0, 0, 0, 0));
        Assert.Equal([new("2026-12-01", "acme", null, 21, 3, 10, 220, 7), new("2026-12-31", "acme", null, 0, 0, 0, 150, 9)], (await ReportAsync(folder, false, false)).Rows);
        Assert.Equal([new("2026-12", "acme", null, 21, 3, 10, 220, 9)], (await ReportAsync(folder, true, false)).Rows);
        Assert.Equal([new("2026-12", "acme", "eu", 20, 2, 10, 150, 9), new("2026-12", "acme", "us", 1, 1, 0, 100, 0)], (await ReportAsync(folder, true, true)).Rows);
    }

    [Fact]
    public async Task A_file_of_format_1_is_read_and_a_damaged_one_is_reported_until_a_copy_replaces_it()
    {
        var file = Path.Combine(Directory.CreateDirectory(Path.Combine(_path, "own", "2026-12-01")).FullName, "eu.ab12-1.7.json");
        await File.WriteAllTextAsync(file, """{"format":1,"tenants":{"acme":{"bytesIn":5,"recordsIn":4,"bytesOut":3,"storedBytes":2,"remoteBytes":1}}}""", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(file.Replace(".7.", ".6.", StringComparison.Ordinal), "an older version", TestContext.Current.CancellationToken);
        var copy = Open("copy");
        await UsageCopies.FetchAsync(copy, PeerOf(Open()), First, First, CancellationToken.None);
        await File.WriteAllTextAsync(file, """{"format":1,"tenants":{"acme":{"bytesIn":5""", TestContext.Current.CancellationToken);

        var (own, silent) = (Open(), new FakeRegion("us"));
        var damaged = await ReportAsync(own, false, false, silent);
        Assert.Empty(damaged.Rows);
        Assert.Equal(["us", "eu"], damaged.Unknown.Select(static region => region.Region));
        var repaired = await ReportAsync(own, false, false, PeerOf(copy));
        Assert.Equal((new UsageRow("2026-12-01", "acme", null, 5, 4, 3, 2, 1), 0), (Assert.Single(repaired.Rows), repaired.Unknown.Length));
    }

    [Fact]
    public void A_damaged_file_either_has_the_right_numbers_or_is_refused()
    {
        var (random, named) = (new Random(RandomSeed.Choose()), new SheetVersion(new(First, "eu", "a"), 1));
        var valid = UsageFile.Write(new(named.Id, 1, new Dictionary<string, TenantUsage> { ["acme"] = new(10, 20, 30, 40, 50) }));
        string[] texts = ["null", "{}", """{"format":2,"tenants":{}}""", """{"format":1,"tenants":null}""", """{"format":1,"tenants":{"acme":null}}""", """{"format":1,"tenants":{"acme":{}}}"""];
        Assert.All(texts, text => Assert.Throws<InvalidDataException>(() => UsageFile.Read(new MemoryStream(Encoding.UTF8.GetBytes(text)), named)));
        var otherDigit = Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(valid).Replace(":10,", ":90,", StringComparison.Ordinal));
        Assert.Throws<InvalidDataException>(() => UsageFile.Read(new MemoryStream(otherDigit), named));
        for (var run = 0; run < 300; run++)
        {
            var bytes = valid.ToArray();
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            Assert.True(Record.Exception(() => Assert.Equal(new(10, 20, 30, 40, 50), UsageFile.Read(new MemoryStream(bytes), named).Tenants["acme"])) is null or InvalidDataException);
        }
    }

    [Fact]
    public async Task A_region_whose_gateway_does_not_report_is_incomplete() => Assert.Equal(
        new("us", "its measurements are not available at the moment"),
        Assert.Single((await ReportAsync(Open(), false, false, new FakeRegion("us") { Measure = static _ => new() { Problem = "a gateway is down" } })).Unknown));

    [Fact]
    public void A_sheet_whose_names_are_no_file_names_is_not_stored()
    {
        var folder = Open();
        folder.Put(new(new(First, "eu", "../../x"), 1, new Dictionary<string, TenantUsage>()));
        Assert.Empty(folder.List(First, First));
    }

    [Fact]
    public void Sheets_that_cannot_be_saved_stay_in_memory()
    {
        var (folder, counter, blocker) = (Open(), Counter(), Path.Combine(_path, "own"));
        File.WriteAllText(blocker, "");
        folder.Put(counter.Add([("acme", new(1, 1, 0, 0, 0))], FirstMs)!);
        Assert.ThrowsAny<IOException>(folder.Save);
        File.Delete(blocker);
        folder.Save();
        folder.Put(counter.Add([("acme", new(1, 1, 0, 0, 0))], FirstMs)!);
        folder.Save();
        Assert.Null(counter.Add([("acme", TenantUsage.None)], FirstMs));
        Assert.Single(Directory.GetFiles(_path, "*", SearchOption.AllDirectories));
        Assert.Equal(2, Open().SumOf(First)[("acme", "eu")].BytesIn);
    }

    [Fact]
    public void Days_are_deleted_after_400_days_but_not_because_of_a_wrong_clock()
    {
        foreach (var day in Enumerable.Range(0, 403).Select(First.AddDays))
        {
            File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(_path, "own", $"{day:yyyy-MM-dd}")).FullName, "eu.a.1.json"), "");
        }

        Open().DeleteOld(First.AddDays(402));
        Assert.Equal(First.AddDays(2), Open().List(First, DateOnly.MaxValue).Min(static sheet => sheet.Id.Day));
        Open().DeleteOld(First.AddYears(20));
        Assert.Equal(400, Open().List(First, DateOnly.MaxValue).Count);
    }

    [Theory]
    [InlineData("acme", "acme")]
    [InlineData("=1+2", "\"'=1+2\"")]
    [InlineData("\t@x", "\"'\t@x\"")]
    [InlineData("-1", "\"'-1\"")]
    [InlineData("a,\"b\";=c", "\"a,\"\"b\"\";=c\"")]
    public void No_cell_of_the_csv_is_a_formula(string tenant, string cell) => Assert.Equal(
        $"period,tenant,region,bytes_in,records_in,bytes_out,stored_bytes,remote_bytes\r\n2026-12-01,{cell},,1,2,3,4,5\r\n",
        new UsageReport("2026-12", [new("2026-12-01", tenant, null, 1, 2, 3, 4, 5)], []).ToCsv());

    private static UsageCounter Counter(string region = "eu") => new(new(region), Guid.NewGuid());

    private static FakeRegion PeerOf(UsageFolder folder, string region = "us") => new(region) { Measure = call => UsageCopies.Answer(folder, call)! };

    [Fact]
    public void The_bytes_between_regions_and_zones_are_added_up_and_have_a_checksum()
    {
        var (counter, sent) = (new UsageCounter(new("eu"), Guid.NewGuid()), TenantUsage.None with { LinkBytes = 35, ZoneBytes = 4 });
        var sheet = counter.Add([("acme", sent), ("acme", sent)], wallMs: 0)!;
        var text = System.Text.Encoding.UTF8.GetString(UsageFile.Write(sheet));
        UsageSheet Read(string file) => UsageFile.Read(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(file)), new(sheet.Id, 1));
        Assert.Equal(70, Read(text).Tenants["acme"].LinkBytes);
        Assert.Equal(8, Read(text).Tenants["acme"].ZoneBytes);
        Assert.Equal(0, Read(text.Replace("\"zone", "\"unknown", StringComparison.Ordinal)).Tenants["acme"].ZoneBytes);
        Assert.Throws<InvalidDataException>(() => Read(text.Replace("\"zoneBytes\":8", "\"zoneBytes\":9", StringComparison.Ordinal)));
        Assert.Throws<InvalidDataException>(() => Read(text.Replace("\"linkBytes\":70", "\"linkBytes\":71", StringComparison.Ordinal)));
    }

    private static Task<UsageReport> ReportAsync(UsageFolder own, bool isTotal, bool byRegion, params FakeRegion[] others) => new UsageReports(new ControlOptions
    {
        Regions = () => [.. others.Select(static region => new Federation.Core.Regions.RegionAddresses(region.Region))],
        PeerOf = region => Array.Find(others, other => other.Region == region),
        Usage = own,
        Clock = Clock.System,
    }).ReportAsync(
        Federation.Core.Tenancy.Accounts.TenantDirectory.Initial, First, new Audience(["acme"]), isTotal, byRegion, CancellationToken.None);

    private UsageFolder Open(string name = "own") => new(Path.Combine(_path, name));
}
