using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Broker.Node.Metadata;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>AlterHomes (private key 20008): changes the homes of many topics at once. See <see cref="AlterHomesRequest"/>.</summary>
/// <param name="single">Has the steps for each topic.</param>
internal sealed class AlterHomesApi(MetadataStore metadata, AlterHomeApi single) : Api<AlterHomesRequest, AlterHomesResponse>
{
    private const short OpenTransactions = (short)ErrorCode.ConcurrentTransactions;

    protected override async ValueTask<AlterHomesResponse?> HandleAsync(RequestContext context, AlterHomesRequest request)
    {
        var changes = request.Topics.Select(ChangeOf).Where(single.IsProven).ToList();
        ClusterReply.HomesAltered altered;
        try
        {
            var command = new ClusterCommand.AlterHomes(changes.ConvertAll(single.CommandOf));
            altered = (ClusterReply.HomesAltered)await metadata.ExecuteAsync(command).ConfigureAwait(false);
        }
        catch (ControllerUnavailableException e)
        {
            var refusal = new AlterHomeResponse { ErrorCode = (short)MetadataCommands.ErrorOf(e), ErrorMessage = e.Message };
            return new() { Topics = changes.ConvertAll(change => ResultOf(change, refusal)) };
        }
        catch (IOException)
        {
            // The caller then sends AlterHome for each topic, which reports the cause.
            return new();
        }

        var response = new AlterHomesResponse();
        foreach (var (change, reply) in changes.Zip(altered.Results))
        {
            // AlterHome waits for the replicas, and names open transactions.
            var finishing = single.FinishAsync(change, reply).AsTask();
            if (finishing.IsCompleted && await finishing.ConfigureAwait(false) is { ErrorCode: not OpenTransactions } answer)
            {
                response.Topics.Add(ResultOf(change, answer));
            }
        }

        return response;
    }

    private static AlterHomeRequest ChangeOf(AlterHomesRequest.TopicHome topic) => new()
    {
        TopicId = topic.TopicId,
        HomeRegion = topic.HomeRegion,
        FencingEpoch = topic.FencingEpoch,
        NeedsLease = topic.NeedsLease,
        LastFailover = topic.LastFailover,
        Proof = topic.Proof,
    };

    private static AlterHomesResponse.TopicResult ResultOf(AlterHomeRequest change, AlterHomeResponse answer) => new()
    {
        TopicId = change.TopicId, ErrorCode = answer.ErrorCode, ErrorMessage = answer.ErrorMessage, Partitions = answer.Partitions,
    };
}
