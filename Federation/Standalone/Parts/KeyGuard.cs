using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Control.Topics;
using Federation.Core.EncryptionKeys;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Keys;

namespace Federation.Standalone.Parts;

/// <summary>Reads a tenant's new key back from the clusters of the other regions, and lets the ledger decide if that suffices.</summary>
internal sealed class KeyGuard(
    string tenant, RegionId region, IControlLedger ledger, Func<RegionId, IRegionPeer?> peerOf, SchemaArrivals arrivals, Clock clock)
    : IKeyGuard
{
    private const int MaxIdsPerCommand = 500;

    private static readonly TimeSpan LedgerTimeout = TimeSpan.FromSeconds(10);

    /// <inheritdoc />
    public bool IsHomeDown => ledger.Image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant)) is { } log && log.Home != region
        && peerOf(log.Home) is { Latest.SilentSinceMs: not null };

    /// <inheritdoc />
    public string? FingerprintOf(KeyId id) => FingerprintRules.Find(ledger.Image, tenant, id.Digest);

    /// <inheritdoc />
    public async Task ConfirmAsync(EncryptionKey key, long offset, CancellationToken cancel)
    {
        if (ledger.Image.Topics.GetValueOrDefault(SchemaLogs.ClusterTopicOf(tenant)) is not { } log || log.Home != region)
        {
            throw new IOException("the home of the tenant's schemas has changed; try again");
        }

        var hasKey = await Task.WhenAll(log.Mirrors.Select(mirror => ArrivesAsync(mirror, key, offset, cancel))).ConfigureAwait(false);
        string[] regions = [region.Name, .. log.Mirrors.Where((_, i) => hasKey[i]).Select(static mirror => mirror.Name)];
        var confirm = new FederationCommand.ConfirmKey(tenant, key.Id.Digest, key.Fingerprint, log.FencingEpoch, regions);

        // The region that lacks the key may have taken the ledger's quorum with it. Then the refusal would come only with a timeout.
        if (FingerprintRules.Decide(ledger.Image, confirm).Reply is { Error: not FederationError.None } refusal && hasKey.Contains(false))
        {
            throw new IOException(refusal.Message);
        }

        await ExecuteAsync(confirm, cancel).ConfigureAwait(false);
    }

    /// <inheritdoc />
    public async Task ForgetAsync(IReadOnlyList<KeyId> ids, CancellationToken cancel)
    {
        foreach (var digests in ids.Select(static id => id.Digest).Chunk(MaxIdsPerCommand))
        {
            await ExecuteAsync(new FederationCommand.ForgetKeys(tenant, digests), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The offset alone proves nothing: a mirror that has diverged has another record there.</summary>
    private static bool Contains(byte[] records, EncryptionKey key, long offset)
    {
        var batches = new RecordBatchReader(records);
        while (batches.MoveNext() && batches.Header.BaseOffset <= offset)
        {
            using var reader = new RecordReader(batches.Current);
            while (reader.MoveNext())
            {
                if (reader.Offset == offset)
                {
                    var record = RecordCodec.Decode(reader.Key.ToArray(), reader.Value.ToArray(), timestampMs: 0);
                    return record is KeyRecord { Key: { } found } && found.Id == key.Id && found.ContentDigest == key.ContentDigest;
                }
            }
        }

        return false;
    }

    private async Task<bool> ArrivesAsync(RegionId mirror, EncryptionKey key, long offset, CancellationToken cancel)
    {
        if (!await arrivals.HasAsync(mirror, offset, cancel).ConfigureAwait(false) || peerOf(mirror) is not { } peer)
        {
            return false;
        }

        using var late = new CancellationTokenSource(SchemaArrivals.MirrorTimeout, clock.Provider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            var (records, _) = await peer.ReadRecordsAsync(SchemaLogs.ClusterTopicOf(tenant), 0, offset, limit.Token)
                .WaitAsync(limit.Token).ConfigureAwait(false);
            return Contains(records, key, offset);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancel.IsCancellationRequested)
        {
            return false;
        }
    }

    private async Task ExecuteAsync(FederationCommand command, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(LedgerTimeout, clock.Provider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            if (await ledger.ExecuteAsync(command, limit.Token).ConfigureAwait(false) is { Error: not FederationError.None } refusal)
            {
                throw new IOException(refusal.Message);
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new IOException("the control ledger did not answer in time");
        }
    }
}
