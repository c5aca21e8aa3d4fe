using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Verification;

/// <summary>Answers an operator's request to compare mirrors with their homes. It keeps no state: the caller repeats the request for what is incomplete. Thread-safe.</summary>
public sealed class MirrorVerification(IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock)
{
    private const int PartitionsAtOnce = 4;
    private readonly ComparisonRunner _runner = new(ledger, peerOf, clock);

    /// <summary>Compares until all partitions have a result, or a limit of the request is reached.</summary>
    public async Task<(FederationError Error, string? Message, VerifyResult? Result)> RunAsync(VerifyBody body, CancellationToken cancel)
    {
        if (body.MaxBytes <= 0 || body.TimeoutMs is <= 0 or > VerifyBody.MaxTimeoutMs)
        {
            return (FederationError.Invalid, $"maxBytes must be positive, and timeoutMs between 1 and {VerifyBody.MaxTimeoutMs}", null);
        }

        if (body.Ranges is not null && ((body.Topic ?? body.Tenant) is not null || body.Ranges.Any(static range => range is not { Partition: >= 0, From: >= 0 } || range.To < range.From)))
        {
            return (FederationError.Invalid, "ranges cannot be combined with tenant or topic, and each needs a partition and offsets that are not negative, with from not above to", null);
        }

        var image = ledger.Image;
        var ranges = body.Ranges ?? RangesOf(image, body);
        if (body.Topic is not null && ranges.Length == 0)
        {
            return (FederationError.NotFound, $"tenant {body.Tenant ?? TenantId.Development.Name} has no mirrored topic {body.Topic}", null);
        }

        if (body.Tenant is not null && ranges.Length == 0 && image.Tenants.Find(body.Tenant) is null)
        {
            return (FederationError.NotFound, $"there is no tenant {body.Tenant}", null);
        }

        var rangeBytes = (int)Math.Min(body.MaxBytes ?? long.MaxValue, DigestRequest.MaxBytesLimit);
        var comparisons = Array.ConvertAll(ranges, range => new LogComparison(QualifiedName.Of(range.Tenant, range.Topic), range.Partition, range.From, range.To ?? long.MaxValue, rangeBytes)
        {
            ComparesRecords = TopicOf(image, range) is { } topic && topic.Mirrors.Any(mirror => mirror.Name == range.Region && !topic.HasEqualBytes(mirror)),
        });
        var budget = new ReadBudget(body.MaxBytes ?? long.MaxValue, PartitionsAtOnce);
        using var late = new CancellationTokenSource(TimeSpan.FromMilliseconds(body.TimeoutMs ?? VerifyBody.MaxTimeoutMs), clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = PartitionsAtOnce, CancellationToken = both.Token };
            await Parallel.ForAsync(0, ranges.Length, parallel, (at, within) => RunAsync(image, ranges[at], comparisons[at], budget, within)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The comparisons that have not ended are incomplete.
        }

        return (FederationError.None, null, new([.. ranges.Zip(comparisons, (range, comparison) => Describe(range, comparison, TopicOf(image, range)?.Home.Name ?? ""))]));
    }

    private static FederatedTopic? TopicOf(FederationImage image, VerifyRange range) => image.Topics.GetValueOrDefault(QualifiedName.Of(range.Tenant, range.Topic));

    /// <summary>The name of an active-active topic stands for the topics of all its regions.</summary>
    private static VerifyRange[] RangesOf(FederationImage image, VerifyBody body)
    {
        var tenant = body.Tenant ?? (body.Topic is null ? null : TenantId.Development.Name);
        var plain = body.Topic is null ? null : image.ActiveActive.GetValueOrDefault(QualifiedName.Of(tenant!, body.Topic));
        return
        [
            .. from topic in image.Topics.Values
               where (tenant is null || topic.Tenant.Name == tenant) && (body.Topic is null || topic.Name == body.Topic || plain?.RegionalNames.Contains(topic.Name) == true)
               from region in topic.Mirrors
               from partition in Enumerable.Range(0, topic.Partitions)
               select new VerifyRange(topic.Tenant.Name, topic.Name, region.Name, partition, 0, null),
        ];
    }

    private static VerifiedPartition Describe(VerifyRange range, LogComparison comparison, string home) => new(
        range.Tenant, range.Topic, home, range.Region, range.Partition,
        comparison.IsEqual ? "equal" : comparison.Difference is not null ? "differs" : comparison.Failure is not null ? "failed" : "incomplete",
        comparison.From, comparison.Next, comparison.To == long.MaxValue ? null : comparison.To, comparison.Behind, comparison.Skipped, comparison.ReadBytes,
        comparison.Failure ?? comparison.Difference?.Describe(home, range.Region));

    private async ValueTask RunAsync(FederationImage image, VerifyRange range, LogComparison comparison, ReadBudget budget, CancellationToken cancel)
    {
        if (TopicOf(image, range) is { } topic && topic.Mirrors.Any(mirror => mirror.Name == range.Region))
        {
            await _runner.RunAsync(comparison, topic, new(range.Region), budget, cancel).ConfigureAwait(false);
        }
        else
        {
            comparison.Fail($"{range.Region} has no mirror of the topic");
        }
    }
}
