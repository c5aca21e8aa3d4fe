using Federation.Core.Links;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;

namespace Federation.Mirror;

/// <summary>The link's metrics in Prometheus' text format.</summary>
internal static class MirrorMetrics
{
    /// <summary>Writes the metrics of the paths from other regions.</summary>
    public static void Write(MetricWriter metrics, IReadOnlyDictionary<RegionId, LinkFigures> links)
    {
        metrics.Begin("federation_link_received_bytes_total", "counter", "Bytes of batches received from another region, as compressed.");
        foreach (var (source, figures) in links)
        {
            metrics.Sample(figures.WireBytes, ("source", source.Name));
        }

        metrics.Begin("federation_link_round_trip_seconds", "gauge", "The round trip to another region; absent while its link is down.");
        foreach (var (source, figures) in links.Where(static link => link.Value.RoundTripMs is not null))
        {
            metrics.Sample(figures.RoundTripMs!.Value / 1000, ("source", source.Name));
        }
    }

    /// <summary>Writes the metrics of the mirrors.</summary>
    /// <param name="status">Both sides' partitions.</param>
    /// <param name="mirrored">Bytes made durable and reconnects, by source region.</param>
    /// <param name="pushed">Bytes pushed, by destination region.</param>
    /// <param name="lags">By destination region.</param>
    public static void Write(
        TextWriter writer, string labels, RegionId region, IReadOnlyList<PartitionMirrorStatus> status, IReadOnlyDictionary<RegionId, (long Bytes, long Reconnects)> mirrored,
        IReadOnlyDictionary<RegionId, long> pushed, IReadOnlyDictionary<RegionId, DurationHistogram> lags)
    {
        var metrics = new MetricWriter(writer, labels);
        var copies = status.Where(s => s.Region == region.Name).ToList();
        var followed = status.Where(s => s.Region != region.Name).ToList();
        OfPartitions("federation_mirror_lag_records", "Records committed at the source and not durable in the mirror; -1 unknown.", copies, static s => s.LagRecords);
        OfPartitions("federation_mirror_lag_milliseconds", "Age of the oldest record that the mirror lacks, by the source's clock; -1 unknown.", copies, static s => s.LagMs);
        OfPartitions("federation_mirror_state", "0 connecting, 1 catching up, 2 following, 3 failed.", copies, static s => (int)s.State);
        metrics.Begin("federation_mirror_bytes_total", "counter", "Bytes of batches made durable in mirrors.");
        foreach (var (source, (bytes, _)) in mirrored)
        {
            metrics.Sample(bytes, ("source", source.Name));
        }

        metrics.Begin("federation_mirror_reconnects_total", "counter", "Times that a link was lost after it had been open.");
        foreach (var (source, (_, reconnects)) in mirrored)
        {
            metrics.Sample(reconnects, ("source", source.Name));
        }

        metrics.Begin("federation_link_pushed_bytes_total", "counter", "Bytes of batches pushed to other regions.");
        foreach (var (destination, bytes) in pushed)
        {
            metrics.Sample(bytes, ("destination", destination.Name));
        }

        const string Lag = "federation_link_lag_seconds";
        metrics.Begin(Lag, "histogram", "Time from a commit here until another region has confirmed that its mirror has the records.");
        foreach (var (destination, times) in lags)
        {
            times.WriteSamples(metrics, Lag, ("destination", destination.Name));
        }

        OfPartitions(
            "federation_link_unacknowledged_records", "Records committed here that another region has not acknowledged; -1 unknown.", followed, static s => s.LagRecords);
        OfPartitions(
            "federation_link_unacknowledged_milliseconds", "Since when another region lacks a record that is committed here; -1 unknown.", followed, static s => s.LagMs);

        void OfPartitions(string name, string help, List<PartitionMirrorStatus> partitions, Func<PartitionMirrorStatus, long> value)
        {
            metrics.Begin(name, "gauge", help);
            foreach (var s in partitions)
            {
                metrics.Sample(value(s), ("topic", s.Topic), ("partition", $"{s.Partition}"), ("source", s.SourceRegion), ("destination", s.Region));
            }
        }
    }
}
