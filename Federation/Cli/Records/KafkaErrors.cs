using System.Runtime.InteropServices;
using Confluent.Kafka;

namespace Federation.Cli.Records;

/// <summary>The messages and exit codes for errors of the Kafka client.</summary>
internal static class KafkaErrors
{
    public static int ExitCodeOf(Error error) => error.Code switch
    {
        ErrorCode.Local_Authentication or ErrorCode.SaslAuthenticationFailed or ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed => ExitCode.Denied,
        ErrorCode.UnknownTopicOrPart or ErrorCode.Local_UnknownTopic or ErrorCode.Local_UnknownPartition or ErrorCode.UnknownTopicId => ExitCode.NotFound,
        ErrorCode.MsgSizeTooLarge or ErrorCode.InvalidRecord or ErrorCode.InvalidTimestamp or ErrorCode.TopicException or ErrorCode.InvalidGroupId => ExitCode.Usage,
        ErrorCode.PolicyViolation or ErrorCode.InconsistentGroupProtocol => ExitCode.Conflict,
        ErrorCode.ThrottlingQuotaExceeded => ExitCode.Throttled,
        ErrorCode.Local_AllBrokersDown or ErrorCode.Local_Transport or ErrorCode.Local_Resolve or ErrorCode.Local_Ssl or ErrorCode.Local_TimedOut
            or ErrorCode.Local_MsgTimedOut or ErrorCode.RequestTimedOut or ErrorCode.LeaderNotAvailable or ErrorCode.NotLeaderForPartition => ExitCode.Unreachable,
        _ => ExitCode.Error,
    };

    /// <summary>The reason, without the name of the client's connection and its state.</summary>
    public static string ReasonOf(Error error)
    {
        var reason = error.Reason.Split(" (after ")[0];
        return reason.IndexOf("/bootstrap: ", StringComparison.Ordinal) is >= 0 and var at ? reason[(at + "/bootstrap: ".Length)..]
            : reason.StartsWith("Broker: ", StringComparison.Ordinal) || reason.StartsWith("Local: ", StringComparison.Ordinal) ? reason.Split(": ", 2)[1]
            : reason;
    }

    public static CliException Of(string what, Error error) => new($"{what}: {ReasonOf(error)}{HintFor(error.Code)}", ExitCodeOf(error));

    /// <summary>Creates a client. Throws <see cref="CliException"/> if librdkafka refuses a setting.</summary>
    public static T Build<T>(Func<T> build)
    {
        try
        {
            return build();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or FormatException or KafkaException)
        {
            throw new CliException($"the Kafka client refuses its settings: {e.Message}", ExitCode.Usage);
        }
        catch (DllNotFoundException e)
        {
            throw new CliException($"this installation has no Kafka client for {RuntimeInformation.RuntimeIdentifier}. Build it on this machine. {e.Message}", ExitCode.Error);
        }
    }

    /// <summary>librdkafka does not pass on the gateway's explanation of these errors.</summary>
    private static string HintFor(ErrorCode code) => code switch
    {
        ErrorCode.MsgSizeTooLarge =>
            ". This record, or the batch that begins with it, is above the topic's max.message.bytes or the rule max-batch of `fed policy`. -X batch.size=BYTES sends smaller batches",
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed =>
            ". Writing needs an ACL with Write on the topic, and reading needs Read on the topic and on its group. `fed acl list` shows the ACLs, and `fed acl add` adds one",
        _ => "",
    };
}
