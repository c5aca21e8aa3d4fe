using Broker.Core.Metadata;

namespace Broker.Core.Cleaning;

/// <summary>The offset below which a broker may compact a partition, as far as other regions and other programs are concerned.</summary>
public static class CleaningLimit
{
    private const string SchemaLog = "_schemas";

    /// <summary>Returns 0 if nothing may be compacted, and long.MaxValue if there is no limit.</summary>
    /// <param name="isFederated">Whether the broker has the secret of a federation, so that other regions may mirror its topics.</param>
    /// <param name="commonEnd">Asks up to which offset all regions have the partition; long.MaxValue if no other has it. Null if the broker cannot ask.</param>
    public static long Of(TopicImage topic, bool isFederated, Func<long>? commonEnd)
    {
        // The last record of a key in a schema log, with or without a tenant's prefix, may be one that registries ignore. Compaction would remove the valid one.
        if (topic.Name.AsSpan(topic.Name.IndexOf('.', StringComparison.Ordinal) + 1).SequenceEqual(SchemaLog))
        {
            return 0;
        }

        // Internal topics are never mirrored.
        var limit = topic.IsInternal ? long.MaxValue : commonEnd?.Invoke() ?? (isFederated || topic.HomeEpoch > 0 ? 0 : long.MaxValue);

        // A mirror of which the federation knows nothing, such as a fork, stays as it is.
        return limit == long.MaxValue && topic.Mirror is not null ? 0 : limit;
    }
}
