using Federation.Core.Tenancy.Authentication.Tokens;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway.Tokens;

/// <summary>The keys in a file. While the file is not usable, there are none. Thread-safe.</summary>
internal sealed class FileTokenKeys : ITokenKeys
{
    private static readonly SigningKeys NoKeys = SigningKeys.Parse("""{"keys":[]}"""u8.ToArray());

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
                reason => log.LogError("{File} cannot be used, so tokens are refused until it is corrected: {Reason}", file, reason));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new GatewayStartException($"{file} cannot be used: {e.Message}", e);
        }
    }

    /// <inheritdoc />
    public SigningKeys Current() => _keys.Trusted ?? NoKeys;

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
