using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;

namespace Federation.WebConsole;

/// <summary>Serves the files of the folder Assets, which are embedded in this assembly.</summary>
internal static class EmbeddedFiles
{
    private const string Folder = ConsoleSite.Root + "/assets/";

    private static readonly Dictionary<string, (byte[] Bytes, string Tag)> Files =
        typeof(EmbeddedFiles).Assembly.GetManifestResourceNames().ToDictionary(static name => Folder + name, Load, StringComparer.Ordinal);

    /// <summary>Returns false if the request is not for such a file.</summary>
    public static async Task<bool> TryServeAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        if (!Files.TryGetValue(request.Path.Value!, out var file))
        {
            return false;
        }

        response.Headers.ETag = file.Tag;
        response.Headers.CacheControl = "no-cache";
        if (request.Headers.IfNoneMatch == file.Tag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return true;
        }

        response.ContentLength = file.Bytes.Length;
        response.ContentType = Path.GetExtension(request.Path.Value) switch
        {
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".woff2" => "font/woff2",
            _ => "text/plain; charset=utf-8",
        };
        await response.Body.WriteAsync(file.Bytes, context.RequestAborted).ConfigureAwait(false);
        return true;
    }

    private static (byte[] Bytes, string Tag) Load(string name)
    {
        using var stream = typeof(EmbeddedFiles).Assembly.GetManifestResourceStream(name)!;
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return (bytes, $"\"{Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 8)}\"");
    }
}
