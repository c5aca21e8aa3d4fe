using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Groups;

/// <summary>Samples all groups of a cluster in the background, for metrics and findings. Only the region's active control node runs it. Thread-safe.</summary>
internal sealed class GroupMonitor : IAsyncDisposable
{
    /// <summary>The pause after a sample is longer by this many times its duration, so that large clusters are sampled less often.</summary>
    private const int PausesPerSample = 10;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private readonly RegionId _region;
    private readonly Func<GroupSampler> _sampler;
    private readonly IFederationView _ledger;
    private readonly Clock _clock;
    private readonly BackgroundLoop _loop;
    private volatile Sampled _last;
    private bool _hasWaited;

    /// <summary>Starts to sample. Disposing it stops that.</summary>
    /// <param name="sampler">Returns the cluster's sampler, or throws <see cref="IOException"/>.</param>
    internal GroupMonitor(RegionId region, Func<GroupSampler> sampler, IFederationView ledger, Clock clock, ILogger logger)
    {
        (_region, _sampler, _ledger, _clock, _last) = (region, sampler, ledger, clock, new(clock.Monotonic, [], 0, []));
        _loop = new("measuring the lag of groups", MaxPause, clock, logger);
        _loop.Start(RunAsync);
    }

    /// <summary>All groups of the last sample; null if there is no recent one.</summary>
    public IReadOnlyList<GroupLag>? All => _last is var last && IsRecent(last) ? last.All : null;

    /// <summary>The groups that are in crash loops.</summary>
    public IReadOnlyList<Finding> Findings() => _last is var last && IsRecent(last) ? last.Findings : [];

    /// <summary>Writes metrics in Prometheus' text format. Old values are left out, because they would hide that a lag grows.</summary>
    public void WriteMetrics(TextWriter writer, string labels)
    {
        var (last, image, metrics) = (_last, _ledger.Image, new MetricWriter(writer, labels));
        metrics.Write("federation_groups_sample_age_seconds", "gauge", "Time since the lag of the region's groups was measured.", Math.Round((_clock.Monotonic - last.At).TotalSeconds, 1));
        metrics.Write("federation_groups_omitted", "gauge", "Groups without metrics, because there are too many or their coordinator does not describe them.", last.Omitted);
        var groups = IsRecent(last) ? last.Groups : [];
        Write("federation_group_lag_records", "Records that the group has not committed.", static group => group.Total.Records);
        Write("federation_group_lag_seconds", "How long the oldest of these records has waited.", static group => group.Total.Seconds);
        Write("federation_group_lag_limit_records", "The lag in records above which an alert fires.", group => GroupRules.LimitsOf(image, group.Name).Records);
        Write("federation_group_lag_limit_seconds", "The lag in seconds above which an alert fires.", group => GroupRules.LimitsOf(image, group.Name).Seconds);
        Write("federation_group_catch_up_seconds", "Time until the lag is 0; absent while it does not shrink.", static group => group.Total.CatchUpSeconds);
        Write("federation_group_retention_seconds", "Time until retention may delete an unread record; absent if it will not.", static group => group.Total.RetentionSeconds);
        Write("federation_group_members", "Members of the group in this region.", static group => group.Members);
        Write("federation_group_crash_loops", "Partitions in which one member after the other ends without committing.", static group => group.CrashLoops.Count);
        Write("federation_group_status", "1, with the group's status as a label.", static _ => 1, hasStatus: true);

        void Write(string name, string help, Func<GroupLag, double?> valueOf, bool hasStatus = false)
        {
            metrics.Begin(name, "gauge", help);
            foreach (var group in groups)
            {
                var (tenant, own) = QualifiedName.Parse(group.Name);
                (string, string)[] names = [("tenant", tenant), ("group", MeasuredGroups.LabelOf(own)), ("status", GroupResources.NameOf(group.Total.Status))];
                if (valueOf(group) is { } value)
                {
                    metrics.Sample(Math.Round(value, 1), names.AsSpan(0, hasStatus ? 3 : 2));
                }
            }
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private bool IsRecent(Sampled sample) => _clock.Monotonic - sample.At <= GroupWatch.MaxGap;

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        // The first sample must not delay the start of the process.
        if (!_hasWaited)
        {
            _hasWaited = true;
            return MinPause;
        }

        var began = _clock.Monotonic;
        try
        {
            var (all, unreadable) = await _sampler().SampleAsync(tenant: null, name: null, cancel).ConfigureAwait(false);
            var image = _ledger.Image;
            var groups = all.FindAll(group => QualifiedName.Parse(group.Name) is var (tenant, name)
                && image.Tenants.Find(tenant) is not null && MeasuredGroups.IsCurrentIn(image, _region, tenant, name));
            var measured = MeasuredGroups.Choose(groups, image);
            var findings = FindingSummary.WithEachTenant(groups.Select(GroupChecks.Of).OfType<Finding>());
            _last = new(_clock.Monotonic, measured, groups.Count - measured.Count + unreadable.Count, findings) { All = groups };
        }
        catch (IOException)
        {
            // Other findings report a cluster that does not answer, and the age of the last sample has an alert.
            return MinPause;
        }

        var pause = MinPause + ((_clock.Monotonic - began) * PausesPerSample);
        return pause < MaxPause ? pause : MaxPause;
    }

    private sealed record Sampled(Instant At, IReadOnlyList<GroupLag> Groups, int Omitted, IReadOnlyList<Finding> Findings)
    {
        public IReadOnlyList<GroupLag>? All { get; init; }
    }
}
