using Federation.Control.Ledger;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Events;

/// <summary>What a control node needs to publish events.</summary>
public sealed record EventOptions
{
    public required RegionId Region { get; init; }

    /// <summary>The name of this process among those of the region.</summary>
    public required string Node { get; init; }

    public required IControlLedger Ledger { get; init; }

    /// <summary>Returns the findings that `fed status` would show now.</summary>
    public required Func<CancellationToken, Task<IReadOnlyList<FindingResource>>> Examine { get; init; }

    /// <summary>Whether the control node of another region answers. Must not wait.</summary>
    public required Func<RegionId, bool> Answers { get; init; }

    /// <summary>The pause between two examinations.</summary>
    public TimeSpan ExamineEvery { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The pause after a failure.</summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromSeconds(5);

    public required Clock Clock { get; init; }

    /// <summary>Gets an entry for each command; null: commands are only in the log of the process.</summary>
    public Audit.AuditLog? Audit { get; init; }

    public required ILogger Logger { get; init; }
}
