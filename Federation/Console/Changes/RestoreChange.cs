using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Rebuilds the topics of one of this region's clusters from its bucket.</summary>
internal static class RestoreChange
{
    public static Change Describe(Visit visit, Form form)
    {
        var cluster = visit.Need("cluster");
        var body = new RestoreBody
        {
            Cluster = cluster,
            Tenant = form.Text("tenant", "Tenant", "Empty: all tenants, or demo if you name topics."),
            Topics = form.Words("topics", "Topics", "Names or ids. Empty: all federated ones that the cluster lacks.", "orders, refunds"),
            TakeOver = form.Check("take-over", "Take the bucket over", "The cluster that has it now must be lost for good."),
            SplitTransactions = form.Check(
                "split-transactions", "Also restore topics with transactions", "The bucket may have only a part of the last ones."),
        };
        const string Description = "This rebuilds lost topics from the bucket, at their original offsets. Records that were not uploaded "
            + "are lost, and new records get their offsets. Reset the offsets of groups afterwards.";
        return new($"Restore topics of {cluster}", Description, "Restore topics", Address.Cluster(cluster))
        {
            Command = new FedCommand("restore", body.Topics ?? []).With("--cluster", cluster).With("--tenant", body.Tenant)
                .WithFlag("--take-over", body.TakeOver).WithFlag("--split-transactions", body.SplitTransactions),
            IsOfFederation = true,
            Confirmation = cluster,
            Preview = () => SendAsync(visit, body with { DryRun = true }),
            Run = () => SendAsync(visit, body),
        };
    }

    private static async Task<Outcome> SendAsync(Visit visit, RestoreBody body)
    {
        var report = (await visit.Api.SendAsync(ClusterCalls.Restore(body))).Value;
        var lacking = Array.FindAll(report.Topics, static topic => topic.State != "present");
        var good = lacking.Count(topic => topic.State == (body.DryRun ? "restorable" : "restored"));
        return new Outcome($"{(body.DryRun ? "this would restore" : "Restored")} {good} of {Show.Count(lacking.Length, "missing topic")}")
        {
            IsComplete = good == lacking.Length,
            Notes = report.OtherOwner is { } owner ? [$"Until now, the bucket has belonged to cluster {owner}."] : [],
        }.WithTable("Tenant|Topic|State|Last record (UTC)|Offsets known to be missing", lacking, static topic =>
        [
            topic.Tenant, topic.Name, Show.State(topic.State, topic.Reason),
            Show.Time(topic.Partitions.Max(static partition => partition.LastTimestampMs) ?? -1),
            topic.State == "lost" ? "all" : Show.Count(topic.Partitions.Sum(static at => at.Missing.Sum(static gap => gap.To - gap.From))),
        ]);
    }
}
