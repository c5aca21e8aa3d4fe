using Broker.Node.Metadata;
using Broker.Node.Tiering;
using Broker.Stores;
using Hosting;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>DescribeBucket (private key 20040): what the object store has. See <see cref="DescribeBucketRequest"/>.</summary>
internal sealed class DescribeBucketApi(TieredStorage tiering, MetadataStore metadata, ApiProofs proofs, Clock clock) : Api<DescribeBucketRequest, DescribeBucketResponse>
{
    /// <summary>Less than the control node waits.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(45);

    protected override async ValueTask<DescribeBucketResponse?> HandleAsync(RequestContext context, DescribeBucketRequest request)
    {
        if (!proofs.Accepts(ApiKey.DescribeBucket, request.Proof))
        {
            return Refused(ErrorCode.ClusterAuthorizationFailed, LinkProof.Missing);
        }

        if (tiering.Store is not { } store)
        {
            return Refused(ErrorCode.InvalidConfig, "The broker has no object store.");
        }

        using var late = new CancellationTokenSource(Limit, clock.Provider);
        try
        {
            var owner = await BucketCheck.OwnerAsync(store, late.Token).ConfigureAwait(false);
            var topics = await new BucketContents(store, metadata.Image, late.Token).ReadAsync(request.Topics).ConfigureAwait(false);
            return new() { OtherOwner = owner == metadata.Image.ClusterId ? null : owner, Topics = topics };
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return Refused(ErrorCode.KafkaStorageError, e is IOException ? e.Message : $"its manifests were not read within {Limit.TotalSeconds:0} s");
        }
    }

    private static DescribeBucketResponse Refused(ErrorCode error, string message) => new() { ErrorCode = (short)error, ErrorMessage = message };
}
