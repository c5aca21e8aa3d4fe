using System.CommandLine;
using Federation.Cli.Records;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli.Clusters;

/// <summary>`fed cluster add`, `list`, `drain` and `remove`: which clusters the regions have.</summary>
internal static class MembershipCommands
{
    private static readonly string[] Columns = ["CLUSTER", "REGION", "KIND", "STATE", "TENANTS", "BROKERS", "PARTITIONS", "BOOTSTRAP"];
    private static readonly Argument<string> Name = new("name") { Description = "The cluster's name", CustomParser = RegionNames.Read };

    public static Command BuildList() => new Command("list", "The clusters of all regions, with their tenants and their load").Does(async (client, parsed, format, cancel) =>
    {
        var (list, code) = await client.SendAsync(ClusterCalls.List(), cancel).ConfigureAwait(false);
        Output.Print(list, ClusterJson.Default.MemberClusterList, format, Columns, list.Clusters.Select(Row), parsed.InvocationConfiguration.Output);
        foreach (var cluster in list.Clusters)
        {
            if ((cluster.Problem ?? (cluster.State == "reserved" ? $"its brokers have started; `fed cluster add {cluster.Name}` adds it" : null)) is { } remark)
            {
                Say(parsed, $"fed: cluster {cluster.Name}: {remark}");
            }
        }

        return Array.Exists(list.Clusters, static cluster => cluster.Problem is not null) ? ExitCode.Unreachable : code;
    });

    public static Command BuildAdd()
    {
        var region = new Option<string?>("--region") { Description = "Its region (default: the one in which `fed run` has started its brokers)", CustomParser = RegionNames.Read };
        var bootstrap = new Option<string?>("--bootstrap", "--bootstrap-server")
        {
            Description = "Some of its brokers as host:port, separated by commas (default: bootstrap.servers, or the brokers that `fed run` has started)",
        };
        var config = new Option<string?>("--command-config") { Description = "A Kafka client's properties file with the settings for TLS and SASL, for Java or librdkafka" };
        var drain = new Option<bool>("--drain") { Description = "Give it no new tenants yet" };
        var update = new Option<bool>("--update") { Description = "Give a cluster that is a member other addresses or credentials" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only check the cluster" };
        return new Command("add", "Checks a cluster of this product's brokers or of Apache Kafka from inside a region, and adds it. New tenants then go there too")
        {
            Name, region, bootstrap, config, drain, update, dryRun,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var settings = parsed.GetValue(config) is { } file ? ClientProperties.Read(file, warning => Say(parsed, $"fed: {warning}")) : new();
            var body = settings with
            {
                Name = parsed.GetValue(Name), Region = parsed.GetValue(region), Bootstrap = ClientProperties.Addresses(parsed.GetValue(bootstrap)) ?? settings.Bootstrap,
                Drain = parsed.GetValue(drain), Update = parsed.GetValue(update), DryRun = parsed.GetValue(dryRun),
            };
            var (change, code) = await client.SendAsync(ClusterCalls.Add(body), cancel).ConfigureAwait(false);
            Print(parsed, change, format, body.DryRun ? $"{change.Cluster.Region} can use the cluster; nothing was changed" : null);
            return code;
        });
    }

    public static Command BuildDrain()
    {
        var undo = new Option<bool>("--cancel") { Description = "Give the cluster new tenants again" };
        var move = new Option<bool>("--move") { Description = "Also move its tenants to the region's least loaded clusters, one after the other" };
        var drain = new Command("drain", "Gives a cluster no new tenants, and lists those that are left on it") { Name, undo, move };
        return TenantMoveCommands.WithOptions(drain).Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.GetValue(move) ? parsed.GetValue(undo) : TenantMoveCommands.HasOptions(parsed))
            {
                throw new CliException(parsed.GetValue(move) ? "--move and --cancel exclude each other" : "the options of moves need --move", ExitCode.Usage);
            }

            var call = parsed.GetValue(undo)
                ? ClusterCalls.CancelDrain(parsed.GetValue(Name)!) : ClusterCalls.Drain(parsed.GetValue(Name)!);
            var (change, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            if (parsed.GetValue(move))
            {
                code = await TenantMoveCommands.MoveAllAsync(client, parsed, change.Cluster.Name, change.Tenants, cancel).ConfigureAwait(false);
                (change, _) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            }

            var rows = change.Tenants.Select(tenant => new[] { tenant, change.Cluster.Name });
            Output.Print(change, call.Answer, format, ["TENANT", "CLUSTER"], rows, parsed.InvocationConfiguration.Output);
            Say(parsed, change.Cluster.State switch
            {
                "draining" => $"cluster {change.Cluster.Name} gets no new tenants; {change.Tenants.Length} {(change.Tenants.Length == 1 ? "is" : "are")} left on it",
                "active" => $"cluster {change.Cluster.Name} gets new tenants",
                var state => $"cluster {change.Cluster.Name} is {state}, so it gets no new tenants",
            });
            return code;
        });
    }

    public static Command BuildRemove()
    {
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "The cluster is lost for good: its tenants get other clusters, and only records with a mirror in another region come back",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show whether it can be removed, and which clusters its tenants would get" };
        return new Command("remove", "Removes a cluster without tenants from its region. Deletes nothing on the cluster")
        {
            Name, acceptLoss, dryRun,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var call = ClusterCalls.Remove(parsed.GetValue(Name)!, parsed.GetValue(acceptLoss), parsed.GetValue(dryRun));
            var (change, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Print(parsed, change, format, parsed.GetValue(dryRun) ? $"cluster {change.Cluster.Name} can be removed; nothing was changed"
                : $"cluster {change.Cluster.Name} is removed from {change.Cluster.Region}; nothing on it was deleted");
            return code;
        });
    }

    private static string[] Row(MemberClusterResource cluster) =>
    [
        cluster.Name, cluster.Region, cluster.Kind ?? "?", cluster is { Problem: not null, Brokers: null } ? $"{cluster.State}, unreachable" : cluster.State,
        $"{cluster.Tenants}", $"{(object?)cluster.Brokers ?? "?"}", $"{(object?)cluster.Partitions ?? "?"}",
        cluster.Bootstrap is { } brokers ? string.Join(',', brokers) : cluster.Name == cluster.Region ? "(default cluster)" : "-",
    ];

    private static void Print(ParseResult parsed, ClusterChange change, string format, string? result)
    {
        Output.Print(change, ClusterJson.Default.ClusterChange, format, Columns, [Row(change.Cluster)], parsed.InvocationConfiguration.Output);
        foreach (var line in change.Notes.Select(static note => $"fed: {note}").Append(result).OfType<string>())
        {
            Say(parsed, line);
        }
    }

    /// <summary>Brokers' error messages are passed on, so they are made safe for terminals.</summary>
    private static void Say(ParseResult parsed, string text) => parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Of(text));
}
