using System.Buffers.Text;
using Federation.Bridge.Sessions;
using Hosting;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Bridge.Sharing;

/// <summary>A member of a share group, which subscribes to one topic (KIP-932). One owner. Members throw <see cref="ProblemException"/>.</summary>
internal sealed class ShareMember(string group, string topic, Guid topicId, Clock clock)
{
    private const short Version = 1;
    private const short FindVersion = 3;
    private const int Leaving = -1;

    /// <summary>The group assigns partitions some time after a member has joined. Until then, the member asks this often.</summary>
    private static readonly TimeSpan UnassignedInterval = TimeSpan.FromMilliseconds(200);

    private int _epoch;
    private Instant? _due;

    public string Group => group;

    public string Id { get; } = Base64Url.EncodeToString(Guid.NewGuid().ToByteArray());

    /// <summary>The partitions from which the member may fetch.</summary>
    public IReadOnlyList<int> Partitions { get; private set; } = [];

    /// <summary>Joins the group, or sends a heartbeat if it is time.</summary>
    public async ValueTask BeatAsync(GatewayConnection connection, CancellationToken cancel)
    {
        if (_due is { } due && due > clock.Monotonic)
        {
            return;
        }

        var answer = await SendAsync(connection, _epoch, cancel).ConfigureAwait(false);
        if ((ErrorCode)answer.ErrorCode is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable)
        {
            // The gateway finds the coordinator itself. But a new Kafka cluster has none until a client asks for one.
            await connection.AskAsync<FindCoordinatorRequest, FindCoordinatorResponse>(new() { Key = group }, FindVersion, FindVersion, cancel).ConfigureAwait(false);
        }

        if (answer.ErrorCode != 0)
        {
            _epoch = (ErrorCode)answer.ErrorCode is ErrorCode.UnknownMemberId or ErrorCode.FencedMemberEpoch ? 0 : _epoch;
            throw new ProblemException(KafkaErrors.ProblemOf(answer.ErrorCode, $"share group {Problem.Quote(group)}", answer.ErrorMessage));
        }

        _epoch = answer.MemberEpoch;
        Partitions = answer.Assignment is { } assignment ? assignment.TopicPartitions.Find(assigned => assigned.TopicId == topicId)?.Partitions ?? [] : Partitions;
        _due = clock.Monotonic + (Partitions.Count == 0 ? UnassignedInterval : TimeSpan.FromMilliseconds(answer.HeartbeatIntervalMs));
    }

    /// <summary>After a lost answer, the member would not know its assignment. It gets that again when it joins.</summary>
    public void JoinAgain() => (_epoch, _due) = (0, null);

    public async Task LeaveAsync(GatewayConnection connection, CancellationToken cancel)
    {
        if (_epoch > 0)
        {
            await SendAsync(connection, Leaving, cancel).ConfigureAwait(false);
        }
    }

    private ValueTask<ShareGroupHeartbeatResponse> SendAsync(GatewayConnection connection, int epoch, CancellationToken cancel) =>
        connection.AskAsync<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(
            new() { GroupId = group, MemberId = Id, MemberEpoch = epoch, SubscribedTopicNames = epoch == 0 ? [topic] : null }, Version, Version, cancel);
}
