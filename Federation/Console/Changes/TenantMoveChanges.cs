using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Moves tenants between the clusters of a region.</summary>
internal static class TenantMoveChanges
{
    public static Change Begin(Visit visit, Form form)
    {
        var (tenant, cluster) = (visit.Need("tenant"), visit.Need("cluster"));
        var command = new FedCommand("tenant move", tenant).With("--to-cluster", cluster);
        var body = new MoveTenantBody
        {
            Cluster = cluster,
            MaxPauseMs = form.Duration("max-pause", "Longest pause of writes", "5s"),
            KeepOld = Flag("keep-old", "Keep the old copy", "One on Apache Kafka is always kept."),
            Replace = Flag("replace", "Replace an old copy", "First delete what an earlier move has left on the target."),
            ReplaceOutdated = Flag("replace-outdated", "Replace outdated topics", "Only those on Apache Kafka that cannot be continued."),
            TargetDefaults = Flag("target-defaults", "Use the target's defaults", "For auto.create.topics.enable and num.partitions."),
            AbortTransactions = Flag("abort-transactions", "Abort transactions that stay open", "That fences their producers."),
            TakeOver = Flag("take-over", "Copy nothing", "After a loss: continue with the topics that the target has."),
        };
        const string Description = "Its applications keep running, and its records keep their offsets.";
        return new($"Move {tenant} to the cluster {cluster}", Description, "Move tenant", Address.Tenant(tenant, "regions"))
        {
            Command = command.WithDuration("--max-pause", body.MaxPauseMs),
            IsOfFederation = true,
            Confirmation = tenant,
            Preview = () => SendAsync(visit, TenantMoveCalls.Begin(tenant, body with { DryRun = true }), "the tenant can move"),
            Run = () => SendAsync(visit, TenantMoveCalls.Begin(tenant, body), "The move has begun"),
        };

        bool Flag(string name, string label, string hint)
        {
            var isSet = form.Check(name, label, hint);
            command = command.WithFlag($"--{name}", isSet);
            return isSet;
        }
    }

    public static Change Cancel(Visit visit)
    {
        var (tenant, cluster) = (visit.Need("tenant"), visit.Need("cluster"));
        var description = $"The tenant stays where it is, and the copies on {cluster} are deleted.";
        return new($"Cancel the move of {tenant}", description, "Cancel move", ClusterChanges.Page)
        {
            Command = new FedCommand("tenant move", tenant).With("--to-cluster", cluster).WithFlag("--cancel"),
            IsOfFederation = true,
            Run = () => SendAsync(visit, TenantMoveCalls.Cancel(tenant, cluster), "The move is being cancelled"),
        };
    }

    public static Change CleanUp(Visit visit, Form form)
    {
        var (tenant, cluster) = (visit.Need("tenant"), visit.Need("cluster"));
        var accepts = form.Check("accept-loss", "Accept the loss of records", "Needed if clients have used the old copy since the move.");
        var isFinal = RemovalChanges.AcceptsNoWayBack(form);
        const string Description = "This deletes the topics and groups that a move has left there. It cannot be undone.";
        return new($"Delete the old copy of {tenant} on {cluster}", Description, "Delete old copy", ClusterChanges.Page)
        {
            Command = new FedCommand("tenant clean-up", tenant).With("--cluster", cluster).WithFlag("--accept-loss", accepts)
                .WithFlag("--no-way-back", isFinal),
            IsOfFederation = true,
            Confirmation = tenant,
            Preview = async () => await CopyAsync(TenantMoveCalls.List(tenant)) is { } copy
                ? new($"the old copy has {Show.Count(copy.Topics, "topic")}") { Notes = [Show.State(copy.State, copy.Problem)] }
                : new("there is no such copy"),
            Run = async () => await CopyAsync(TenantMoveCalls.DeleteOldCopy(tenant, cluster, accepts, isFinal)) is { } copy
                ? new("The old copy is not deleted yet") { IsComplete = false, Notes = [Show.State(copy.State, copy.Problem)] }
                : new("The old copy is deleted"),
        };

        async Task<OldCopyResource?> CopyAsync(ControlCall<TenantMoveList> call) =>
            Array.Find((await visit.Api.SendAsync(call)).Value.OldCopies, copy => (copy.Tenant, copy.Cluster) == (tenant, cluster));
    }

    private static async Task<Outcome> SendAsync(Visit visit, ControlCall<TenantMoveResource> call, string headline)
    {
        var answer = await visit.Api.SendAsync(call);
        return Outcome.Of(answer, headline, [answer.Value.Problem, .. answer.Value.Notes ?? []]).WithTable(
            "From|To|State|Topics|Records", [answer.Value], static move => [move.From, move.To, move.State, move.Topics, move.Records])
            with { Next = ("Watch the move", ClusterChanges.Page) };
    }
}
