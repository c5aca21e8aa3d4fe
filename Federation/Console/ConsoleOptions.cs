using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Federation.WebConsole;

/// <summary>What the console needs from the process that serves it.</summary>
public sealed record ConsoleOptions
{
    /// <summary>The region at whose HTTP address it runs.</summary>
    public required string Region { get; init; }

    /// <summary>Answers a request to that address: to the control API, to /kafka or to /registry.</summary>
    public required RequestDelegate Apis { get; init; }

    /// <summary>Returns a region's HTTP address, for links to its console: the one with TLS, if it has one. Null if it is not known.</summary>
    public required Func<string, Uri?> AddressOf { get; init; }

    /// <summary>The federation's secret. Cookies are encrypted with a key that is derived from it, so they are valid in every process.</summary>
    public required ReadOnlyMemory<byte> Secret { get; init; }

    public required TimeProvider Time { get; init; }

    public required ILogger Logger { get; init; }
}
