using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Adds, drains and removes the clusters of regions.</summary>
internal static class ClusterChanges
{
    public const string Page = "/console/clusters";

    /// <summary>If the address names a cluster, that one gets other addresses or credentials.</summary>
    public static async Task<Change> AddAsync(Visit visit, Form form)
    {
        var (isUpdate, regions) = (visit["cluster"] is not null, await visit.RegionsAsync());
        var name = visit["cluster"] ?? form.Required("name", "Name", example: "eu-2");
        var body = new AddClusterBody
        {
            Name = name,
            Update = isUpdate,
            Region = isUpdate ? null : form.OptionalChoice("region", "Region", "The one in which its brokers have started", regions),
            Bootstrap = form.Words("bootstrap", "Brokers", "Empty: those that fed run has started.", "kafka-1:9092, kafka-2:9092"),
            SecurityProtocol = form.OptionalChoice(
                "protocol", "Security protocol", isUpdate ? "As it is" : "None", ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]),
            SaslMechanism = form.OptionalChoice("mechanism", "SASL mechanism", "None", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]),
            Username = form.Text("username", "User name"),
            Password = form.Secret("password", "Password", "For OAuth, AWS IAM or a client certificate, use the command."),
            Authority = form.Area("authority", "CA certificates", "As PEM. Empty: those of the system.") is [_, ..] pem ? pem : null,
            Drain = !isUpdate && form.Check("drain", "Give it no new tenants yet"),
        };
        const string Description = "The region first checks the cluster, which has this product's brokers or those of Apache Kafka.";
        return new(isUpdate ? $"Update {name}" : "Add a cluster", Description, isUpdate ? "Update cluster" : "Add cluster", Page)
        {
            Command = new FedCommand("cluster add", name).With("--region", body.Region)
                .With("--bootstrap", string.Join(',', body.Bootstrap ?? []))
                .With("--command-config", body.SecurityProtocol is null ? null : "client.properties")
                .WithFlag("--drain", body.Drain).WithFlag("--update", isUpdate),
            IsOfFederation = true,
            Preview = () => SendAsync(visit, ClusterCalls.Add(body with { DryRun = true }), "the region can use the cluster"),
            Run = () => SendAsync(visit, ClusterCalls.Add(body), $"Cluster {name} is {(isUpdate ? "updated" : "added")}"),
        };
    }

    public static Change Drain(Visit visit)
    {
        var name = visit.Need("cluster");
        return new($"Drain the cluster {name}", "It gets no new tenants. Its tenants stay until you move them.", "Drain cluster", Page)
        {
            Command = new FedCommand("cluster drain", name),
            IsOfFederation = true,
            Run = () => SendAsync(visit, ClusterCalls.Drain(name)),
        };
    }

    public static Change CancelDrain(Visit visit)
    {
        var name = visit.Need("cluster");
        return new($"Stop draining {name}", "The cluster gets new tenants again.", "Stop draining", Page)
        {
            Command = new FedCommand("cluster drain", name).WithFlag("--cancel"),
            IsOfFederation = true,
            Run = () => SendAsync(visit, ClusterCalls.CancelDrain(name)),
        };
    }

    public static Change Remove(Visit visit, Form form)
    {
        var name = visit.Need("cluster");
        var accepts = form.Check(
            "accept-loss", "The cluster is lost for good", "Its tenants get other clusters, and only records with a mirror come back.");
        return new($"Remove the cluster {name}", "It must have no tenants. Nothing on the cluster is deleted.", "Remove cluster", Page)
        {
            Command = new FedCommand("cluster remove", name).WithFlag("--accept-loss", accepts),
            IsOfFederation = true,
            Confirmation = name,
            Preview = () => SendAsync(visit, ClusterCalls.Remove(name, accepts, dryRun: true), "the cluster can be removed"),
            Run = () => SendAsync(visit, ClusterCalls.Remove(name, accepts), $"Cluster {name} is removed"),
        };
    }

    /// <param name="headline">Null for the cluster's new state.</param>
    private static async Task<Outcome> SendAsync(Visit visit, ControlCall<ClusterChange> call, string? headline = null)
    {
        var answer = await visit.Api.SendAsync(call);
        var (cluster, tenants, notes) = answer.Value;
        return Outcome.Of(answer, headline ?? $"Cluster {cluster.Name} is {cluster.State}", notes)
            .WithTable("Tenant", tenants, static tenant => [tenant]);
    }
}
