using Protocol.Wire;

namespace Federation.Bridge.Sessions;

/// <summary>Says what the gateway's error codes mean for a client of HTTP or gRPC. Pure.</summary>
internal static class KafkaErrors
{
    private const int InvalidTopicName = 42206;
    private const string AclHint = ". Writing needs Write on the topic, and reading needs Read on the topic and on its group. `fed acl list` shows the ACLs, and `fed acl add` adds one";

    /// <param name="subject">What the error is about, such as "topic 'orders'".</param>
    /// <param name="message">The gateway's message; null if it has none.</param>
    public static Problem ProblemOf(short code, string subject, string? message = null)
    {
        var error = (ErrorCode)code;
        var (kind, otherwise) = error switch
        {
            ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId => (ProblemKind.UnknownTopic, $"there is no {subject}"),
            ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed =>
                (ProblemKind.Forbidden, $"the tenant's ACLs do not allow this for {subject}{AclHint}"),
            ErrorCode.InvalidTopicException => (ProblemKind.Invalid, $"{subject} cannot exist: its name is not legal, or it is reserved"),
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => (ProblemKind.TooLarge, $"the record is larger than max.message.bytes of {subject}"),
            ErrorCode.ThrottlingQuotaExceeded => (ProblemKind.Throttled, "the tenant has exceeded a quota"),
            _ when IsTemporary(error) => (ProblemKind.Unavailable, $"{subject} is not available at present ({error})"),
            ErrorCode.UnknownServerError => (ProblemKind.Failed, $"a broker has failed for {subject}"),
            _ => (ProblemKind.Refused, $"the request for {subject} is refused ({error})"),
        };
        var text = string.IsNullOrEmpty(message) || kind == ProblemKind.UnknownTopic ? otherwise : kind == ProblemKind.Unavailable ? $"{otherwise}: {message}" : message;
        return kind.Because(text) with { Code = error == ErrorCode.InvalidTopicException ? InvalidTopicName : kind.Code };
    }

    private static bool IsTemporary(ErrorCode error) => error is ErrorCode.NotLeaderOrFollower or ErrorCode.LeaderNotAvailable or ErrorCode.ReplicaNotAvailable
        or ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownLeaderEpoch or ErrorCode.OffsetNotAvailable or ErrorCode.InconsistentTopicId
        or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend or ErrorCode.RequestTimedOut or ErrorCode.KafkaStorageError or ErrorCode.NetworkException
        or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator or ErrorCode.NotController or ErrorCode.InvalidReplicationFactor
        or ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch or ErrorCode.ShareSessionLimitReached or ErrorCode.FencedStateEpoch
        or ErrorCode.UnknownMemberId or ErrorCode.FencedMemberEpoch;
}
