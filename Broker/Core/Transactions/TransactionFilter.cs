using System.Text.RegularExpressions;
using Kernel;
using Protocol.Wire.Messages;

namespace Broker.Core.Transactions;

/// <summary>Decides which transactional ids ListTransactions returns (KIP-664, KIP-994, KIP-1152). Used for one request.</summary>
public sealed class TransactionFilter
{
    // Kafka has two more states, which no id is in here.
    private static readonly string[] KnownStates = [.. Enum.GetNames<TransactionState>(), "Dead", "PrepareEpochFence"];

    private readonly HashSet<string> _states;
    private readonly HashSet<long> _producerIds;
    private readonly long _minDurationMs;
    private readonly Regex? _pattern;

    private TransactionFilter(ListTransactionsRequest request, Regex? pattern)
        => (_states, _producerIds, _minDurationMs, _pattern) = ([.. request.StateFilters], [.. request.ProducerIdFilters], request.DurationFilter, pattern);

    /// <summary>The states of the request that do not exist.</summary>
    public IEnumerable<string> UnknownStates => _states.Except(KnownStates);

    /// <summary>The filter of a request; null if its pattern is invalid, too large, or cannot be matched in linear time.</summary>
    public static TransactionFilter? Of(ListTransactionsRequest request)
    {
        if (request.TransactionalIdPattern is not { Length: > 0 } pattern)
        {
            return new(request, null);
        }

        if (pattern.Length > Limits.MaxTransactionalIdPatternChars)
        {
            return null;
        }

        try
        {
            // The pattern must be valid by itself. Otherwise it could close the group around it.
            _ = new Regex(pattern, RegexOptions.CultureInvariant);
            return new(request, new Regex($@"\A(?:{pattern})\z", RegexOptions.NonBacktracking | RegexOptions.CultureInvariant));
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Whether the id passes all filters.</summary>
    public bool Matches(string transactionalId, TransactionMetadata metadata, long nowMs) =>
        (_states.Count == 0 || _states.Contains(metadata.State.ToString()))
        && (_producerIds.Count == 0 || _producerIds.Contains(metadata.Producer.Id))
        && (_minDurationMs < 0 || nowMs - metadata.StartedMs > _minDurationMs)
        && _pattern?.IsMatch(transactionalId) != false;
}
