namespace Tests.Simulation.Federated;

/// <summary>All that a run depends on.</summary>
/// <param name="Bug">One of <see cref="BugHooks.Names"/>; null for the product as it is.</param>
/// <param name="Focus">See <see cref="Federated.Focus"/>.</param>
internal sealed record RunOrder(ulong Seed, string? Bug = null, string? Focus = null);

/// <param name="Failure">The broken rule; null if all hold.</param>
/// <param name="Story">The plan, the faults and the commands.</param>
/// <param name="Fingerprint">See <see cref="Network.VirtualNetwork.Fingerprint"/>.</param>
/// <param name="Counts">How often each thing has happened.</param>
internal sealed record RunResult(string? Failure, string Story, int Fingerprint, Dictionary<string, int> Counts);
