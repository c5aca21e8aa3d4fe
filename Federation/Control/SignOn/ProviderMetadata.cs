using System.Text;
using Duende.IdentityModel.Client;
using Federation.Control.Groups;
using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Federation.Control.SignOn;

/// <summary>What a provider publishes.</summary>
/// <param name="Routes">Null if the keys are from a file.</param>
internal sealed record Published(DiscoveryDocumentResponse? Routes, SigningKeys Keys);

/// <summary>
/// Reads a provider's routes and keys when a request needs them, so a process starts without the provider. While that fails, the previous
/// ones stay in use. Thread-safe.
/// </summary>
internal sealed partial class ProviderMetadata(ProviderOptions options, HttpClient http, Clock clock, ILogger log)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    /// <summary>Any client can send tokens with unknown keys. That must not flood the provider.</summary>
    private static readonly TimeSpan MinAge = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task? _reading;
    private Instant _readAt;
    private volatile Published? _published;
    private volatile string? _problem;

    /// <summary>Throws <see cref="RefusedException"/> if the provider has never answered.</summary>
    /// <param name="lacksKey">Whether a token is signed with a key that the last result lacks.</param>
    public async Task<Published> GetAsync(bool lacksKey, CancellationToken cancel)
    {
        Task reading;
        lock (_gate)
        {
            var maxAge = lacksKey || _published is null ? MinAge : MaxAge;
            if (_reading is null || (_reading.IsCompleted && clock.Monotonic - _readAt >= maxAge))
            {
                _reading = Task.Run(ReadAsync, CancellationToken.None);
            }

            reading = _reading;
        }

        await reading.WaitAsync(cancel).ConfigureAwait(false);
        return _published ?? throw RefusedException.Unavailable(
            $"the identity provider {options.Name} cannot be used: {_problem?.TrimEnd('.')}. Operators' tokens still work");
    }

    private async Task ReadAsync()
    {
        try
        {
            _published = options.KeysFile is { } file
                ? new(null, SigningKeys.Parse(await File.ReadAllBytesAsync(file).ConfigureAwait(false)))
                : await DiscoverAsync().ConfigureAwait(false);
            _problem = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or InvalidOperationException
            or OperationCanceledException)
        {
            if (_problem != e.Message)
            {
                _problem = e.Message;
                LogUnusable(log, options.Name, e.Message);
            }
        }

        lock (_gate)
        {
            _readAt = clock.Monotonic;
        }
    }

    private async Task<Published> DiscoverAsync()
    {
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

    [LoggerMessage(Level = LogLevel.Warning, Message = "the routes and keys of the identity provider {Provider} cannot be read: {Reason}")]
    private static partial void LogUnusable(ILogger logger, string provider, string reason);
}
