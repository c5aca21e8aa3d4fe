using Federation.Core.Tenancy.Authentication.Tokens;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway.Tokens;

/// <summary>The keys in a file. If the file becomes invalid, the previous keys stay in use. Thread-safe.</summary>
internal sealed class FileTokenKeys : ITokenKeys
{
    private readonly WatchedFiles<SigningKeys> _keys;

    /// <summary>Reads the file. Throws <see cref="GatewayStartException"/> when it cannot be used.</summary>
    public FileTokenKeys(string file, ILogger log)
    {
        try
        {
            _keys = new(
                [file],
                () => Read(file, log),
                renewed: null,
                reason => log.LogError("{File} cannot be used; the previous keys stay in use: {Reason}", file, reason));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new GatewayStartException($"{file} cannot be used: {e.Message}", e);
        }
    }

    /// <inheritdoc />
    public SigningKeys Current() => _keys.Newest;

    private static SigningKeys Read(string file, ILogger log)
    {
        var keys = SigningKeys.Parse(File.ReadAllBytes(file));
        if (keys.WhyUseless is { } why)
        {
            log.LogWarning("{File} {Reason}", file, why);
        }

        return keys;
    }
}
