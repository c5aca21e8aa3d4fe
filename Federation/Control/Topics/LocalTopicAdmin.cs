using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>
/// Describes, changes and deletes topics that clients have created. They stay out of the ledger until they need a mirror, so their
/// clients can still delete them. Methods throw <see cref="RefusedException"/> or <see cref="IOException"/>. Thread-safe.
/// </summary>
internal sealed class LocalTopicAdmin(ControlNode control, IFederationView ledger, ControlOptions options)
{
    /// <summary>The command that makes the topic a federated one.</summary>
    public static FederationCommand.CreateTopic AdoptionOf(FederatedTopic topic, IEnumerable<string> mirrors) =>
        new(topic.Tenant.Name, topic.Name, topic.Partitions, topic.Home.Name, [.. mirrors], topic.Configs);

    public async Task<TopicResource> DescribeAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var peer = options.PeerOf(topic.Home) ?? throw new IOException(TopicStates.NotHere(topic.Home));
        var settings = await peer.ReadSettingsAsync([topic.ClusterName], cancel).ConfigureAwait(false);
        return settings.TryGetValue(topic.ClusterName, out var own) ? Describe(topic) with { Configs = own.ToDictionary() }
            : Describe(topic) with { Warnings = [$"the cluster of {topic.Home} does not describe the topic's settings"] };
    }

    /// <summary>Applies the rules that the ledger has for the partitions of federated topics.</summary>
    public async Task CheckPartitionsAsync(FederatedTopic topic, int partitions, CancellationToken cancel)
    {
        var tenant = topic.Tenant.Name;
        if (topic.IsSchemaLog)
        {
            throw RefusedException.Invalid($"{topic.Name} is the log of the schema registry, which needs exactly one partition");
        }

        if (partitions <= topic.Partitions || partitions > Limits.MaxPartitionsPerRequest)
        {
            throw RefusedException.Invalid(
                $"topic {topic.Name} has {topic.Partitions} partition(s); it can only get more, up to {Limits.MaxPartitionsPerRequest}");
        }

        if (PartitionQuota.LimitOf(ledger.Image, tenant) is not { } limit)
        {
            return;
        }

        var list = await control.LocalTopics.ListAsync(tenant, cancel, topic.Home).ConfigureAwait(false);
        var present = list.Unreachable is [var silent, ..] ? throw new IOException($"{silent.Region}: {silent.Reason}")
            : list.Local!.Select(other => (QualifiedName.Of(tenant, other.Name), other.Partitions));
        var used = PartitionQuota.TopicsOf(ledger.Image, name => name == tenant, present).Values.Sum();
        if (PartitionQuota.WhyRefused(tenant, limit, used, partitions - topic.Partitions) is { } why)
        {
            throw RefusedException.Forbidden(why);
        }
    }

    public async Task<ControlOutcome> AlterAsync(FederatedTopic topic, SettingChanges settings, int? partitions, CancellationToken cancel)
    {
        if (settings.Values.Count > 0 && await control.Settings.WhyNotAdoptedAsync(topic, settings, cancel).ConfigureAwait(false) is { } no)
        {
            return no;
        }

        var call = new AdminCall.AlterTopic(topic.ClusterName, settings.Values, partitions);
        var answer = await control.Admin.AskAsync(topic.Home, topic.Tenant.Name, call, cancel).ConfigureAwait(false);
        return Done(Describe(topic) with { Configs = answer.Configs, Partitions = partitions ?? topic.Partitions });
    }

    public async Task<ControlOutcome> DeleteAsync(FederatedTopic topic, CancellationToken cancel)
    {
        if (topic.IsSchemaLog)
        {
            throw RefusedException.Invalid($"{topic.Name} is the log of a schema registry: its records are the tenant's schemas");
        }

        var call = new AdminCall.DeleteTopic(topic.ClusterName);
        await control.Admin.AskAsync(topic.Home, topic.Tenant.Name, call, cancel).ConfigureAwait(false);
        return Done(Describe(topic) with { State = "deleted" });
    }

    private static ControlOutcome Done(TopicResource topic) => new(FederationError.None, null, topic, IsComplete: true);

    private static TopicResource Describe(FederatedTopic topic) => new()
    {
        Tenant = topic.Tenant.Name, Name = topic.Name, Partitions = topic.Partitions, Home = topic.Home.Name, Mirrors = [],
        FencingEpoch = 0, Configs = [], State = "local",
    };
}
