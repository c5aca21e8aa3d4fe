using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>
/// Finds out where a change that takes access away is not in effect yet. A region that is cut off serves its clients by the last state that it received. It asks all
/// regions, because one that the tenant may no longer use may not know that either. Thread-safe.
/// </summary>
internal sealed class AccessChanges(IFederationView ledger, ControlOptions options) : IEndpointFilter
{
    /// <summary>Waits until all regions have the present state of the ledger. Returns those that have not confirmed it, for <see cref="UnconfirmedAccess"/>; null if all have.</summary>
    public async Task<string?> UnconfirmedAsync(CancellationToken cancel)
    {
        var version = ledger.Image.Version;
        var answers = await Task.WhenAll(options.Regions().Select(region => UnconfirmedAsync(region.Region, version, cancel))).ConfigureAwait(false);
        return string.Join(", ", answers.SelectMany(static names => names)) is { Length: > 0 } all ? all : null;
    }

    /// <summary>Lets an endpoint answer with 200 only when all regions have its change, and otherwise with 202.</summary>
    public async ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        var (result, response) = (await next(context).ConfigureAwait(false), context.HttpContext.Response);
        if (result is IStatusCodeHttpResult { StatusCode: null or StatusCodes.Status200OK }
            && await UnconfirmedAsync(context.HttpContext.RequestAborted).ConfigureAwait(false) is { } regions)
        {
            response.Headers[UnconfirmedAccess.Header] = regions;
            response.OnStarting(() =>
            {
                response.StatusCode = StatusCodes.Status202Accepted;
                return Task.CompletedTask;
            });
        }

        return result;
    }

    /// <summary>Returns the region's processes that have not confirmed a version of the ledger, or the region if it is silent.</summary>
    public async Task<IEnumerable<string>> UnconfirmedAsync(RegionId region, long version, CancellationToken cancel)
    {
        try
        {
            // A header has only ASCII.
            return options.PeerOf(region) is { } peer
                ? (await peer.AwaitLedgerAsync(version, cancel).ConfigureAwait(false)).Select(node => $"{region}/{Uri.EscapeDataString(node)}")
                : [region.Name];
        }
        catch (IOException)
        {
            return [region.Name];
        }
    }
}
