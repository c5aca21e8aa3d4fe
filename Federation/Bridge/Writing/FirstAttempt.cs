using Federation.Bridge.Sessions;
using Federation.Core.Routing;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Bridge.Writing;

/// <summary>
/// Finds out over how many partitions a request with an idempotency key divides its records. A partition recognizes only what it has
/// stored itself, so all attempts have to use the number of the first one. See docs/decisions/0025-http-and-grpc.md.
/// </summary>
internal static class FirstAttempt
{
    /// <summary>
    /// The number that a stored attempt has used, or else the present one. Null if the request has to use the plain sequence number.
    /// Throws <see cref="ProblemException"/> if a partition that may have the key does not answer, or if there are too many.
    /// </summary>
    /// <param name="known">How many partitions the topic has at least.</param>
    /// <param name="cannotSearch">Called if the brokers do not know this question, as those of Apache Kafka.</param>
    public static async Task<int?> PartitionsAsync(
        GatewayConnection connection, string topic, int known, KeyedProducer keyed, Action cannotSearch, CancellationToken cancel)
    {
        if (known > KeyedProducer.MaxPartitions)
        {
            throw ProblemKind.Refused.Error(
                $"{TopicCalls.Describe(topic)} has more than {KeyedProducer.MaxPartitions} partitions, so a request with an idempotency "
                + "key has to name the partition of each record");
        }

        var request = new DescribeProducersRequest
        {
            Topics = [new() { Name = topic, PartitionIndexes = [.. Enumerable.Range(0, known)], KeyedProducerId = keyed.IdOf(0) }],
        };
        var response = await connection.AskAsync<DescribeProducersRequest, DescribeProducersResponse>(request, 0, 0, cancel)
            .ConfigureAwait(false);
        var answers = response.Topics.SelectMany(static answered => answered.Partitions).ToList();
        var present = answers.Select(static answer => answer.TopicPartitions).DefaultIfEmpty().Max();
        if (answers.Select(answer => keyed.PartitionsIn(answer.KeyedLastSequence)).Where(count => count <= present).Max() is { } stored)
        {
            return stored > 0 ? stored : null;
        }

        if (answers.Find(static answer => answer.ErrorCode != 0) is { ErrorCode: var error })
        {
            // The leader may not know a new topic or partition yet. The metadata tells whether the topic was deleted.
            if (error == (short)ErrorCode.UnknownTopicOrPartition)
            {
                await connection.FindAsync(topic, cancel).ConfigureAwait(false);
                error = (short)ErrorCode.LeaderNotAvailable;
            }

            // The write is refused too, and has the better message.
            var problem = KafkaErrors.ProblemOf(error, TopicCalls.Describe(topic));
            return problem.Kind == ProblemKind.Forbidden ? null : throw new ProblemException(problem);
        }

        if (answers.Count < known || answers.Exists(static answer => answer.TopicPartitions == 0))
        {
            cannotSearch();
            return null;
        }

        return present <= known ? known
            : await PartitionsAsync(connection, topic, present, keyed, cannotSearch, cancel).ConfigureAwait(false);
    }
}
