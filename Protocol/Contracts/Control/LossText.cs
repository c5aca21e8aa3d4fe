namespace Protocol.Contracts.Control;

/// <summary>The sentences of a loss report, for `fed moves` and the console. Pure.</summary>
public static class LossText
{
    /// <summary>Whether records are missing or may be, so that <see cref="Explain"/> applies.</summary>
    public static bool LacksRecords(MoveResource m) =>
        m is { Loss: "possible" or "lost" or "kept" } or { Loss: "discarded" or "closed", Reason: not null };

    /// <summary>Which records a failover left out, and how that is known. The offsets follow it, if any are known.</summary>
    public static string Explain(MoveResource m) => (m.Loss, m.Evidence) switch
    {
        ("discarded", _) => $"the topic lacks these records of {m.From} for good, because the fork {m.Fork} was discarded:",
        ("closed", _) when m.AtRisk is null or [] => $"the report is closed. The topic may lack records that {m.From} has acknowledged.",
        ("closed", _) => $"the report is closed. If {m.From} acknowledged records from these offsets on, the topic lacks them:",
        ("kept", _) when m.Reason is not null =>
            $"{m.From} has returned. The home lacks these records, the fork {m.Fork}. Apache Kafka cannot remove them, so they stay in topic {m.Topic} in {m.From}:",
        ("kept", _) => $"{m.From} has returned. These records are not in the topic; {m.From} keeps them as topic {m.Fork}:",
        (_, "return") when m.AtRisk is null or [] =>
            $"{m.From} has returned without all of its data. Records may be lost; their offsets are not known.",
        ("lost", _) or (_, "return") => $"{m.From} has returned without all of its data. If it acknowledged records from these offsets on, they are lost:",
        (_, "fence") => $"{m.From} had stopped accepting writes before the failover. These records are missing until it returns with its disk:",
        _ => (m.SilentMs is null ? $"{m.From} has not returned since a failover"
            : m.SilentMs < 0 ? $"no message from {m.From} to the mirror is known"
            : $"{m.From} was last heard {Duration(m.SilentMs.Value)} before the failover")
            + ". Records that it acknowledged from these offsets on are missing until it returns with its disk:",
    };

    /// <summary>The missing offsets of a partition: exactly, or as a bound with its evidence.</summary>
    public static string Offsets(MoveResource move, AtRiskResource range) => move.Loss is "kept" or "discarded" || move.Evidence == "fence"
        ? $"offsets {range.From} to {range.To - 1}"
        : $"from {range.From}{(range.To > range.From ? $"; it had at least {range.To - range.From} more{Source(range)}" : "")}";

    /// <summary>The duration of a move, or of a region's silence.</summary>
    public static string Duration(long ms) => ms < 0 ? "never" : ms < 10_000 ? $"{ms} ms" : $"{ms / 1000} s";

    private static string Source(AtRiskResource range) => range.Evidence switch
    {
        "heartbeat" => ", according to its last message",
        "acknowledgement" => ", according to its acknowledgements to gateways of other regions",
        "sequences" => ", according to gaps in the sequences of producers that continue in the new home",
        _ => "",
    };
}
