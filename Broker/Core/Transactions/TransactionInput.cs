namespace Broker.Core.Transactions;

/// <summary>What can happen to a <see cref="TransactionMachine"/>. A closed hierarchy.</summary>
public abstract record TransactionInput
{
    private TransactionInput()
    {
    }

    /// <summary>A request about one transactional id.</summary>
    /// <param name="Request">A unique number. The answer carries it.</param>
    public sealed record Submit(long Request, TransactionCommand Command) : TransactionInput;

    /// <summary>A request for all transactional ids.</summary>
    public sealed record List(long Request) : TransactionInput;

    /// <summary>All appends up to this sequence are committed.</summary>
    public sealed record Committed(long Sequence) : TransactionInput;

    /// <summary>Each of these markers is committed in its partition, or is not needed there.</summary>
    public sealed record MarkersWritten(TransactionMarkers Markers) : TransactionInput;

    /// <summary>Not all of these commit markers are written, because another home has decided about the transaction.</summary>
    public sealed record MarkersRefused(TransactionMarkers Markers) : TransactionInput;

    /// <summary>The machine's deadline has passed.</summary>
    /// <param name="ExpiryMs">The time by which ids expire, see <see cref="Expiry.ExpiryTime"/>.</param>
    public sealed record Tick(long ExpiryMs) : TransactionInput;
}
