using Protocol.Wire.Records;

namespace Federation.Control.Topics;

/// <summary>Finds settings of a topic that clusters accept together, but that undo each other's purpose. Pure.</summary>
internal static class SettingWarnings
{
    public static IEnumerable<string> Of(IReadOnlyDictionary<string, string> settings)
    {
        var isCompacted = settings.GetValueOrDefault("cleanup.policy", "").Contains("compact", StringComparison.Ordinal);
        if (isCompacted && settings.GetValueOrDefault(DeadLetter.EnableSetting) == "true")
        {
            yield return "this dead-letter topic is compacted, so it keeps only the last dead letter of each key: "
                + "set cleanup.policy=delete";
        }
    }
}
