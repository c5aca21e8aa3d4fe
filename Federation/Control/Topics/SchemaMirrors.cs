using Federation.Control.Ledger;
using Federation.Core.Health;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Topics;

/// <summary>
/// Gives a region with a schema registry the mirrors that <see cref="SchemaCoverage"/> asks for. It does not wait for a client to ask for
/// a schema, because their home may be lost by then. Thread-safe.
/// </summary>
internal sealed class SchemaMirrors : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);

    private readonly RegionId _region;
    private readonly IControlLedger _ledger;
    private readonly SchemaLogs _logs;
    private readonly BackgroundLoop _loop;
    private FederationImage _seen;
    private volatile Finding[] _findings = [];

    public SchemaMirrors(RegionId region, IControlLedger ledger, SchemaLogs logs, ILogger logger)
    {
        (_region, _ledger, _logs, _seen) = (region, ledger, logs, ledger.Image);
        _loop = new("mirroring schemas", RetryAfter, logs.Clock, logger);
        ledger.Changed += OnLedgerChanged;
        _loop.Start(RunAsync);
    }

    /// <summary>The tenants whose schemas cannot be mirrored.</summary>
    public IEnumerable<Finding> Findings => _findings;

    public ValueTask DisposeAsync()
    {
        _ledger.Changed -= OnLedgerChanged;
        return _loop.DisposeAsync();
    }

    private void OnLedgerChanged()
    {
        var image = _ledger.Image;
        var seen = Interlocked.Exchange(ref _seen, image);
        if (!ReferenceEquals(seen.Tenants, image.Tenants)
            || image.TopicsChangedSince(seen).Any(change => SchemaCoverage.Concerns(image, change, _region)))
        {
            _loop.Wake();
        }
    }

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        var findings = new List<Finding>();
        foreach (var log in SchemaCoverage.Lacking(_ledger.Image, _region))
        {
            if (await WhyNotAddedAsync(log, cancel).ConfigureAwait(false) is { } why)
            {
                findings.Add(FindingKind.SchemasNotMirrored.About(
                    FindingSubject.Topic(log.ClusterName),
                    $"{_region} has topics of tenant {log.Tenant}, but not its schemas. If {log.Home} is lost, "
                        + $"consumers in {_region} cannot decode their records: {why}"));
            }
        }

        _findings = [.. findings];
        return findings.Count > 0 ? RetryAfter : Timeout.InfiniteTimeSpan;
    }

    private async Task<string?> WhyNotAddedAsync(FederatedTopic log, CancellationToken cancel)
    {
        try
        {
            return await _logs.AddMirrorAsync(log, cancel).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }
}
