using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Hosting;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The current release can read everything that earlier releases stored. Each `Stored/format-N.tar.gz` is the data folder of `fed up` with two regions after a
/// clean stop. `format-N.txt` lists what the release that wrote the folder served from it. When a release changes the stored data, add archives of its format:
/// set it in <see cref="A_federation_is_stored"/> and run `dotnet test --project Tests/World -c Release -- --explicit only --filter-method "*A_federation_is_stored"`.
/// </summary>
public sealed class StoredDataTests
{
    /// <summary>The options of `fed up` that the first line of a text may have, as in `brokers 3`.</summary>
    private static readonly string[] Sizes = ["brokers", "clusters"];

    /// <summary>The control ledger as a backup, and as a node of a control quorum stores it.</summary>
    private static readonly (string Backup, string Quorum) Copies = ("control.backup", "control-quorum");

    /// <summary>Only .ci/long reads these. CI reads one archive of each release.</summary>
    private static readonly string[] Between = ["format-2-brokers", "format-3"];

    public static IEnumerable<TheoryDataRow<string>> Formats =>
        Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "Stored"), "*.tar.gz")
            .Select(static file => Path.GetFileName(file)[..^".tar.gz".Length]).Order(StringComparer.Ordinal)
            .Select(static format => new TheoryDataRow<string>(format) { Explicit = Between.Contains(format) });

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Everything_is_served_as_by_the_release_that_stored_it(string format)
    {
        var stored = Path.Combine(AppContext.BaseDirectory, "Stored", format);
        var expected = await File.ReadAllTextAsync($"{stored}.txt");
        var size = Sizes.Contains(expected.Split(' ')[0]) ? expected.Split('\n')[0] : "";
        await using var federation = NewFederation(size);
        await ExtractAsync(stored, federation);
        CheckControlCopies(federation.DataFolder, int.Parse(format.Split('-')[1], CultureInfo.InvariantCulture));
        await federation.StartAsync();
        var asked = ContentsAsked.By(expected);
        Assert.Equal(expected, await DescribeAsync(federation, size, asked));

        // New data is stored beside the old data, and both can be read after a restart.
        await federation.CreateTopicAsync("added-later");
        var before = await DescribeAsync(federation, size, asked);
        Assert.Equal(0, await federation.StopAsync());
        await federation.StartAsync();
        Assert.Equal(before, await DescribeAsync(federation, size, asked));
    }

    /// <summary>These archives are from the releases themselves. The script beside them reads everything, and then writes.</summary>
    [Theory]
    [InlineData("d0d43aa")]
    [InlineData("a2b5186", Explicit = true)]
    [InlineData("0d9d5c4", Explicit = true)]
    [InlineData("a166259", Explicit = true)]
    public async Task The_archive_of_a_release_gives_the_lines_that_the_release_gave(string release)
    {
        var (stored, python) = (RealParts.SharedFile($"data/stored/{release}"), RealParts.PythonWith("confluent_kafka"));
        var file = Path.Combine(stored, "options");
        var options = File.Exists(file) ? await File.ReadAllTextAsync(file) : "--set offsets.retention.minutes=50000000";
        await using var federation = new FederationProcess(["eu", "us"], options.Trim().Split(' '));
        await ExtractAsync(Path.Combine(stored, "stopped"), federation);
        await federation.StartAsync();
        var read = await Run.AsyncOk(python, [Path.Combine(stored, "..", "dataset.py"), "read", $"{federation.PortOffset}", stored]);
        var expected = await File.ReadAllLinesAsync(Path.Combine(stored, "expected.jsonl"));
        var lines = read.TrimEnd().Split('\n');
        Assert.True(
            expected.SequenceEqual(lines),
            $"missing:\n{string.Join('\n', expected.Except(lines))}\nunexpected:\n{string.Join('\n', lines.Except(expected))}");
    }

    [Theory(Explicit = true)]
    [InlineData("format-3")]
    public async Task Committed_offsets_and_schemas_survive_the_log_cleaner(string format)
    {
        var stored = Path.Combine(AppContext.BaseDirectory, "Stored", format);
        var expected = await File.ReadAllTextAsync($"{stored}.txt");
        await using var federation = NewFederation(
            "", "--set", "log.cleaner.backoff.ms=100", "--set", "log.cleaner.max.compaction.lag.ms=3600000", "--set", "log.cleaner.delete.retention.ms=0");
        await ExtractAsync(stored, federation);
        string[] Folders(string topic) => Directory.GetDirectories(federation.DataFolder, $"{topic}-*", SearchOption.AllDirectories);
        static bool IsCleaned(string folder) => File.Exists(Path.Combine(folder, "cleaner-checkpoint"));
        var offsets = Folders("__consumer_offsets");
        Assert.NotEmpty(offsets);

        // The coordinators and registries read their logs again after the cleaner.
        await federation.StartAsync();
        await Wait.UntilAsync(() => Task.FromResult(offsets.All(IsCleaned)), () => $"the offsets are not compacted\n{federation.Output}");
        Assert.Equal(0, await federation.StopAsync());
        await federation.StartAsync();
        Assert.Equal(expected, await DescribeAsync(federation, "", ContentsAsked.By(expected)));
        Assert.Equal([false, false], Folders("demo._schemas").Select(IsCleaned));
    }

    /// <summary>Writes an archive and its text to the source folder, from where the next build takes them.</summary>
    [Theory(Explicit = true)]
    [InlineData("format-15-clusters", "clusters 2")]
    public async Task A_federation_is_stored(string format, string size)
    {
        await using var federation = NewFederation(size, "--set", "log.cleaner.backoff.ms=100");
        await federation.StartAsync();
        var filled = new StoredFederation(federation);
        var asked = await (size.StartsWith("clusters", StringComparison.Ordinal) ? filled.FillClustersAsync() : filled.FillAsync());
        Assert.Equal(0, await federation.StopAsync());
        StoreSignIn(federation);
        await federation.StartAsync();
        var cutPower = await filled.WriteToJournalAsync();
        var contents = await DescribeAsync(federation, size, asked);
        await federation.KillAsync();
        cutPower();

        var ledger = ControlRecovery.Read(Path.Combine(federation.DataFolder, "control"), "eu", Clock.System);
        ControlRecovery.Save(ledger, Path.Combine(federation.DataFolder, Copies.Backup));
        ControlRecovery.Begin(Path.Combine(federation.DataFolder, Copies.Quorum), "eu", new Uri("http://127.0.0.1:1"), ledger, Clock.System);

        var target = Path.Combine(Path.GetDirectoryName(ScriptClient.Folder)!, "Stored", format);

        // TarFile leaves out the hidden folder that belongs to a journal.
        await Run.AsyncOk("tar", ["-czf", $"{target}.tar.gz", "-C", federation.DataFolder, "."]);
        await File.WriteAllTextAsync($"{target}.txt", contents);
        TestContext.Current.TestOutputHelper?.WriteLine($"{target}.tar.gz has {new FileInfo($"{target}.tar.gz").Length} bytes");
    }

    /// <summary>Writes a rule and a sign-in into the ledger of a stopped federation. The API would need an identity provider.</summary>
    private static void StoreSignIn(FederationProcess federation)
    {
        using var ledger = ControlStore.Open(Path.Combine(federation.DataFolder, "control"), Clock.System);
        var person = new ProvenIdentity("company", "https://login.invalid", "17", "alice@example.com", ["sub=17", "groups=team"]);
        FederationCommand[] commands =
        [
            new FederationCommand.ChangeSignInRules([new("team", "company", ["groups=team"], true, false, ["demo"])], []),
            new FederationCommand.BeginSignIn(new(new('a', 64), person, "fed", Clock.System.WallMs, ExpiresMs: 4_000_000_000_000)),
        ];
        Assert.All(commands, command => Assert.Equal(FederationError.None, ledger.Execute(command).Error));
    }

    /// <summary>Keeps old records and offsets, which would otherwise expire at once.</summary>
    private static FederationProcess NewFederation(string size, params string[] more) =>
        new(["eu", "us"], [.. size.Length == 0 ? [] : $"--{size}".Split(' '), "--set", "offsets.retention.minutes=50000000", "--set", "log.retention.ms=-1", .. more]);

    private static async Task ExtractAsync(string stored, FederationProcess federation)
    {
        await using var archive = new GZipStream(File.OpenRead($"{stored}.tar.gz"), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, federation.DataFolder, overwriteFiles: true);
    }

    private static async Task<string> DescribeAsync(FederationProcess federation, string size, ContentsAsked asked) =>
        (size.Length == 0 ? "" : $"{size}\n") + await FederationContents.DescribeAsync(federation, asked);

    /// <summary>A backup and a node of a control quorum can be read, and have the same state as the ledger from which they were made.</summary>
    private static void CheckControlCopies(string folder, int format)
    {
        if (File.Exists(Path.Combine(folder, Copies.Backup)))
        {
            var ledger = ControlRecovery.Read(Path.Combine(folder, "control"), "eu", Clock.System);
            string[] matching = format < 15 ? [] : ["team"];
            Assert.Equal(matching, ledger.Image.SignIns.Values.SelectMany(signIn => ledger.Image.SignInRules.Values
                .Where(rule => rule.Claims.All(signIn.Identity.Claims.Contains)).Select(static rule => rule.Name)));

            // The log has the deletions of topics. Snapshots have them from format 15 on.
            ledger = format < 15 ? ledger with { Image = ledger.Image with { DeletedTopics = [] } } : ledger;
            Assert.Equal(TextOf(ledger), TextOf(ControlRecovery.Load(Path.Combine(folder, Copies.Backup))));

            // A recovery made the quorum. From format 9 on, that reserves fencing epochs and keeps the data of deleted tenants.
            var recovered = format < 9 ? ledger : ledger with { Image = RepairRules.AfterRestore(ledger.Image) };
            Assert.Equal(TextOf(recovered), TextOf(ControlRecovery.Read(Path.Combine(folder, Copies.Quorum), "eu", Clock.System)));
        }

        string TextOf(ControlBackup backup)
        {
            var file = Path.Combine(folder, "text");
            ControlRecovery.Save(backup with { TakenMs = 0, Entries = 0, Unconfirmed = 0 }, file);
            return File.ReadAllText(file);
        }
    }
}
