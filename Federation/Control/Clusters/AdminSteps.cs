using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Control.Topics;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.Clusters;

/// <summary>Carries out <see cref="AdminCall"/>s on one cluster, with Kafka's public requests alone.</summary>
internal sealed class AdminSteps(LocalCluster cluster)
{
    // A broker shows a change a moment after the controller has accepted it.
    private const int MaxReadsAfterChange = 40;
    private static readonly TimeSpan ReadAgainAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>Throws <see cref="IOException"/> when the cluster does not answer.</summary>
    public async Task<AdminAnswer> RunAsync(AdminCall call, CancellationToken cancel)
    {
        try
        {
            if (call is AdminCall.Change change && WhyNotNow(change) is { } why)
            {
                throw RefusedException.Conflict(why);
            }

            return await cluster.AskAsync(end => AnswerAsync(call, end), cancel).ConfigureAwait(false);
        }
        catch (RefusedException e)
        {
            return new() { Refusal = e.Refusal };
        }
        catch (Exception e) when (e is not IOException && BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>This region's ledger may be newer than the caller's.</summary>
    private string? WhyNotNow(AdminCall.Change change)
    {
        var (image, (tenant, name)) = (cluster.Image, QualifiedName.Parse(change.Topic));
        if (!image.Holds(tenant))
        {
            return $"tenant {tenant} has just moved to another cluster; try again";
        }

        if (image.Topics.GetValueOrDefault(change.Topic) is { } topic && topic.HasReplicaIn(cluster.Region))
        {
            if (change is not AdminCall.DeleteRecords)
            {
                return $"topic {name} has just become a federated topic; try again";
            }

            if (topic.Home != cluster.Region || topic.Move is not null)
            {
                return $"the home of topic {name} is moving; try again when `fed moves` shows that it has ended";
            }
        }

        return MoveConflicts.WhyMoving(image, tenant);
    }

    private async Task<AdminAnswer> AnswerAsync(AdminCall call, CancellationToken cancel)
    {
        var calls = cluster.Groups.Open();
        await using (calls.ConfigureAwait(false))
        {
            // The broker that has answered last may be down.
            var brokers = (await calls.WithAnyBrokerAsync(() => calls.LayoutAsync([], cancel)).ConfigureAwait(false)).Brokers;
            return call switch
            {
                AdminCall.AlterTopic alter => await AlterAsync(alter, cancel).ConfigureAwait(false),
                AdminCall.DeleteTopic delete => await DeleteAsync(delete.Topic, cancel).ConfigureAwait(false),
                AdminCall.DeleteRecords delete =>
                    new() { Starts = await LogStarts.RaiseAsync(calls, delete, cancel).ConfigureAwait(false) },
                AdminCall.ReadPartitions(var topic) =>
                    new() { Partitions = await cluster.Admin.Inspector.PartitionsAsync(topic, cancel).ConfigureAwait(false) },
                AdminCall.ReadTopicSettings(var topic) =>
                    new() { Settings = await EffectiveSettings.OfTopicAsync(calls, topic, cancel).ConfigureAwait(false) },
                AdminCall.ReadBrokerSettings(var id) =>
                    new() { Settings = await EffectiveSettings.OfBrokerAsync(calls, id, cancel).ConfigureAwait(false) },
                AdminCall.ReadMembers(var group) => new()
                {
                    Members = await GroupMembers.ReadAsync(calls, brokers, cluster.Region, group, cluster.Image, cancel)
                        .ConfigureAwait(false),
                },
                _ => throw RefusedException.Invalid($"{call.GetType().Name} is not known here"),
            };
        }
    }

    /// <summary>The caller has validated the settings, so they come last.</summary>
    private async Task<AdminAnswer> AlterAsync(AdminCall.AlterTopic alter, CancellationToken cancel)
    {
        if (alter.Partitions is { } partitions)
        {
            Check(alter.Topic, await cluster.Admin.AddPartitionsAsync(alter.Topic, partitions, cancel).ConfigureAwait(false));
            await UntilShownAsync(alter.Topic, topic => topic?.Partitions >= partitions, cancel).ConfigureAwait(false);
        }

        var answer = await cluster.Admin.AlterSettingsAsync(alter.Topic, alter.Settings, validateOnly: alter.Settings.Count == 0, cancel)
            .ConfigureAwait(false);
        Check(alter.Topic, (answer.Error, answer.Message));
        return new() { Configs = answer.Configs.ToDictionary() };
    }

    private async Task<AdminAnswer> DeleteAsync(string name, CancellationToken cancel)
    {
        var (error, found) = await cluster.Admin.FindAsync(name, cancel).ConfigureAwait(false);
        Check(name, (error, null));
        Check(name, await cluster.Admin.DeleteAsync(found!.Id, cancel).ConfigureAwait(false));
        await UntilShownAsync(name, topic => topic?.Id != found.Id, cancel).ConfigureAwait(false);
        return new();
    }

    private async Task UntilShownAsync(string name, Func<ClusterTopic?, bool> isShown, CancellationToken cancel)
    {
        var reads = 0;
        while (reads++ < MaxReadsAfterChange && !isShown((await cluster.Admin.FindAsync(name, cancel).ConfigureAwait(false)).Topic))
        {
            await Task.Delay(ReadAgainAfter, cluster.Admin.Clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    private void Check(string topic, (ErrorCode Error, string? Message) result)
    {
        if (result.Error == ErrorCode.None)
        {
            return;
        }

        var (tenant, name) = QualifiedName.Parse(topic);
        var why = (result.Message ?? $"{result.Error}").Replace(topic, name, StringComparison.Ordinal);
        throw result.Error switch
        {
            ErrorCode.RequestTimedOut or ErrorCode.NotController or ErrorCode.KafkaStorageError => new IOException(why),
            ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId =>
                RefusedException.NotFound($"tenant {tenant} has no topic {name} in {cluster.Region}"),
            _ => RefusedException.Invalid($"{cluster.Region} refuses the change: {why}"),
        };
    }
}
