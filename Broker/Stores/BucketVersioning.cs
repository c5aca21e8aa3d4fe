using System.Net;
using Amazon.S3;
using Amazon.S3.Model;

namespace Broker.Stores;

/// <summary>Finds out whether a bucket keeps deleted objects forever. The credential may not be allowed to read its settings.</summary>
internal static class BucketVersioning
{
    /// <inheritdoc cref="IObjectStore.WhyKeepsDeletedAsync"/>
    public static async Task<string?> WhyKeepsDeletedAsync(BucketLocation location, S3Client.Attempt attempt)
    {
        if (!await IsEnabledAsync(location, attempt).ConfigureAwait(false))
        {
            return null;
        }

        var keeps = $"{location} has versioning and no lifecycle rule that deletes all noncurrent versions, so it keeps deleted records";
        try
        {
            var lifecycle = await attempt.Client.GetLifecycleConfigurationAsync(location.Bucket, attempt.Cancel).ConfigureAwait(false);
            return lifecycle.Configuration?.Rules?.Exists(rule => DeletesAllVersions(rule, location.Prefix)) == true ? null : keeps;
        }
        catch (AmazonS3Exception e) when (IsRefusal(e))
        {
            return e.StatusCode != HttpStatusCode.Forbidden ? keeps
                : $"{location} has versioning, so it may keep deleted records; the credential may not read its lifecycle rules";
        }
    }

    private static bool IsRefusal(AmazonS3Exception e) => e.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden
        or HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed or HttpStatusCode.NotImplemented;

    private static async Task<bool> IsEnabledAsync(BucketLocation location, S3Client.Attempt attempt)
    {
        try
        {
            var versioning = await attempt.Client.GetBucketVersioningAsync(location.Bucket, attempt.Cancel).ConfigureAwait(false);
            return versioning.VersioningConfig?.Status?.Value == "Enabled";
        }
        catch (AmazonS3Exception e) when (IsRefusal(e))
        {
            // The check of the store has written this object a short time ago.
            var key = location.Prefix + BucketCheck.ProbeKey;
            using var probe = await attempt.Client.GetObjectAsync(location.Bucket, key, attempt.Cancel).ConfigureAwait(false);
            return probe.VersionId is not (null or "" or "null");
        }
    }

    private static bool DeletesAllVersions(LifecycleRule rule, string prefix)
    {
#pragma warning disable CS0618 // Older rules have their prefix outside the filter.
        var covers = prefix.StartsWith(rule.Prefix ?? "", StringComparison.Ordinal) && rule.Filter?.LifecycleFilterPredicate switch
#pragma warning restore CS0618
        {
            null => true,
            LifecyclePrefixPredicate only => prefix.StartsWith(only.Prefix ?? "", StringComparison.Ordinal),
            _ => false,
        };
        return covers && rule.Status?.Value == "Enabled" && rule.NoncurrentVersionExpiration is { NewerNoncurrentVersions: null or 0 };
    }
}
