using System.Globalization;
using System.Text;
using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Hosting;
using Hosting.Durability;

namespace Broker.Node.Cluster;

/// <summary>Tells the controller what this broker's disk has: its <see cref="BrokerStamp"/>, and its <see cref="LongestLogs"/>.</summary>
internal sealed class DiskReports(MetadataStore metadata, PartitionTable partitions, string logDirectory)
{
    private const string FileName = "stamp";

    private BrokerStamp _stored;

    // How many batches this process had appended when it stored that stamp.
    private long _stampedBatches = -1;

    /// <summary>The stamp on the disk; none if its file is missing or damaged.</summary>
    public static BrokerStamp ReadStamp(string logDirectory)
    {
        var path = Path.Combine(logDirectory, FileName);
        return File.Exists(path) && File.ReadAllText(path).Split(' ') is [var first, var second]
            && Guid.TryParse(first, out var run) && long.TryParse(second, CultureInfo.InvariantCulture, out var counter)
            ? new(run, counter)
            : default;
    }

    /// <summary>The logs of a broker for which an election waits. Leaves out those that cannot be read.</summary>
    public static IEnumerable<LogReport> WantedLogs(ClusterImage image, PartitionTable partitions)
    {
        foreach (var topic in image.Topics.Values)
        {
            for (var i = 0; i < topic.PartitionCount; i++)
            {
                var partition = topic.Partitions[i];
                if (LongestLogs.AreWanted(image, partition) && partition.Replicas.Contains(partitions.Options.NodeId)
                    && partitions.Find(topic.Id, i) is { } replica && replica.OpenOrNull() is { } log && replica.Log.IsUsable)
                {
                    yield return new(topic.Id, i, partition.PartitionEpoch, replica.LogStartOffset, log.Epochs.Latest, log.NextOffset);
                }
            }
        }
    }

    /// <summary>Reports at intervals. Ends only when it is cancelled.</summary>
    public async Task RunAsync(Clock clock, CancellationToken cancel)
    {
        using var timer = new PeriodicTimer(BrokerStamp.Interval, clock.Provider);
        for (var wasIdle = true; ;)
        {
            // An idle broker stamps its next records at once. Until then, a copy of its disk has the last stamp, however old it is.
            var tick = timer.WaitForNextTickAsync(cancel).AsTask();
            if (wasIdle && await Task.WhenAny(tick, partitions.Metrics.WhenMoreBatchesThan(_stampedBatches)).ConfigureAwait(false) != tick)
            {
                await ReportAsync(cancel).ConfigureAwait(false);
            }

            if (!await tick.ConfigureAwait(false))
            {
                return;
            }

            wasIdle = partitions.Metrics.BatchesAppended == _stampedBatches;
            await ReportAsync(cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The next call repeats what the disk or the controller refuses, as that does until the feature level has risen.</summary>
    public async Task ReportAsync(CancellationToken cancel)
    {
        var image = metadata.Image;
        if (image.Brokers.GetValueOrDefault(partitions.Options.NodeId) is not { } self || self.IncarnationId != metadata.IncarnationId)
        {
            return;
        }

        try
        {
            if (WantedLogs(image, partitions).ToList() is { Count: > 0 } logs)
            {
                await SendAsync(new ClusterCommand.ElectLongestLogs([new(self.NodeId, self.BrokerEpoch, logs)])).ConfigureAwait(false);
            }

            // Without new records, a rollback loses none. So an idle cluster writes no metadata.
            var next = image.Stamps.GetValueOrDefault(self.NodeId).Next(self.IncarnationId);
            var batches = partitions.Metrics.BatchesAppended;
            if (next != _stored && batches != _stampedBatches)
            {
                var text = string.Create(CultureInfo.InvariantCulture, $"{next.Run} {next.Counter}\n");
                Disk.ReplaceFile(Path.Combine(logDirectory, FileName), Encoding.ASCII.GetBytes(text));
                (_stored, _stampedBatches) = (next, batches);
            }

            if (next == _stored)
            {
                await SendAsync(new ClusterCommand.StampBroker(self.NodeId, next)).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The broker's problems already name a disk that fails and a controller that is missing.
        }

        Task SendAsync(ClusterCommand command) => metadata.ExecuteAsync(command).AsTask().WaitAsync(cancel);
    }
}
