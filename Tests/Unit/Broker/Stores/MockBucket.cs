using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using Broker.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Tests.Unit.Stores;

/// <summary>How a <see cref="MockBucket"/> reads the conditions of writes.</summary>
public enum Vendor
{
    Amazon,

    /// <summary>Matches an ETag only without its quotes.</summary>
    Ceph,

    /// <summary>Ignores ETags and matches generations. Refuses requests with both Amazon's and Google's headers.</summary>
    Google,
}

/// <summary>A bucket in memory and a token service, on loopback.</summary>
internal sealed class MockBucket : IAsyncDisposable
{
    private readonly Dictionary<string, (byte[] Content, string Tag, long Generation)> _objects = [];
    private readonly int _port = Ports.Free();
    private readonly Vendor _vendor;
    private readonly WebApplication _app;
    private long _generation;

    private MockBucket(Vendor vendor)
    {
        _vendor = vendor;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port));
        _app = builder.Build();
        _app.Run(ServeAsync);
    }

    public string Url => $"http://127.0.0.1:{_port}";

    public BucketLocation Location => new("records", "us-east-1")
    {
        Prefix = "eu/", Endpoint = new(Url), HasPathStyle = true, Credential = static () => ("dummy", "dummy", null),
        AttemptLimit = TimeSpan.FromMinutes(1),
    };

    public bool HasVersioning { get; set; }

    /// <summary>The XML inside the only lifecycle rule; null without one.</summary>
    public string? Rule { get; set; }

    /// <summary>Whether the credential may not read the bucket's settings.</summary>
    public bool HidesSettings { get; set; }

    /// <summary>The session token of each request for an object.</summary>
    public ConcurrentQueue<string> Sessions { get; } = new();

    public static async Task<MockBucket> StartAsync(Vendor vendor = Vendor.Amazon)
    {
        var bucket = new MockBucket(vendor);
        await bucket._app.StartAsync();
        return bucket;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private static (int, byte[]) Xml(string text, int status = 200) => (status, System.Text.Encoding.UTF8.GetBytes(text));

    private static (int, byte[]) Error(int status, string code) => Xml($"<Error><Code>{code}</Code></Error>", status);

    private static (int, byte[]) AssumeRole(IFormCollection form) => form["WebIdentityToken"] == "expired"
        ? Xml("<ErrorResponse><Error><Code>ExpiredTokenException</Code></Error></ErrorResponse>", 400)
        : Xml($"""
            <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
            <AccessKeyId>dummy</AccessKeyId><SecretAccessKey>dummy</SecretAccessKey>
            <SessionToken>{form["RoleArn"]}+{form["WebIdentityToken"]}</SessionToken>
            <Expiration>{DateTime.UtcNow.AddHours(1):s}Z</Expiration>
            </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
            """);

    private async Task ServeAsync(HttpContext http)
    {
        var form = http.Request.Method == "POST" ? await http.Request.ReadFormAsync() : null;
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        http.Response.Headers[_vendor == Vendor.Google ? "x-guploader-uploadid" : "x-amz-request-id"] = "1";
        byte[] answer;
        lock (_objects)
        {
            (http.Response.StatusCode, answer) = form is null ? Answer(http, body.ToArray()) : AssumeRole(form);
        }

        http.Response.ContentLength = answer.Length;
        await http.Response.Body.WriteAsync(answer);
    }

    private (int, byte[]) Settings(string query) => query switch
    {
        _ when HidesSettings => Error(403, "AccessDenied"),
        "versioning" => Xml($"<VersioningConfiguration>{(HasVersioning ? "<Status>Enabled</Status>" : "")}</VersioningConfiguration>"),
        _ when Rule is null => Error(404, "NoSuchLifecycleConfiguration"),
        _ => Xml($"<LifecycleConfiguration><Rule>{Rule}</Rule></LifecycleConfiguration>"),
    };

    private (int, byte[]) Answer(HttpContext http, byte[] body)
    {
        var (key, asked, headers) = (http.Request.Path.Value!, http.Request.Headers, http.Response.Headers);
        if (http.Request.Query.Keys.FirstOrDefault() is ("versioning" or "lifecycle") and var query)
        {
            return Settings(query);
        }

        var foreign = $"{asked.Authorization}".StartsWith("GOOG4", StringComparison.Ordinal) ? "x-amz-" : "x-goog-";
        if (asked.Keys.Any(name => name.StartsWith(foreign, StringComparison.OrdinalIgnoreCase)))
        {
            return Error(400, "ExcessHeaderValues");
        }

        Sessions.Enqueue($"{asked["x-amz-security-token"]}");
        var (stored, isPut) = (_objects.GetValueOrDefault(key), http.Request.Method == "PUT");
        if (isPut)
        {
            if (!Holds(asked, stored.Tag, stored.Generation))
            {
                return Error(412, "PreconditionFailed");
            }

            _objects[key] = stored = (body, Convert.ToHexStringLower(MD5.HashData(body)), ++_generation);
        }

        if (stored.Content is null)
        {
            return Error(404, "NoSuchKey");
        }

        headers.ETag = $"\"{stored.Tag}\"";
        headers["x-goog-generation"] = _vendor == Vendor.Google ? $"{stored.Generation}" : null;
        headers["x-amz-version-id"] = HasVersioning ? $"{stored.Generation}" : null;
        if (http.Request.GetTypedHeaders().Range?.Ranges.Single() is { From: { } first, To: { } last })
        {
            headers.ContentRange = $"bytes {first}-{last}/{stored.Content.Length}";
            return (206, stored.Content[(int)first..((int)last + 1)]);
        }

        return (200, isPut ? [] : stored.Content);
    }

    private bool Holds(IHeaderDictionary asked, string? tag, long generation) => _vendor switch
    {
        Vendor.Google => !asked.TryGetValue("x-goog-if-generation-match", out var expected) || expected == $"{generation}",
        _ when asked.IfNoneMatch == "*" => tag is null,
        _ => asked.IfMatch.Count == 0 || asked.IfMatch == (_vendor == Vendor.Ceph ? tag : $"\"{tag}\""),
    };
}
