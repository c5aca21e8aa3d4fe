using Federation.Core.Homes;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Gives a tenant with schemas no records until the region's schema registry has answered. A consumer that cannot decode a record
/// usually logs that, and skips it.
/// </summary>
internal sealed class RegistryStartStep(IRequestStep next) : IRequestStep
{
    private static readonly TimeSpan EmptyFetch = TimeSpan.FromMilliseconds(200);

    public ValueTask<Answer> RunAsync(GatewayRequest r) =>
        r.Key is ApiKey.Fetch or ApiKey.ShareFetch && !r.Connection.RegistryStarted.IsCompleted && HasSchemas(r)
            ? FetchNothingAsync(r)
            : next.RunAsync(r);

    /// <summary>The schemas of an attached topic are its owner's.</summary>
    private static bool HasSchemas(GatewayRequest r) =>
        !r.Granted.IsEmpty || (r.Connection.Image is { } image && SchemaCoverage.LogOf(image, r.Tenant.Names.Tenant) is not null);

    private static async ValueTask<Answer> FetchNothingAsync(GatewayRequest r)
    {
        await r.Connection.RegistryStarted.WaitAsync(EmptyFetch, r.Connection.Clock.Provider, r.Closed)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // An empty answer would tell a share consumer that the acknowledgements in its request have taken effect.
        return r.Key == ApiKey.Fetch ? r.Write(Apis.FetchApi.Nothing()) : Answer.Close;
    }
}
