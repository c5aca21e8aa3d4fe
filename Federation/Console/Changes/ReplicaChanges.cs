using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Changes which brokers of one of this region's clusters have the replicas and lead them.</summary>
internal static class ReplicaChanges
{
    /// <summary>A cluster takes too long to accept more.</summary>
    private const int MovesAtOnce = 1000;

    public static async Task<Change> BalanceAsync(Visit visit, Form form)
    {
        var cluster = visit.Need("cluster");
        var state = await visit.Api.GetAsync(ClusterCalls.Describe(cluster: cluster));
        var body = new MoveReplicasBody
        {
            Without = BrokersOf(form, state, "Brokers that lose all replicas", "For example before you remove them."),
            Replicas = ReplicasOf(form),
        };
        const string Description = "This moves replicas until the brokers have about equally many bytes.";
        return new($"Balance the cluster {cluster}", Description, "Move replicas", Address.Cluster(cluster))
        {
            Command = BalanceOf(cluster).With("--without", string.Join(',', body.Without ?? [])).With("--replicas", body.Replicas),
            IsOfFederation = true,
            Preview = () => MoveAsync(visit, body with { DryRun = true }, cluster),
            Run = () => MoveAsync(visit, body, cluster),
        };
    }

    public static async Task<Change> ReassignAsync(Visit visit, Form form)
    {
        var (tenant, topic) = (visit.Need("tenant"), visit.Need("topic"));
        var state = await visit.Api.GetAsync(ClusterCalls.Describe(topic, tenant));
        var brokers = BrokersOf(form, state, "Brokers", "They have the replicas afterwards. If you choose none, all do.");
        var body = new MoveReplicasBody { Tenant = tenant, Topic = topic, Brokers = brokers, Replicas = ReplicasOf(form) };
        var description = $"This spreads the topic's replicas evenly over brokers of {visit.Region}, or changes their number.";
        return new($"Reassign the replicas of {topic}", description, "Move replicas", Address.Topic(tenant, topic, "partitions"))
        {
            Command = new FedCommand("topic reassign", topic).With("--tenant", tenant).With("--brokers", string.Join(',', brokers ?? []))
                .With("--replicas", body.Replicas),
            IsOfFederation = true,
            Preview = () => MoveAsync(visit, body with { DryRun = true }, cluster: null),
            Run = () => MoveAsync(visit, body, cluster: null),
        };
    }

    public static Change Cancel(Visit visit)
    {
        var cluster = visit.Need("cluster");
        return new($"Cancel the moves in {cluster}", "The replicas stay where they were.", "Cancel moves", Address.Cluster(cluster))
        {
            Command = BalanceOf(cluster).WithFlag("--cancel"),
            IsOfFederation = true,
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(ClusterCalls.CancelMoves(cluster: cluster));
                return Outcome.Of(answer, $"Cancelled {Show.Count(answer.Value.Moves.Length, "move")}");
            },
        };
    }

    public static Change ElectLeaders(Visit visit)
    {
        var cluster = visit.Need("cluster");
        const string Description = "Each partition gets its preferred leader, if that is in sync. The command also moves replicas first.";
        return new($"Elect the leaders of {cluster}", Description, "Elect leaders", Address.Cluster(cluster))
        {
            Command = BalanceOf(cluster),
            IsOfFederation = true,
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(ClusterCalls.ElectLeaders(cluster: cluster));
                return Outcome.Of(answer, "The election is done")
                    .WithTable("Broker|State|Leaders", answer.Value.Brokers, static broker => [broker.Id, broker.State, broker.Leads]);
            },
        };
    }

    public static Change SetMinInSync(Visit visit, Form form)
    {
        var cluster = visit.Need("cluster");
        var value = form.Number("value", "In-sync replicas", "All partitions need at least so many replicas first.", "2");
        if (value is null)
        {
            form.Refuse("the field In-sync replicas is empty");
        }

        const string Description = "Writes with acks=all need so many replicas, unless their topic has a value of its own. "
            + "The command first gives each partition REPLICAS replicas.";
        return new($"Set min.insync.replicas of {cluster}", Description, "Set minimum", Address.Cluster(cluster))
        {
            Command = BalanceOf(cluster).With("--replicas", "REPLICAS").With("--min-insync-replicas", value),
            IsOfFederation = true,
            Run = async () => Outcome.Of(await visit.Api.SendAsync(ClusterCalls.SetMinInSync(value!.Value, cluster)), "The minimum is set"),
        };
    }

    private static FedCommand BalanceOf(string cluster) => new FedCommand("cluster balance").With("--cluster", cluster);

    private static int? ReplicasOf(Form form) => form.Number("replicas", "Replicas of each partition", "Empty: as many as now.");

    private static int[]? BrokersOf(Form form, ClusterResource cluster, string label, string hint)
    {
        var ids = cluster.Brokers.ToDictionary(static broker => $"{broker.Id}", static broker => broker.Id);
        var chosen = form.Checks("broker", label, ids.Keys, hint);
        if (chosen.Except(ids.Keys).FirstOrDefault() is { } unknown)
        {
            form.Refuse($"the cluster has no broker {unknown}");
        }

        return chosen.Length == 0 ? null : [.. chosen.Select(id => ids.GetValueOrDefault(id))];
    }

    private static async Task<Outcome> MoveAsync(Visit visit, MoveReplicasBody body, string? cluster)
    {
        var list = (await visit.Api.SendAsync(ClusterCalls.MoveReplicas(body, MovesAtOnce, cluster))).Value;
        var partitions = Show.Count(list.Moves.Length, "partition");
        Outcome outcome = list switch
        {
            _ when body.DryRun => new($"{partitions} would move"),
            { Moves: [] } => new("No replica has to move"),
            { Begun: { } begun } => new($"Only {Show.Count(begun)} of {partitions} have begun to move")
            {
                IsComplete = false,
                Notes = ["Send this form again when they have moved."],
            },
            _ => new($"The cluster is moving {partitions}") { Notes = ["Its page shows the progress. Then elect the leaders there."] },
        };
        return outcome.WithTable("Partition|Replicas|Added|Removed", list.Moves, static move =>
            [$"{move.Topic}-{move.Partition}", Show.List(move.Replicas), Show.List(move.Adding), Show.List(move.Removing)]);
    }
}
