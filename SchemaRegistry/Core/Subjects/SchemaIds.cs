namespace SchemaRegistry.Core.Subjects;

/// <summary>Chooses the id of a new schema. An id never names two schemas, even if a failover has lost the record that assigned it: messages still have it.</summary>
internal static class SchemaIds
{
    /// <summary>
    /// The ids that a new home leaves out for each fencing epoch since the last failover that it finds in its log. So it stays clear of all lost homes, also of those that
    /// it has never replicated from, unless one of them has assigned this many ids that the log lacks.
    /// </summary>
    public const int GapPerEpoch = 100_000;

    /// <summary>Whether the context may lack ids that an earlier home has assigned.</summary>
    /// <param name="lastFailover">See <see cref="RegistryCommand.LastFailover"/>.</param>
    public static bool MayLackIds(ContextImage context, long lastFailover) => lastFailover > 0 && lastFailover != context.LastFailover;

    /// <summary>The next id; null if the context has none left.</summary>
    /// <param name="lastFailover">See <see cref="RegistryCommand.LastFailover"/>.</param>
    public static int? Next(ContextImage context, long lastFailover)
    {
        var left = int.MaxValue - context.HighestId;

        // After the control ledger was restored from a backup, the fencing epoch can be lower than the one in the log.
        var epochs = MayLackIds(context, lastFailover) ? Math.Clamp(lastFailover - context.LastFailover, 1, int.MaxValue) : 0;
        return left == 0 ? null : context.HighestId + 1 + (int)Math.Min(epochs * GapPerEpoch, left / 2);
    }
}
