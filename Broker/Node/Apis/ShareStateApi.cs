using Broker.Core.Groups;
using Broker.Core.Sharing;
using Broker.Node.Groups;
using Broker.Node.Sharing;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>ShareState (private key 20030): other brokers read and write the state of share groups. See <see cref="ShareStateRequest"/>.</summary>
internal sealed class ShareStateApi(GroupCoordinator coordinator, ApiProofs proofs) : Api<ShareStateRequest, ShareStateResponse>
{
    protected override async ValueTask<ShareStateResponse?> HandleAsync(RequestContext context, ShareStateRequest request)
    {
        var isProven = proofs.Accepts(ApiKey.ShareState, request.Proof);
        var answers = await Task.WhenAll(request.Partitions.Select(asked => !isProven || !GroupStrings.Fits(asked.Topic)
            ? Task.FromResult(new ShareAnswer(ErrorCode.ClusterAuthorizationFailed))
            : ShareStateCalls.AskLocalAsync(
                coordinator, asked.GroupId, new(asked.Topic, asked.TopicId), asked.Index, new(asked.IsRead, asked.StartOffset, ShareState.Decode(asked.State), asked.WantsTurn)))).ConfigureAwait(false);
        return new()
        {
            Partitions = [.. answers.Select(static answer => new ShareStateResponse.PartitionResult
            {
                ErrorCode = (short)answer.Error,
                StartOffset = answer.StartOffset,
                State = answer.State?.Encode(),
                HasTurn = answer.HasTurn,
            })],
        };
    }
}
