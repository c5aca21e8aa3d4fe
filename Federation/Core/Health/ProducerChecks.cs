using Federation.Core.Connections;
using Federation.Core.Consumers;
using Federation.Core.Measurements;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Judges how applications write: their settings, and how they spread their records.</summary>
internal static class ProducerChecks
{
    /// <summary>A smaller sample says nothing about keys.</summary>
    private const int MinSampledRecords = 10;

    /// <summary>The finding about producers without idempotence. It needs acks=all, so weak acks are the only finding of those that have them.</summary>
    public static IEnumerable<Finding> Of(WatchedProducer producer)
    {
        var (counted, subject) = (producer.Counted, FindingSubject.Topic(producer.Topic));

        // Clients of HTTP and gRPC have no such settings.
        if (counted.Software.Name is "federation-http" or "federation-grpc")
        {
            yield break;
        }

        var software = counted.Software.Name.Length > 0 ? $" with {Shown($"{counted.Software.Name} {counted.Software.Version}")}" : "";
        var written = $"{Shown(counted.Principal)} has written {Count(counted.Records, "record")} to {Named(subject)}";
        var client = $"The last write was {Roughly(producer.IdleSeconds)} ago, by the client '{Shown(counted.ClientId)}'{software}";
        var remedy = $"Set {ClientLibrary.Of(counted.Software, counted.ClientId).SafeProducer}.";
        yield return counted.Acks switch
        {
            0 => FindingKind.ProducerWeakAcks.About(subject, $"{written} with acks=0, so it does not notice when records are lost. {client}", remedy),
            1 => FindingKind.ProducerWeakAcks.About(subject, $"{written} with acks=1, so a change of leader can lose acknowledged records. {client}", remedy),
            _ => FindingKind.ProducerNotIdempotent.About(subject, $"{written} without idempotence, so a retry can repeat or reorder records. {client}", remedy),
        };
    }

    /// <summary>The finding about a hot partition, or about its key if most of its records have the same one.</summary>
    public static Finding Of(HotPartition hot)
    {
        var (subject, (tenant, name)) = (FindingSubject.Topic(hot.Partition.Topic), QualifiedName.Parse(hot.Partition.Topic));
        var (rate, others) = hot.IsBytes ? (Bytes(hot.Rate), Bytes(hot.OthersRate)) : (Count((long)hot.Rate, "record"), $"{hot.OthersRate:0.#}");
        var measured = $"partition {hot.Partition.Partition} of {Named(subject)} gets {rate} per second, and its other partitions {others} on average. "
            + $"It has been hot for {Roughly(hot.Lasted.TotalSeconds)}{(hot.Count > 1 ? $", like {Count(hot.Count - 1, "other partition")}" : "")}";
        var keys = hot.Keys is { Records: >= MinSampledRecords } sample ? sample : null;
        var finding = keys?.TopRecords * 2 > keys?.Records
            ? FindingKind.HotKey.About(
                subject,
                $"{measured}. {keys!.TopRecords} of {keys.Records} sampled records there have the same key",
                $"`fed consume {AsArgument(name, "TOPIC")} --partition {hot.Partition.Partition} --from {keys.TopOffset} --count 1`"
                + $"{(tenant == Kernel.Ids.TenantId.Development.Name ? "" : " with the tenant's --credential")} shows the key. {FindingKind.HotKey.Remedy}")
            : FindingKind.HotPartition.About(
                subject,
                measured + (keys is null ? "" : keys.WithoutKey * 2 > keys.Records ? $". {keys.WithoutKey} of {keys.Records} sampled records there have no key"
                    : $". No key has more than {keys.TopRecords} of {keys.Records} sampled records there"));
        return finding with { Partitions = hot.Count };
    }
}
