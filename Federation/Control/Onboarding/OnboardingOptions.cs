using Federation.Control.Ledger;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Onboarding;

/// <summary>The options for setting up tenants on a control node.</summary>
public sealed record OnboardingOptions
{
    public required RegionId Region { get; init; }

    /// <summary>The name of this process in the ledger; null if it runs the whole federation.</summary>
    public string? Node { get; init; }

    public required IControlLedger Ledger { get; init; }

    public required ControlNode Control { get; init; }

    /// <summary>Returns the present regions with their addresses.</summary>
    public required Func<IReadOnlyList<RegionAddresses>> Regions { get; init; }

    /// <summary>Makes the bus that starts the steps. Null: they run on the thread pool.</summary>
    public Func<Func<ContinueOnboarding, CancellationToken, Task>, IProcessBus>? Bus { get; init; }

    /// <summary>
    /// Proves that a credential works at the address of a region's gateway, or throws <see cref="IOException"/>. See <see cref="RegionCheck.RunAsync"/>. Tests without a
    /// gateway replace it.
    /// </summary>
    internal Func<IssuedCredential, string, SignInAddress, bool, TimeSpan, CancellationToken, Task<string?>> Check { get; init; } = RegionCheck.RunAsync;

    /// <summary>How long a region may take to return a record. After that, the step is repeated later.</summary>
    public TimeSpan CheckPatience { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether the schema registries accept requests for a tenant with an Authorization header. If not, new tenants get no registry. Must not wait.
    /// </summary>
    public Func<string, string, bool> IsRegistryUser { get; init; } = static (_, _) => false;

    /// <summary>Sets up TLS for connections to the schema registries of the regions; null for connections without it.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    /// <summary>How long the schema registries may take to accept a new credential. After that, the result has the problem.</summary>
    public TimeSpan RegistryPatience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How often to look for unfinished set-ups, such as those of a process that ended. The pauses between attempts grow up to a minute.</summary>
    public TimeSpan ResumeInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether this node continues the set-ups of lost regions: the leader of the control quorum, all regions while a witness leads it, or the only node that keeps the
    /// ledger. It does not matter if several nodes do so: the ledger has one region for each set-up. Must not wait.
    /// </summary>
    public Func<bool> IsLeader { get; init; } = static () => false;

    /// <summary>Whether the control node of another region answers. Must not wait.</summary>
    public Func<RegionId, bool> Answers { get; init; } = static _ => true;

    /// <summary>How long another region's control node must be silent before the leader continues its set-ups.</summary>
    public TimeSpan TakeOverAfter { get; init; } = TimeSpan.FromSeconds(30);

    public required Clock Clock { get; init; }

    public required ILogger Logger { get; init; }
}
