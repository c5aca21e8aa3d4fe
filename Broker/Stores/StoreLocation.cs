using Hosting;

namespace Broker.Stores;

/// <summary>Where the objects of tiered storage are. Its text has no secret. A closed hierarchy.</summary>
public abstract record StoreLocation
{
    private protected StoreLocation()
    {
    }

    /// <summary>Does not connect yet, so a broker also starts while its store is down. The caller disposes the result.</summary>
    public abstract IObjectStore Open(Clock clock);
}

/// <summary>A folder that all brokers of the cluster share.</summary>
public sealed record FolderLocation(string Path) : StoreLocation
{
    public override IObjectStore Open(Clock clock) => new FolderStore(Path, clock);

    public override string ToString() => Path;
}

/// <summary>A bucket of Amazon S3 or of a compatible server. Only <see cref="Open"/> loads Amazon's SDK.</summary>
/// <param name="Region">The region for which requests are signed.</param>
internal sealed record BucketLocation(string Bucket, string Region) : StoreLocation
{
    /// <summary>The beginning of all keys. It is empty, or ends with a slash.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>The address of the server; null: Amazon's for the region.</summary>
    public Uri? Endpoint { get; init; }

    /// <summary>Whether the bucket's name is in the path of requests. Otherwise it is in the host name.</summary>
    public bool HasPathStyle { get; init; }

    /// <summary>The file with the CA certificates that sign the server's certificate; null: those that the operating system trusts.</summary>
    public string? Authority { get; init; }

    /// <summary>Returns the current credential; null: the SDK looks for one. It may throw <see cref="IOException"/>.</summary>
    public Func<(string AccessKey, string SecretKey, string? Token)>? Credential { get; init; }

    /// <summary>The role to assume without a <see cref="Credential"/>; null for none.</summary>
    internal WebIdentity? WebIdentity { get; init; }

    /// <summary>How long one attempt of a request may take, besides a second for each MiB.</summary>
    public TimeSpan AttemptLimit { get; init; } = TimeSpan.FromSeconds(10);

    public override IObjectStore Open(Clock clock) => new S3Store(this, clock);

    public override string ToString() => $"s3://{Bucket}/{Prefix}{(Endpoint is null ? "" : $" at {Endpoint.Authority}")}";
}
