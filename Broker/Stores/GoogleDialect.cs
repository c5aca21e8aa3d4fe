using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using Hosting;

namespace Broker.Stores;

/// <summary>
/// Translates between Amazon's SDK and Google Cloud Storage, whose conditions for writes are generations instead of ETags. It recognizes
/// that store by its answers, so private endpoints work too, and leaves other stores alone. Thread-safe.
/// </summary>
internal sealed class GoogleDialect(BucketLocation location, Clock clock, HttpMessageHandler next) : DelegatingHandler(next)
{
    /// <summary>Because of the hyphen, the SDK does not take such an ETag for an MD5 sum.</summary>
    private const string TagPrefix = "generation-";
    private const string Algorithm = "GOOG4-HMAC-SHA256";
    private const int MaxLifecycleChars = 1024 * 1024;

    private volatile bool _isGoogle = location.Endpoint?.Host.EndsWith(".googleapis.com", StringComparison.Ordinal) == true;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (_isGoogle && GenerationOf(request) is { } expected)
        {
            Sign(request, expected);
        }

        var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        if (response.Headers.NonValidated.TryGetValues("x-goog-generation", out var generation))
        {
            response.Headers.ETag = new($"\"{TagPrefix}{generation}\"");
        }

        if (generation.Count > 0 || response.Headers.Contains("x-guploader-uploadid"))
        {
            _isGoogle = true;
        }

        if (_isGoogle && response.IsSuccessStatusCode && request.RequestUri!.Query.StartsWith("?lifecycle", StringComparison.Ordinal))
        {
            using var content = response.Content;
            await content.LoadIntoBufferAsync(MaxLifecycleChars, cancellationToken).ConfigureAwait(false);
            using var reader = XmlReader.Create(await content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false));
            response.Content = new StringContent(WithAmazonsRules(XElement.Load(reader)).ToString());
        }

        return response;
    }

    /// <summary>The generation that a write expects: 0 for no object; null if the request has no condition.</summary>
    private static string? GenerationOf(HttpRequestMessage request)
    {
        if (request.Headers.NonValidated.TryGetValues("If-Match", out var tag))
        {
            return tag.ToString().Trim('"').Replace(TagPrefix, "", StringComparison.Ordinal);
        }

        return request.Headers.NonValidated.Contains("If-None-Match") ? "0" : null;
    }

    /// <summary>Replaces each rule that deletes all noncurrent versions of our objects with the same rule in Amazon's notation.</summary>
    private XElement WithAmazonsRules(XElement lifecycle)
    {
        bool HoldsInTheEnd(XElement condition) => condition.Name.LocalName switch
        {
            "Age" or "DaysSinceNoncurrentTime" => true,
            "IsLive" => condition.Value == "false",
            "MatchesPrefix" => location.Prefix.StartsWith(condition.Value, StringComparison.Ordinal),
            _ => false,
        };

        foreach (var rule in lifecycle.Elements("Rule"))
        {
            if (rule.Elements("Action").Elements("Delete").Any() && rule.Elements("Condition").Elements().All(HoldsInTheEnd))
            {
                var expiration = new XElement("NoncurrentVersionExpiration", new XElement("NoncurrentDays", 1));
                rule.ReplaceAll(new XElement("Status", "Enabled"), expiration);
            }
        }

        return lifecycle;
    }

    /// <summary>Google refuses a request that has both its own and Amazon's headers, so this replaces the SDK's signature.</summary>
    private void Sign(HttpRequestMessage request, string generation)
    {
        var (accessKey, secretKey, _) = location.Credential?.Invoke() ?? throw new InvalidDataException("Google's store needs an HMAC key");
        var time = clock.Provider.GetUtcNow().ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        var payload = request.Headers.GetValues("x-amz-content-sha256").Single();
        (string Name, string Value)[] headers =
        [
            ("host", request.RequestUri!.Authority), ("x-goog-content-sha256", payload), ("x-goog-date", time),
            ("x-goog-if-generation-match", generation),
        ];
        var names = string.Join(';', headers.Select(static header => header.Name));
        var lines = string.Concat(headers.Select(static header => $"{header.Name}:{header.Value}\n"));
        var digest = SHA256.HashData(Encoding.UTF8.GetBytes($"PUT\n{request.RequestUri.AbsolutePath}\n\n{lines}\n{names}\n{payload}"));
        var scope = $"{time[..8]}/auto/storage/goog4_request";

        // The parts of the scope derive the key, and the last step signs with it.
        var signature = scope.Split('/').Append($"{Algorithm}\n{time}\n{scope}\n{Convert.ToHexStringLower(digest)}").Aggregate(
            Encoding.UTF8.GetBytes($"GOOG4{secretKey}"), static (key, text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));
        request.Headers.Clear();
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        request.Headers.Authorization = new(
            Algorithm, $"Credential={accessKey}/{scope}, SignedHeaders={names}, Signature={Convert.ToHexStringLower(signature)}");
    }
}
