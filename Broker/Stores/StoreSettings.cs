using System.Text.RegularExpressions;
using Kernel;
using Protocol.Transport;

namespace Broker.Stores;

/// <summary>Reads the settings of a store, which have the same names in `broker.tiering` and on the broker's command line. Messages never repeat a secret.</summary>
/// <param name="mistake">Receives the name of a wrong setting, and a text that continues a sentence after the name.</param>
/// <param name="variable">Returns an environment variable; null if it is not set.</param>
public sealed partial class StoreSettings(IReadOnlyDictionary<string, string> settings, Action<string, string> mistake, Func<string, string?> variable)
{
    /// <summary>The smallest cache for records from the store. It holds a few chunks.</summary>
    public const long MinCacheBytes = 16 * 1024 * 1024;

    /// <summary>The settings whose values are paths of files.</summary>
    public static IReadOnlyList<string> Files { get; } = ["authority", "access-key-file", "secret-key-file"];

    /// <summary>All settings.</summary>
    public static IReadOnlyList<string> Names { get; } = ["folder", "bucket", "prefix", "region", "endpoint", "path-style", "access-key", "secret-key", .. Files];

    /// <summary>Returns null if there are no settings. After a mistake, the result must not be used.</summary>
    public StoreLocation? Read()
    {
        if (Text("folder") is { } folder)
        {
            foreach (var name in settings.Keys.Where(static name => name != "folder"))
            {
                mistake(name, "is for a bucket, but `folder` is set; remove one of them");
            }

            return ReadFolder(folder);
        }

        if (Text("bucket") is { } bucket)
        {
            return ReadBucket(bucket);
        }

        if (settings.Count > 0)
        {
            mistake("bucket", "is missing; write the name of the bucket, or use a `folder` instead");
        }

        return null;
    }

    private static bool IsKey(string text) => text.Length is > 0 and <= Limits.MaxStoreKeyChars && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    private static string ReadKey(string path)
    {
        try
        {
            return new FileInfo(path).Length <= 4 * Limits.MaxStoreKeyChars && File.ReadAllText(path).Trim() is var key && IsKey(key) ? key
                : throw new IOException($"{path} must have only the key, in one line without spaces");
        }
        catch (Exception e) when (e is UnauthorizedAccessException or ArgumentException)
        {
            throw new IOException(e.Message, e);
        }
    }

    [GeneratedRegex(@"\A[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]\z", RegexOptions.NonBacktracking)]
    private static partial Regex BucketName();

    [GeneratedRegex(@"\A[A-Za-z0-9_-][A-Za-z0-9._=-]*(/[A-Za-z0-9_-][A-Za-z0-9._=-]*)*\z", RegexOptions.NonBacktracking)]
    private static partial Regex PrefixText();

    [GeneratedRegex(@"\A[A-Za-z0-9-]{1,63}\z", RegexOptions.NonBacktracking)]
    private static partial Regex RegionName();

    private string? Text(string name) => settings.GetValueOrDefault(name);

    private FolderLocation? ReadFolder(string folder)
    {
        if (Directory.Exists(folder))
        {
            return new(Path.GetFullPath(folder));
        }

        mistake("folder", folder.Contains("://", StringComparison.Ordinal) ? "is a URL; for S3, write `bucket`, and `prefix` or `endpoint` if you need them"
            : $"is {folder}, which is not a folder; create it, or mount it. All brokers of the cluster need the same one");
        return null;
    }

    private BucketLocation ReadBucket(string bucket)
    {
        if (!BucketName().IsMatch(bucket))
        {
            mistake("bucket", "is not the name of a bucket; write 3 to 63 letters, digits, dots and hyphens, without s3://, and put a path into `prefix`");
        }

        var prefix = Text("prefix")?.Trim('/') ?? "";
        if (prefix.Length > Limits.MaxStoreKeyChars || (prefix.Length > 0 && !PrefixText().IsMatch(prefix)))
        {
            mistake("prefix", $"is not a path; write at most {Limits.MaxStoreKeyChars} letters, digits, dots, hyphens and underscores, with single slashes between them");
        }

        var endpoint = ReadEndpoint();
        var isAmazon = Text("endpoint") is null || endpoint?.Host.EndsWith(".amazonaws.com", StringComparison.Ordinal) == true;
        var region = Text("region") ?? (isAmazon ? variable("AWS_REGION") : "us-east-1");
        if (region is null || !RegionName().IsMatch(region))
        {
            mistake("region", $"is {(region is null ? "missing" : "not a name")}; write the bucket's region, as eu-west-1, or the `endpoint` of a server that is not Amazon's");
        }

        var style = Choice.Find(Text("path-style") ?? (isAmazon ? "false" : "true"), "true", "false");
        if (style is null)
        {
            mistake("path-style", "is not possible; write true or false");
        }

        var identity = ReadWebIdentity(isAmazon);
        return new(bucket, region ?? "")
        {
            Prefix = prefix.Length == 0 ? "" : $"{prefix}/",
            Endpoint = endpoint,
            HasPathStyle = style == "true",
            Authority = ReadAuthority(endpoint),
            Credential = identity is null ? ReadCredential(isAmazon) : null,
            WebIdentity = identity,
        };
    }

