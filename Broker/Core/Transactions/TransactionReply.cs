using Kernel.Ids;
using Protocol.Wire;

namespace Broker.Core.Transactions;

/// <summary>The coordinator's answer to a request. A closed hierarchy. Errors are those of the newest API versions.</summary>
public abstract record TransactionReply
{
    private TransactionReply(ErrorCode error) => Error = error;

    /// <summary>None if the request has succeeded.</summary>
    public ErrorCode Error { get; }

    /// <summary>Only an error, or success.</summary>
    public sealed record Plain(ErrorCode Error) : TransactionReply(Error);

    /// <summary>The id and epoch with which the producer continues.</summary>
    public sealed record Granted(ProducerSession Producer) : TransactionReply(ErrorCode.None);

    /// <summary>Nothing has changed. The host has to repeat the command with a <see cref="TransactionCommand.NewProducerId"/>.</summary>
    public sealed record NeedsProducerId() : TransactionReply(ErrorCode.CoordinatorNotAvailable);

    /// <summary>These partitions do not belong to an ongoing transaction. The others that were asked for do.</summary>
    public sealed record Unverified(IReadOnlySet<TopicPartition> Partitions) : TransactionReply(ErrorCode.TransactionAbortable);

    /// <summary>Transactional ids with their state.</summary>
    public sealed record Found(IReadOnlyList<KeyValuePair<string, TransactionMetadata>> Transactions) : TransactionReply(ErrorCode.None);
}
