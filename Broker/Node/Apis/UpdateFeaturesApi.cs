using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>UpdateFeatures: changes the finalized levels of the cluster's features (KIP-584). As in Apache Kafka, one error is the answer for all updates of the request.</summary>
internal sealed class UpdateFeaturesApi(MetadataStore metadata) : Api<UpdateFeaturesRequest, UpdateFeaturesResponse>
{
    private const sbyte SafeDowngrade = 2;

    protected override async ValueTask<UpdateFeaturesResponse?> HandleAsync(RequestContext context, UpdateFeaturesRequest request)
    {
        var updates = request.FeatureUpdates.ConvertAll(
            static update => new FeatureUpdate(update.Feature, update.MaxVersionLevel, update.AllowDowngrade ? SafeDowngrade : update.UpgradeType));
        var (error, message) = await DecideAsync(new ClusterCommand.UpdateFeatures(updates, request.ValidateOnly)).ConfigureAwait(false);
        return new UpdateFeaturesResponse
        {
            ErrorCode = (short)error,
            ErrorMessage = message,
            Results = error != ErrorCode.None
                ? []
                : updates.ConvertAll(static update => new UpdateFeaturesResponse.UpdatableFeatureResult { Feature = update.Name, ErrorMessage = null }),
        };
    }

    private async ValueTask<ClusterReply.Done> DecideAsync(ClusterCommand.UpdateFeatures command)
    {
        try
        {
            return (ClusterReply.Done)await metadata.ExecuteAsync(command).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            return new(MetadataCommands.ErrorOf(e), $"The metadata cannot be changed: {e.Message}");
        }
    }
}
