using Broker.Core.Groups;
using Broker.Core.Sharing;
using Broker.Node.Groups;
using Broker.Node.Metadata;
using Broker.Node.Transactions;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Sharing;

/// <summary>Reads and writes the state of share groups at their coordinators, on this broker or on others. One for each broker. Thread-safe.</summary>
internal sealed class ShareStateCalls(BrokerOptions options, MetadataStore metadata, GroupCoordinator groups) : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Calls _calls = new(options, metadata);

    /// <summary>Asks this broker's coordinator.</summary>
    public static async Task<ShareAnswer> AskLocalAsync(GroupCoordinator groups, string groupId, TopicKey topic, int index, ShareCall call)
    {
        var reply = await groups.SubmitAsync(GroupType.Share, groupId, number => new GroupInput.AccessShareState(number, groupId, topic, index, call)).ConfigureAwait(false);
        return (reply as GroupReply.Shared)?.Answer ?? new(reply.Error);
    }

    /// <summary>Never throws, and ends within seconds.</summary>
    public async Task<ShareAnswer> CallAsync(string groupId, TopicKey topic, int index, ShareCall call)
    {
        var remote = new Call(groupId, topic, index, call);
        try
        {
            // Without a coordinator, this broker's shard gives the error, or creates the topic.
            var nodeId = groups.CoordinatorOf(groupId);
            if (nodeId < 0 || nodeId == options.NodeId)
            {
                return await AskLocalAsync(groups, groupId, topic, index, call).WaitAsync(Timeout, options.Clock.Provider).ConfigureAwait(false);
            }

            var errors = await _calls.CallAsync(nodeId, remote).WaitAsync(Timeout, options.Clock.Provider).ConfigureAwait(false);
            return errors[0] == ErrorCode.None ? remote.Answer! : new(errors[0]);
        }
        catch (TimeoutException)
        {
            remote.IsAbandoned = true;
            return new(ErrorCode.RequestTimedOut);
        }
    }

    public ValueTask DisposeAsync() => _calls.DisposeAsync();

    private sealed record Call(string GroupId, TopicKey Topic, int Index, ShareCall Value) : IPartitionCall
    {
        public IReadOnlyList<TopicPartition> Partitions { get; } = [new(Topic.Name, Index)];

        public bool IsAbandoned { get; set; }

        public ShareAnswer? Answer { get; set; }
    }

    private sealed class Calls(BrokerOptions options, MetadataStore metadata) : BatchedCalls<Call, ShareStateRequest, ShareStateResponse>(options, metadata, version: 0)
    {
        private readonly BrokerOptions _options = options;

        protected override ShareStateRequest Compose(IEnumerable<Call> calls) => new()
        {
            Proof = LinkProof.Of((_options.FederationSecret?.Invoke() ?? default).Span, ApiKey.ShareState),
            Partitions = [.. calls.Select(static call => new ShareStateRequest.AskedPartition
            {
                GroupId = call.GroupId,
                Topic = call.Topic.Name,
                TopicId = call.Topic.Id,
                Index = call.Index,
                IsRead = call.Value.IsRead,
                StartOffset = call.Value.StartOffset,
                State = call.Value.State.Encode(),
                WantsTurn = call.Value.WantsTurn,
            })],
        };

        protected override IEnumerable<(TopicPartition Partition, short Error)> Read(ShareStateResponse response, int position, Call call)
        {
            var result = response.Partitions[position];
            call.Answer = new((ErrorCode)result.ErrorCode, result.StartOffset, result.State.IsEmpty ? null : ShareState.Decode(result.State)) { HasTurn = result.HasTurn };
            return [(call.Partitions[0], result.ErrorCode)];
        }
    }
}
