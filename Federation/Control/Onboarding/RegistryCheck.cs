using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Federation.Core.Regions;
using Protocol.Contracts.Control;

namespace Federation.Control.Onboarding;

/// <summary>Proves that a new tenant's credential works at the schema registries of its regions: lists the tenant's subjects at each of them.</summary>
internal static class RegistryCheck
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>The Authorization header with which the tenant's clients use a registry.</summary>
    public static AuthenticationHeaderValue HeaderOf(IssuedCredential credential) =>
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{credential.Username}:{credential.Password}")));

    /// <summary>Asks the registries of the credential's regions at the same time. A registry that does not accept the credential in time is returned with the problem.</summary>
    /// <param name="secure">Sets up TLS for connections to https addresses; null: there are none.</param>
    public static async Task<OnboardedRegistryResource[]> RunAsync(
        IssuedCredential credential, IEnumerable<RegionAddresses> regions, Action<SocketsHttpHandler>? secure, TimeSpan patience, CancellationToken cancel)
    {
        using var http = NewClient(secure);
        http.DefaultRequestHeaders.Authorization = HeaderOf(credential);
        return await Task.WhenAll(regions
            .Where(region => region.Registry is not null && credential.Bootstrap.ContainsKey(region.Region.Name))
            .Select(region => CheckAsync(http, region, credential.Tenant, patience, cancel))).ConfigureAwait(false);
    }

    /// <summary>The URL for a tenant's clients in a region that has a registry.</summary>
    public static string UrlOf(RegionAddresses region, string tenant) => $"{AddressOf(region).AbsoluteUri.TrimEnd('/')}/tenants/{tenant}";

    /// <summary>The same for control nodes. They send a credential to another region, so it is encrypted if possible.</summary>
    public static string InsideUrlOf(RegionAddresses region, string tenant)
    {
        var inside = region.HttpInside is { } other ? new Uri(other, "/registry") : AddressOf(region);
        return $"{(region.Schemas ?? inside).AbsoluteUri.TrimEnd('/')}/tenants/{tenant}";
    }

    /// <summary>A proxy in the environment is for other servers. It may not reach the regions, and would get the credential.</summary>
    public static HttpClient NewClient(Action<SocketsHttpHandler>? secure)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false };
        secure?.Invoke(handler);
        return new(handler);
    }

    // Behind the region's HTTP address, another region's registry answers while this region's is unhealthy.
    private static Uri AddressOf(RegionAddresses region) => region.Http is { } address ? new(address, "/registry") : region.Registry!;

    private static async Task<OnboardedRegistryResource> CheckAsync(HttpClient http, RegionAddresses region, string tenant, TimeSpan patience, CancellationToken cancel)
    {
        var (url, subjects) = (UrlOf(region, tenant), $"{InsideUrlOf(region, tenant)}/subjects");
        using var late = new CancellationTokenSource(patience);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var problem = $"no answer within {patience.TotalSeconds:0} s";
        try
        {
            while (true)
            {
                try
                {
                    using var answer = await http.GetAsync(subjects, HttpCompletionOption.ResponseHeadersRead, both.Token).ConfigureAwait(false);
                    if (answer.IsSuccessStatusCode)
                    {
                        return new(region.Region.Name, url, null);
                    }

                    // The registry of a new tenant takes a moment to start.
                    problem = $"it answers {(int)answer.StatusCode}";
                }
                catch (Exception e) when (e is HttpRequestException or SocketException)
                {
                    problem = e.Message;
                }

                await Task.Delay(RetryDelay, both.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new(region.Region.Name, url, problem);
        }
    }
}
