using Federation.Core.Measurements;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>Judges the load of a cluster's brokers: their partitions, their leaders and their disks.</summary>
public static class CapacityChecks
{
    public const int MaxPartitionsPerBroker = 1000;

    private const double MaxUsedShare = 0.9;

    /// <summary>Smaller differences in the number of leaders come from the order in which topics were created.</summary>
    private const int MinLeaderDifference = 6;

    private static readonly TimeSpan SoonFull = TimeSpan.FromDays(1);

    /// <summary>A short burst of writes says nothing about the next day.</summary>
    private static readonly TimeSpan MinWatched = TimeSpan.FromMinutes(10);

    public static IEnumerable<Finding> Of(IReadOnlyList<BrokerSample> brokers, IReadOnlyList<DiskForecast> disks) =>
        brokers.Select(broker => OfPartitions(broker, brokers)).Append(OfLeaders(brokers)).Concat(disks.Select(OfDisk)).OfType<Finding>();

    /// <summary>While its store fails, a broker deletes no records of tiered topics. So that finding also says how long its disk will last. Others stay as they are.</summary>
    public static Finding WithForecast(Finding finding, IReadOnlyList<DiskForecast> disks) => finding.Code != FindingKind.RemoteStoreFailing.Code ? finding
        : disks.Where(disk => FindingSubject.Broker(disk.Broker) == finding.Subject).MinBy(static disk => disk.FullInSeconds ?? double.MaxValue) is not { } forecast ? finding
        : finding with
        {
            Evidence = $"{finding.Evidence.TrimEnd('.')}. Its disk has {Bytes(forecast.Disk.FreeBytes)} free" + (forecast.FullInSeconds is { } seconds
                ? $". If it fills as in the last {Roughly(forecast.Watched.TotalSeconds)}, it is full in {Roughly(seconds)}"
                : forecast.Watched < DiskWatch.MinWatched ? ", and a forecast follows within a minute" : $", and has not filled in the last {Roughly(forecast.Watched.TotalSeconds)}"),
        };

    private static Finding? OfPartitions(BrokerSample broker, IReadOnlyList<BrokerSample> all) => broker.Replicas <= MaxPartitionsPerBroker ? null
        : FindingKind.BrokerManyPartitions.About(
            FindingSubject.Broker(broker.Id),
            $"broker {broker.Id} has replicas of {broker.Replicas} partitions. With more than {MaxPartitionsPerBroker}, it takes longer to restart, and its failure affects more clients",
            (int)Math.Ceiling((double)all.Sum(static one => one.Replicas) / MaxPartitionsPerBroker) is var needed && needed > all.Count
                ? $"Delete unused topics, or add {Count(needed - all.Count, "broker")} and run `fed cluster balance` with this region's --url."
                : null)
            with { Partitions = broker.Replicas };

    /// <summary>While a broker is down, the others have to lead more, and that broker is the finding.</summary>
    private static Finding? OfLeaders(IReadOnlyList<BrokerSample> brokers)
    {
        var running = brokers.Where(static broker => broker.State == BrokerState.Running).ToList();
        if (running.Count < 2 || brokers.Any(static broker => broker is { State: not BrokerState.Running, Replicas: > 0 }))
        {
            return null;
        }

        var (most, least) = (running.MaxBy(static broker => broker.Leads)!, running.MinBy(static broker => broker.Leads)!);
        var mean = running.Average(static broker => broker.Leads);
        return most.Leads - least.Leads >= MinLeaderDifference && (most.Leads >= 1.5 * mean || least.Leads <= 0.5 * mean)
            ? FindingKind.LeadersUnbalanced.About(
                FindingSubject.Broker(most.Id), $"broker {most.Id} leads {most.Leads} partitions, and broker {least.Id} leads {least.Leads}. The average is {mean:0.#}")
            : null;
    }

    private static Finding? OfDisk(DiskForecast forecast)
    {
        var (disk, subject) = (forecast.Disk, FindingSubject.Broker(forecast.Broker));
        var used = 1 - ((double)disk.FreeBytes / disk.TotalBytes);
        var evidence = $"the disk of {disk.Directory} on broker {forecast.Broker} is {Math.Floor(used * 100)} % full: {Bytes(disk.FreeBytes)} are free, and partitions take {Bytes(disk.LogBytes)}"
            + (forecast.FullInSeconds is > 0 and var seconds ? $". If it fills as in the last {Roughly(forecast.Watched.TotalSeconds)}, it is full in {Roughly(seconds)}" : "");
        return used > MaxUsedShare ? FindingKind.DiskNearlyFull.About(subject, evidence)
            : forecast.FullInSeconds < SoonFull.TotalSeconds && forecast.Watched >= MinWatched ? FindingKind.DiskFilling.About(subject, evidence)
            : null;
    }
}
