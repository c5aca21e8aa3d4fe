using System.Text;
using Duende.IdentityModel.Client;
using Federation.Clusters.Tokens;
using Federation.Control.Groups;
using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Control.SignOn;

/// <summary>What a provider publishes.</summary>
/// <param name="Routes">Null if the keys are from a file.</param>
internal sealed record Published(DiscoveryDocumentResponse? Routes, SigningKeys Keys);

/// <summary>Reads a provider's routes and keys when a request needs them, so a process starts without the provider. Thread-safe.</summary>
internal sealed partial class ProviderMetadata(ProviderOptions options, HttpClient http, Clock clock, ILogger log)
{
    private readonly KeyCache<Published> _cache = new(() => ReadAsync(options, http), problem => Report(log, options.Name, problem), clock);

    /// <summary>Throws <see cref="RefusedException"/> if the provider has never answered.</summary>
    /// <param name="lacksKey">Whether a token is signed with a key that the last result lacks.</param>
    public async Task<Published> GetAsync(bool lacksKey, CancellationToken cancel)
    {
        await _cache.ReadAsync(lacksKey || _cache.Current is null ? _cache.MinAge : _cache.MaxAge).WaitAsync(cancel).ConfigureAwait(false);
        return _cache.Current ?? throw RefusedException.Unavailable(
            $"the identity provider {options.Name} cannot be used: {_cache.Problem?.TrimEnd('.')}. Operators' tokens still work");
    }

    private static async Task<Published> ReadAsync(ProviderOptions options, HttpClient http)
    {
        if (options.KeysFile is { } file)
        {
            return new(null, SigningKeys.Parse(await File.ReadAllBytesAsync(file).ConfigureAwait(false)));
        }

        // Google and Entra ID have routes on other hosts than the issuer's. All routes still need TLS, except on loopback.
        using var request = new DiscoveryDocumentRequest { Address = options.Issuer, Policy = { ValidateEndpoints = false } };
        var routes = await http.GetDiscoveryDocumentAsync(request).ConfigureAwait(false);
        if (routes.IsError)
        {
            throw new IOException(routes.Error);
        }

        return routes.Issuer == options.Issuer
            ? new(routes, SigningKeys.Parse(Encoding.UTF8.GetBytes(routes.KeySet?.RawData ?? "")))
            : throw new InvalidDataException($"its issuer is '{routes.Issuer}', but the setting has '{options.Issuer}'");
    }

    private static void Report(ILogger log, string provider, string? problem)
    {
        if (problem is not null)
        {
            LogUnusable(log, provider, problem);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "the routes and keys of the identity provider {Provider} cannot be read: {Reason}")]
    private static partial void LogUnusable(ILogger logger, string provider, string reason);
}
