using System.Text;
using System.Text.RegularExpressions;
using Federation.Core.Recovery;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated;

/// <summary>Replaces the disks of brokers, and finds records in files without asking the product.</summary>
internal static partial class Disks
{
    /// <summary>No process runs meanwhile, so this is a snapshot.</summary>
    public static void BackUp(Machine machine)
    {
        var backup = new DirectoryInfo(BackupOf(machine));
        if (backup.Exists)
        {
            backup.Delete(recursive: true);
        }

        Copy(new(machine.BrokerFolder), backup);
    }

    public static bool HasBackup(Machine machine) => Directory.Exists(BackupOf(machine));

    public static void Replace(Machine machine, bool withBackup)
    {
        Directory.Delete(machine.BrokerFolder, recursive: true);
        if (withBackup)
        {
            Directory.Move(BackupOf(machine), machine.BrokerFolder);
        }
    }

    /// <summary>The ids of the records in a broker's partitions, without those in forks and in folders that it has put aside.</summary>
    public static HashSet<int> RecordsOf(Machine machine) =>
        [.. FoldersOf(machine).Where(static folder => Partition().IsMatch(Path.GetFileName(folder))).SelectMany(RecordsIn)];

    /// <summary>The same for all brokers of a cluster, with the records that only its bucket has.</summary>
    public static IEnumerable<int> RecordsOn(this World world, string cluster) =>
        world.BrokersOf(cluster).SelectMany(RecordsOf).Concat(RecordsIn(world.BucketOf(cluster)));

    /// <summary>The ids of the records in one topic of a broker, which may be a fork.</summary>
    public static IEnumerable<int> RecordsOfTopic(Machine machine, string clusterName) => FoldersOf(machine)
        .Where(folder => Path.GetFileName(folder).TrimEnd([.. "0123456789"]) == $"{clusterName}-").SelectMany(RecordsIn);

    /// <summary>The folders beside and including those of the partitions.</summary>
    public static string[] FoldersOf(Machine machine) =>
        Path.Combine(machine.BrokerFolder, "logs") is var logs && Directory.Exists(logs) ? Directory.GetDirectories(logs) : [];

    /// <summary>Whether one of the brokers has a topic's first partition.</summary>
    public static bool HaveTopic(IEnumerable<Machine> brokers, string clusterName) =>
        brokers.SelectMany(FoldersOf).Any(folder => Path.GetFileName(folder) == $"{clusterName}-0");

    /// <summary>Whether one of the brokers has a stamp.</summary>
    public static bool HaveStamp(IEnumerable<Machine> brokers, ClusterStamp stamp) => brokers.SelectMany(FoldersOf)
        .Where(static folder => Path.GetFileName(folder) == $"{ClusterStamp.Topic}-0")
        .SelectMany(static folder => Directory.GetFiles(folder, "*.log"))
        .Any(file => Encoding.Latin1.GetString(File.ReadAllBytes(file)).Contains($"{stamp.Run:N} {stamp.AtMs}", StringComparison.Ordinal));

    public static IEnumerable<int> RecordsIn(string folder) => Directory.GetFiles(folder, "*.log", SearchOption.AllDirectories)
        .SelectMany(static file => Write.IdsIn(Encoding.Latin1.GetString(File.ReadAllBytes(file))));

    private static string BackupOf(Machine machine) => $"{machine.Folder}.backup";

    private static void Copy(DirectoryInfo from, DirectoryInfo to)
    {
        to.Create();
        foreach (var folder in from.GetDirectories())
        {
            Copy(folder, new(Path.Combine(to.FullName, folder.Name)));
        }

        foreach (var file in from.GetFiles())
        {
            file.CopyTo(Path.Combine(to.FullName, file.Name));
        }
    }

    [GeneratedRegex(@"^demo\.[a-z-]+(\.[a-z]{2})?-\d+$")]
    private static partial Regex Partition();
}
