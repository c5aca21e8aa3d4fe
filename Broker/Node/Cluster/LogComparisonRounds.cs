using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Metadata;
using Microsoft.Extensions.Logging;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

/// <summary>Carries out the <see cref="LogComparison"/> of a broker that starts.</summary>
internal sealed partial class LogComparisonRounds(ClusterMember member, MetadataStore metadata, BrokerOptions options)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    /// <summary>Brokers answer within <see cref="Apis.ClusterPeerApi.OpenLimit"/>, unless they are frozen or their machine has vanished.</summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Completes when the broker may be unfenced. Throws <see cref="BrokerStartException"/> if it lacks records, and the controller has not accepted that within the limit.
    /// </summary>
    public async Task RunAsync(ReplicaLogs logs, TimeSpan limit, CancellationToken cancel)
    {
        var (clock, start) = (options.Clock, options.Clock.Monotonic);
        var comparison = new LogComparison(options.NodeId, logs, member.Settings.Milliseconds("broker.session.timeout.ms"), limit, start);
        while (true)
        {
            var image = metadata.Image;
            var asked = comparison.Begin(image).Select(async question => (Broker: question.Key, Answer: await AskAsync(question.Key, question, cancel).ConfigureAwait(false)));
            foreach (var (broker, answer) in await Task.WhenAll(asked).ConfigureAwait(false))
            {
                if (answer is { ErrorCode: 0 })
                {
                    comparison.Heard(broker, ReplicaLogs.Reports(answer), clock.Monotonic);
                }
            }

            if (comparison.End(clock.Monotonic, out var yields))
            {
                return;
            }

            if (yields.Count > 0 && await YieldAsync(image, yields, cancel).ConfigureAwait(false) is { } why && clock.Monotonic - start > limit)
            {
                throw new BrokerStartException($"Other brokers have more records of {yields.Count} partitions, but the controller would elect this one: {why}");
            }

            await Task.Delay(Pause, clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Returns null if the broker does not answer.</summary>
    private async Task<ClusterPeerResponse?> AskAsync(int broker, IEnumerable<(PartitionReference, LogPosition)> logs, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(AnswerLimit);
        try
        {
            var request = new ClusterPeerRequest { ClusterId = member.ClusterId, NodeId = broker, Logs = ReplicaLogs.Question(logs) };
            return await member.AskAsync<ClusterPeerRequest, ClusterPeerResponse>(broker, request, 0, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or WireFormatException || (e is OperationCanceledException && !cancel.IsCancellationRequested))
        {
            return null;
        }
    }

    /// <summary>Returns why the controller has changed nothing; null if it has. The next round finds the partitions that it has refused.</summary>
    private async Task<string?> YieldAsync(ClusterImage image, IReadOnlyList<PartitionYield> yields, CancellationToken cancel)
    {
        try
        {
            var command = new ClusterCommand.YieldPartitions(options.NodeId, image.Brokers.GetValueOrDefault(options.NodeId)?.BrokerEpoch ?? -1, yields);
            var reply = (ClusterReply.Partitions)await metadata.ExecuteAsync(command).AsTask().WaitAsync(cancel).ConfigureAwait(false);
            if (reply.Results.Count(static result => result.State is not null) is > 0 and var count)
            {
                LogYielded(options.Logger, count);
                return null;
            }

            return (reply.Results is [var first, ..] ? first.Error : reply.Error).ToString();
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Other brokers have more records of {Count} partitions. This broker copies them before it can lead these partitions.")]
    private static partial void LogYielded(ILogger logger, int count);
}
