using System.Globalization;
using System.Text;

namespace Protocol.Wire.Records;

/// <summary>Where a dead letter comes from, and why it was parked. It is stored in the headers of KIP-1191, after those of the original record.</summary>
/// <param name="Topic">As the tenant names it, like the group.</param>
/// <param name="DeliveryCount">Null if it is not known: only share groups count deliveries.</param>
public sealed record DeadLetter(string Topic, int Partition, long Offset, string Group, int? DeliveryCount, string Message)
{
    /// <summary>The names of all its headers begin with this.</summary>
    public const string HeaderPrefix = "__dlq.errors.";

    /// <summary>The setting of a group that names its dead-letter topic.</summary>
    public const string TopicSetting = "errors.deadletterqueue.topic.name";

    /// <summary>The setting of a group that says whether dead letters have the key, value and headers of their records.</summary>
    public const string CopySetting = "errors.deadletterqueue.copy.record.enable";

    /// <summary>The setting with which a topic allows brokers to write dead letters to it.</summary>
    public const string EnableSetting = "errors.deadletterqueue.group.enable";

    /// <summary>Brokers write dead letters only to topics whose names begin with this.</summary>
    public const string TopicPrefix = "dlq.";

    /// <summary>The headers, all as UTF-8 text.</summary>
    public IEnumerable<RecordHeader> Headers()
    {
        yield return Header("topic", Topic);
        yield return Header("partition", Partition.ToString(CultureInfo.InvariantCulture));
        yield return Header("offset", Offset.ToString(CultureInfo.InvariantCulture));
        yield return Header("group", Group);
        if (DeliveryCount is { } count)
        {
            yield return Header("delivery.count", count.ToString(CultureInfo.InvariantCulture));
        }

        yield return Header("message", Message);
    }

    private static RecordHeader Header(string name, string value) => new(HeaderPrefix + name, Encoding.UTF8.GetBytes(value));
}