    private Uri? ReadEndpoint()
    {
        if (Text("endpoint") is not { } text)
        {
            return null;
        }

        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "", AbsolutePath: "/", Query: "", Fragment: "" })
        {
            return url;
        }

        mistake("endpoint", "is not the address of a server; write it as https://s3.example:9000, without a user, a bucket or a path");
        return null;
    }

    private string? ReadAuthority(Uri? endpoint)
    {
        if (Text("authority") is not { } file)
        {
            return null;
        }

        if (endpoint?.Scheme == Uri.UriSchemeHttp)
        {
            mistake("authority", "has no effect without TLS; begin the `endpoint` with https, or remove this setting");
        }

        try
        {
            TrustedAuthorities.Read(file);
        }
        catch (InvalidDataException e)
        {
            mistake("authority", $"cannot be used: {e.Message}");
        }

        return file;
    }

    /// <summary>Reads the variables that Amazon's SDKs read. As there, keys come first.</summary>
    private WebIdentity? ReadWebIdentity(bool isAmazon)
    {
        var hasKeys = variable("AWS_ACCESS_KEY_ID") is { Length: > 0 }
            || (Text("access-key") ?? Text("access-key-file") ?? Text("secret-key") ?? Text("secret-key-file")) is not null;
        if (hasKeys || (variable("AWS_WEB_IDENTITY_TOKEN_FILE"), variable("AWS_ROLE_ARN")) is not ([_, ..] file, [_, ..] role))
        {
            return null;
        }

        var address = variable("AWS_ENDPOINT_URL_STS");
        var service = Uri.TryCreate(address, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null;
        if (service is null && (address is not null || !isAmazon))
        {
            mistake("bucket", "is used with a web identity; set AWS_ENDPOINT_URL_STS to the token service, as https://sts.example");
        }

        return new(file, role, variable("AWS_ROLE_SESSION_NAME") ?? "federation", service);
    }

    /// <summary>The SDK also asks the network for the machine's role at Amazon. That is of no use for another server, so only the variables apply there.</summary>
    private Func<(string, string, string?)>? ReadCredential(bool isAmazon)
    {
        var (access, secret) = (ReadKeySetting("access-key"), ReadKeySetting("secret-key"));
        if (access is not null && secret is not null)
        {
            return () => (access(), secret(), null);
        }

        if (access is not null || secret is not null)
        {
            mistake(access is null ? "access-key" : "secret-key", "is missing; write both keys, or name their files with `access-key-file` and `secret-key-file`");
        }
        else if (!isAmazon && (variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY")) is ({ Length: > 0 } id, { Length: > 0 } key))
        {
            return () => (id.Trim(), key.Trim(), variable("AWS_SESSION_TOKEN"));
        }
        else if (!isAmazon)
        {
            mistake("access-key", "is missing; write it and `secret-key`, name their files with `access-key-file` and `secret-key-file`, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
        }

        return null;
    }

    private Func<string>? ReadKeySetting(string name)
    {
        var (text, file) = (Text(name), Text($"{name}-file"));
        if (text is not null && (file is not null || !IsKey(text)))
        {
            mistake(name, file is null ? "is not a key; write it in one line without spaces" : $"is set together with `{name}-file`; remove one of them");
        }

        if (file is null)
        {
            return text is null ? null : () => text;
        }

        try
        {
            ReadKey(file);
        }
        catch (IOException e)
        {
            mistake($"{name}-file", $"cannot be used: {e.Message}");
        }

        return () => ReadKey(file);
    }
}
