namespace Protocol.Contracts.Control;

/// <summary>The answer to a change can have this header several times, each with a warning for the operator.</summary>
internal static class WarningHeader
{
    public const string Name = "Federation-Warning";
}
