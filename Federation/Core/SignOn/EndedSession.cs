namespace Federation.Core.SignOn;

/// <summary>
/// A session of the console from which an operator has signed out. The ledger has only these, so that signing in with a token needs no
/// quorum. Immutable.
/// </summary>
/// <param name="UntilMs">When its cookie has expired at the latest, in milliseconds since the Unix epoch.</param>
public sealed record EndedSession(string Id, string Operator, long UntilMs);
