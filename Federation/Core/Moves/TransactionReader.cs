using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>Reads a cluster's open transactions for all homes that leave it, so that the requests do not grow with them. Pure.</summary>
internal sealed class TransactionReader(RegionMachine machine)
{
    public static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    // The list of all ids can be long.
    private static readonly TimeSpan IdleIdsInterval = TimeSpan.FromSeconds(2);

    private (Instant? At, HashSet<string> Names) _tenants = (null, []);
    private bool _isReading;

    public Reading? Last { get; private set; }

    /// <summary>Whether a tenant has transactional ids.</summary>
    public bool HasIds(string tenant) => _tenants.Names.Contains(tenant);

    /// <summary>Waits for a recent reading that began after a time.</summary>
    public IEnumerable<RegionCall> Refresh(Instant since)
    {
        var asked = machine.Now;
        while (Last is null || Last.At < since || asked - Last.At >= Poll)
        {
            var last = Last;
            if (_isReading)
            {
                yield return new Pause(null) { Until = _ => !ReferenceEquals(Last, last) };
                continue;
            }

            _isReading = true;
            var at = machine.Now;
            var transactions = new OpenTransactions { ListsIdle = _tenants.At is not { } listed || at - listed >= IdleIdsInterval };
            var read = All.One(transactions.ReadAll()) with { MayFail = true };
            yield return read;
            (Last, _isReading) = (new(at, read.Failure is null ? transactions.Found : null), false);
            _tenants = transactions.ListsIdle ? (at, transactions.Tenants) : _tenants;

            // The machine wakes the other moves at its next step.
            yield return new Pause(TimeSpan.Zero);
        }
    }

    /// <param name="Open">Null if a coordinator has not answered.</param>
    internal sealed record Reading(Instant At, List<OpenTransaction>? Open);
}
