using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Measurements;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Measurements;

/// <summary>The metrics of a region's disks, tenants, topics and partitions.</summary>
internal static class TrafficMetrics
{
    public static void Write(MetricWriter metrics, DoctorFacts facts, TrafficWatch traffic)
    {
        WriteDisks(metrics, facts.Disks);
        var tenants = MeasuredTopics.Choose(facts.Cluster.Stored.Where(tenant => IsTenant(tenant.Key)), static tenant => tenant.Key, static tenant => tenant.Value.Bytes ?? 0);
        Write(metrics, "federation_tenant_stored_bytes", "What the tenant has on the brokers' disks, without replicas.", tenants, static t => t.Value.Bytes, static t => [("tenant", t.Key)]);
        Write(metrics, "federation_tenant_remote_bytes", "What the tenant has in tiered storage.", tenants, static t => t.Value.RemoteBytes, static t => [("tenant", t.Key)]);

        var all = facts.Cluster.Topics.Keys.Union(traffic.Topics.Keys).Select(name => (Name: name, Parts: QualifiedName.Parse(name))).Where(topic => IsTenant(topic.Parts.Tenant))
            .Select(topic => new Row(
                topic.Parts.Tenant, topic.Parts.Name, Partition: null, traffic.Topics.GetValueOrDefault(topic.Name)?.Total ?? default,
                facts.Cluster.Topics.GetValueOrDefault(topic.Name)?.SizeBytes)).ToList();
        var topics = Choose(all);
        metrics.Write("federation_topics_omitted", "gauge", "Topics without metrics, because there are too many.", all.Count - topics.Count);
        WriteRows(metrics, topics, "federation_topic_in_bytes_total", "federation_topic_in_records_total", "federation_topic_out_bytes_total", "federation_topic_size_bytes");
        WriteRows(
            metrics, Choose(topics.SelectMany(PartitionsOf)),
            "federation_partition_in_bytes_total", "federation_partition_in_records_total", "federation_partition_out_bytes_total", "federation_partition_size_bytes");

        bool IsTenant(string name) => facts.Image.Tenants.Find(name) is not null;

        IEnumerable<Row> PartitionsOf(Row topic)
        {
            var watch = traffic.Topics.GetValueOrDefault(QualifiedName.Of(topic.Tenant, topic.Topic));
            var sizes = (facts.Cluster.Topics.GetValueOrDefault(QualifiedName.Of(topic.Tenant, topic.Topic))?.Partitions ?? []).ToDictionary(static at => at.Index, static at => at.SizeBytes);
            return sizes.Keys.Union(watch?.Partitions ?? [])
                .Select(index => topic with { Partition = index, Total = watch?.TotalOf(index) ?? default, SizeBytes = sizes.GetValueOrDefault(index) });
        }
    }

    /// <summary>By totals and not by rates, so that the choice seldom changes.</summary>
    private static IReadOnlyList<Row> Choose(IEnumerable<Row> rows) =>
        MeasuredTopics.Choose(rows, static row => row.Tenant, static row => row.Total.BytesIn + row.Total.BytesOut + (row.SizeBytes ?? 0));

    private static void WriteDisks(MetricWriter metrics, IReadOnlyList<DiskForecast> disks)
    {
        Write(metrics, "federation_disk_total_bytes", "The size of the disk of a broker's log directory.", disks, static one => one.Disk.TotalBytes, LabelsOf);
        Write(metrics, "federation_disk_free_bytes", "What the broker can still write to it.", disks, static one => one.Disk.FreeBytes, LabelsOf);
        Write(metrics, "federation_disk_full_seconds", "Time until it is full if it fills as in the last hour; absent while it does not fill.", disks, static one => one.FullInSeconds, LabelsOf);

        static (string, string)[] LabelsOf(DiskForecast one) => [("broker", $"{one.Broker}"), ("directory", one.Disk.Directory)];
    }

    private static void WriteRows(MetricWriter metrics, IReadOnlyList<Row> rows, string bytesIn, string recordsIn, string bytesOut, string size)
    {
        Write(metrics, bytesIn, "Bytes of the batches that clients have written through the region's gateways.", rows, static row => row.Total.BytesIn, LabelsOf);
        Write(metrics, recordsIn, "Records that clients have written through the region's gateways.", rows, static row => row.Total.RecordsIn, LabelsOf);
        Write(metrics, bytesOut, "Bytes of the batches that clients have read through the region's gateways.", rows, static row => row.Total.BytesOut, LabelsOf);
        Write(metrics, size, "The size on the brokers' disks, without replicas.", rows, static row => row.SizeBytes, LabelsOf);

        static (string, string)[] LabelsOf(Row row) =>
            row.Partition is { } partition ? [("tenant", row.Tenant), ("topic", row.Topic), ("partition", $"{partition}")] : [("tenant", row.Tenant), ("topic", row.Topic)];
    }

    private static void Write<T>(MetricWriter metrics, string name, string help, IReadOnlyList<T> rows, Func<T, double?> valueOf, Func<T, (string, string)[]> labelsOf)
    {
        metrics.Begin(name, name.EndsWith("_total", StringComparison.Ordinal) ? "counter" : "gauge", help);
        foreach (var row in rows)
        {
            if (valueOf(row) is { } value)
            {
                metrics.Sample(Math.Floor(value), labelsOf(row));
            }
        }
    }

    /// <summary>A topic, or one of its partitions.</summary>
    private sealed record Row(string Tenant, string Topic, int? Partition, Traffic Total, long? SizeBytes);
}
