using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.SecurityToken;
using Amazon.SecurityToken.Model;

namespace Broker.Stores;

/// <summary>A role that a broker assumes with a token, such as that of its service account in Kubernetes.</summary>
/// <param name="Service">The address of the token service; null: Amazon's in the bucket's region.</param>
internal sealed record WebIdentity(string TokenFile, string Role, string Session, Uri? Service);

/// <summary>
/// Exchanges a <see cref="WebIdentity"/> for a credential, and again before that expires. Unlike the SDK's own class, it has the store's
/// timeout and certificate authority, and does not ask the network for the region.
/// </summary>
internal sealed class WebIdentityCredential : RefreshingAWSCredentials
{
    private readonly WebIdentity _identity;
    private readonly TimeSpan _timeout;
    private readonly AmazonSecurityTokenServiceConfig _config = new() { MaxErrorRetry = 0, IgnoreConfiguredEndpointUrls = true };

    public WebIdentityCredential(WebIdentity identity, BucketLocation location, HttpClientFactory connections)
    {
        (_identity, _timeout, PreemptExpiryTime) = (identity, location.AttemptLimit, TimeSpan.FromMinutes(10));
        if (identity.Service is { } service)
        {
            (_config.ServiceURL, _config.AuthenticationRegion) = (service.AbsoluteUri, location.Region);
            _config.HttpClientFactory = connections;
        }
        else
        {
            _config.RegionEndpoint = RegionEndpoint.GetBySystemName(location.Region);
        }
    }

    protected override CredentialsRefreshState GenerateNewCredentials() => GenerateNewCredentialsAsync().GetAwaiter().GetResult();

    protected override async Task<CredentialsRefreshState> GenerateNewCredentialsAsync()
    {
        using var client = new AmazonSecurityTokenServiceClient(new AnonymousAWSCredentials(), _config);
        using var late = new CancellationTokenSource(_timeout);
        var request = new AssumeRoleWithWebIdentityRequest
        {
            RoleArn = _identity.Role,
            RoleSessionName = _identity.Session,
            WebIdentityToken = (await File.ReadAllTextAsync(_identity.TokenFile, late.Token).ConfigureAwait(false)).Trim(),
        };
        try
        {
            var issued = (await client.AssumeRoleWithWebIdentityAsync(request, late.Token).ConfigureAwait(false)).Credentials;
            return issued?.Expiration is { } expires ? new(new(issued.AccessKeyId, issued.SecretAccessKey, issued.SessionToken), expires)
                : throw new InvalidDataException("the token service sends no credential for the web identity");
        }
        catch (AmazonServiceException e) when (e.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden)
        {
            // The service's own message can repeat the token.
            throw new InvalidDataException($"the token service refuses the web identity with {e.ErrorCode}; check the role's trust policy");
        }
    }
}
