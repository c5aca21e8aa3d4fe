using System.Net;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using Hosting;
using Kernel;

namespace Broker.Stores;

/// <summary>Objects in a bucket of Amazon S3 or of a compatible server. A version is an ETag. Requests throw <see cref="InvalidDataException"/> if repeating them is useless.</summary>
internal sealed class S3Store(BucketLocation location, Clock clock) : IObjectStore
{
    private const int DeletionsAtOnce = 16;

    private readonly S3Client _s3 = new(location, clock);

    /// <summary>Some of Ceph's gateways match an ETag only without its quotes.</summary>
    private volatile bool _omitsQuotes;

    public Task<StoredObject?> GetAsync(string key, CancellationToken cancel) => _s3.CallAsync(0, attempt => GetAsync(key, attempt), cancel);

    public Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel) => _s3.CallAsync(
        destination.Length,
        async attempt =>
        {
            var last = position + destination.Length - 1;
            using var response = await OpenAsync(key, new(position, last), attempt).ConfigureAwait(false);
            if (response is null)
            {
                return false;
            }

            // Some servers answer without a range if the request has the whole object.
            var isWhole = response.ContentRange is null && position == 0 && response.ContentLength <= destination.Length;
            if (!isWhole && (response.ContentRange?.StartsWith($"bytes {position}-", StringComparison.Ordinal) != true || response.ContentLength > destination.Length))
            {
                throw new InvalidDataException("the server ignores the ranges of requests");
            }

            if (response.ContentLength >= 0 && response.ContentLength < destination.Length)
            {
                return false;
            }

            await response.ResponseStream.ReadExactlyAsync(destination, attempt.Cancel).ConfigureAwait(false);
            return true;
        },
        cancel);

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) =>
        _s3.CallAsync(content.Length, attempt => attempt.Client.PutObjectAsync(RequestOf(key, content), attempt.Cancel), cancel);

    public Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel) => _s3.CallAsync<string?>(
        content.Length,
        async attempt =>
        {
            var omitsQuotes = _omitsQuotes;
            var written = await PutIfAsync(key, content, omitsQuotes ? version?.Trim('"') : version, attempt).ConfigureAwait(false);
            if (written is null && version is not null && (await GetAsync(key, attempt).ConfigureAwait(false))?.Version == version)
            {
                // The condition holds, so the server wants the other notation.
                written = await PutIfAsync(key, content, omitsQuotes ? version : version.Trim('"'), attempt).ConfigureAwait(false);
                _omitsQuotes = written is null ? omitsQuotes : !omitsQuotes;
            }

            if (written is not null || !attempt.MayHaveEffect)
            {
                return written;
            }

            // The condition may have failed because of an earlier attempt whose answer was lost.
            return await GetAsync(key, attempt).ConfigureAwait(false) is { } present && content.Span.SequenceEqual(present.Content) ? present.Version
                : throw new OvertakenWriteException(location);
        },
        cancel);

    public Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel) =>
        ListAsync(prefix, delimiter: null, static page => page.S3Objects?.Select(static stored => stored.Key).Where(static key => !key.EndsWith('/')), cancel);

    public Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel) => ListAsync(prefix, "/", static page => page.CommonPrefixes, cancel);

    /// <summary>One request for each object. These are free at Amazon, and compatible servers disagree about the checksum that DeleteObjects needs.</summary>
    public Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel) => Parallel.ForEachAsync(
        keys,
        new ParallelOptions { MaxDegreeOfParallelism = DeletionsAtOnce, CancellationToken = cancel },
        async (key, stop) => await _s3.CallAsync(0, attempt => DeleteAsync(key, attempt), stop).ConfigureAwait(false));

    public Task<string?> WhyKeepsDeletedAsync(CancellationToken cancel) =>
        _s3.CallAsync(0, attempt => BucketVersioning.WhyKeepsDeletedAsync(location, attempt), cancel);

    public void Dispose() => _s3.Dispose();

    /// <summary>Any other 404, such as that of a proxy or for a missing bucket, says nothing about the object.</summary>
    private static bool IsMissing(AmazonS3Exception e) => e.ErrorCode == "NoSuchKey";

    private static string VersionOf(string? tag) => tag is { Length: > 0 } ? tag : throw new InvalidDataException("the server sends no ETag");

    /// <summary>Returns the new version; null if the server refuses the condition.</summary>
    private async Task<string?> PutIfAsync(string key, ReadOnlyMemory<byte> content, string? tag, S3Client.Attempt attempt)
    {
        var request = RequestOf(key, content);
        (request.IfMatch, request.IfNoneMatch) = (tag, tag is null ? "*" : null);
        try
        {
            return VersionOf((await attempt.Client.PutObjectAsync(request, attempt.Cancel).ConfigureAwait(false)).ETag);
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.PreconditionFailed || IsMissing(e))
        {
            return null;
        }
    }

    private async Task<StoredObject?> GetAsync(string key, S3Client.Attempt attempt)
    {
        using var response = await OpenAsync(key, range: null, attempt).ConfigureAwait(false);
        if (response is null)
        {
            return null;
        }

        if (response.ContentLength is < 0 or > Limits.MaxStoredObjectBytes)
        {
            throw new InvalidDataException($"the object {key} has no length, or more than {Limits.MaxStoredObjectBytes} bytes");
        }

        attempt.Expect(response.ContentLength);
        var content = new byte[response.ContentLength];
        await response.ResponseStream.ReadExactlyAsync(content, attempt.Cancel).ConfigureAwait(false);
        return new(content, VersionOf(response.ETag));
    }

    /// <summary>Returns null if the object is missing, or ends before the range begins.</summary>
    private async Task<GetObjectResponse?> OpenAsync(string key, ByteRange? range, S3Client.Attempt attempt)
    {
        try
        {
            return await attempt.Client.GetObjectAsync(new() { BucketName = location.Bucket, Key = location.Prefix + key, ByteRange = range }, attempt.Cancel).ConfigureAwait(false);
        }
        catch (AmazonS3Exception e) when (IsMissing(e) || (range is not null && e.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable))
        {
            return null;
        }
    }

    private async Task<bool> DeleteAsync(string key, S3Client.Attempt attempt)
    {
        try
        {
            await attempt.Client.DeleteObjectAsync(location.Bucket, location.Prefix + key, attempt.Cancel).ConfigureAwait(false);
            return true;
        }
        catch (AmazonS3Exception e) when (IsMissing(e))
        {
            return false;
        }
    }

    /// <summary>With Content-MD5, the server refuses content that was damaged on the way. With TLS, the signature need not cover the content too.</summary>
    private PutObjectRequest RequestOf(string key, ReadOnlyMemory<byte> content) => new()
    {
        BucketName = location.Bucket,
        Key = location.Prefix + key,
        ContentType = "application/octet-stream",
        InputStream = MemoryMarshal.TryGetArray(content, out var array) ? new MemoryStream(array.Array!, array.Offset, array.Count, writable: false) : new MemoryStream(content.ToArray()),
        MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
        UseChunkEncoding = false,
        DisableDefaultChecksumValidation = true,
        DisablePayloadSigning = location.Endpoint?.Scheme != Uri.UriSchemeHttp,
    };

    private async Task<IReadOnlyList<string>> ListAsync(string prefix, string? delimiter, Func<ListObjectsV2Response, IEnumerable<string>?> namesOf, CancellationToken cancel)
    {
        var (found, start) = (new List<string>(), location.Prefix + prefix);
        string? next = null;
        for (var pages = 0; pages <= Limits.MaxListedObjects / 100 && found.Count <= Limits.MaxListedObjects; pages++)
        {
            var request = new ListObjectsV2Request { BucketName = location.Bucket, Prefix = start, Delimiter = delimiter, ContinuationToken = next };
            var page = await _s3.CallAsync(0, attempt => attempt.Client.ListObjectsV2Async(request, attempt.Cancel), cancel).ConfigureAwait(false);
            found.AddRange((namesOf(page) ?? []).Where(name => name.StartsWith(start, StringComparison.Ordinal)).Select(name => name[location.Prefix.Length..]));
            if (page.IsTruncated == false)
            {
                return found;
            }

            next = page.NextContinuationToken is { Length: > 0 } token && token != next ? token : throw new IOException($"{location} sends an incomplete list of its objects");
        }

        throw new IOException($"{location} has more than {Limits.MaxListedObjects} objects below {prefix}");
    }
}
