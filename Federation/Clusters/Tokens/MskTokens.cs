using System.Buffers.Text;
using System.Text;
using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.Runtime.Credentials;
using Amazon.Runtime.Internal;
using Amazon.Runtime.Internal.Auth;
using Amazon.SecurityToken;
using Kernel;

namespace Federation.Clusters.Tokens;

/// <summary>
/// Issues the tokens of Amazon MSK's IAM access control: a URL for the action kafka-cluster:Connect, which Amazon's SDK signs. Thread-safe.
/// </summary>
internal sealed class MskTokens(TokenSettings settings)
{
    private const string Service = "kafka-cluster";
    private const string SignatureSeconds = "900";

    /// <summary>It is part of the principal, and brokers close a connection whose principal changes.</summary>
    private const string SessionName = "federation";

    /// <summary>Far less than the signature's, so that no session begins with credentials that the SDK has replaced long ago.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(2);

    private volatile AWSCredentials? _signer;

    /// <summary>The machine's credentials; null: the SDK looks for them.</summary>
    public AWSCredentials? Own { get; init; }

    /// <summary>The address at which a role is assumed; null: Amazon's in the cluster's region.</summary>
    public Uri? RoleService { get; init; }

    /// <summary>Throws <see cref="IOException"/> if there are no credentials.</summary>
    public async Task<(string Token, TimeSpan Lifetime)> IssueAsync(CancellationToken cancel)
    {
        try
        {
            var signer = _signer ??= FindSigner();
            return (Sign(await signer.GetCredentialsAsync().WaitAsync(cancel).ConfigureAwait(false)), Lifetime);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The SDK's sources of credentials throw exceptions of many types.
            throw new IOException($"this machine gets no AWS credentials for MSK: {e.Message.ReplaceLineEndings(" ")}", e);
        }
    }

    private AWSCredentials FindSigner()
    {
        var own = Own;
        if (settings.AwsProfile is { } profile && !new CredentialProfileStoreChain().TryGetAWSCredentials(profile, out own))
        {
            throw new IOException($"it has no profile {profile}");
        }

        own ??= DefaultAWSCredentialsIdentityResolver.GetCredentials();
        if (settings.AwsRole is not { } role)
        {
            return own;
        }

        AmazonSecurityTokenServiceConfig service = RoleService is null
            ? new() { RegionEndpoint = RegionEndpoint.GetBySystemName(settings.AwsRegion) }
            : new() { ServiceURL = RoleService.AbsoluteUri, AuthenticationRegion = settings.AwsRegion };
        return new AssumedRole(own, role, service) { PreemptExpiryTime = TimeSpan.FromMinutes(20) };
    }

    private string Sign(ImmutableCredentials key)
    {
        var connect = new DefaultRequest(new Connect(), Service)
        {
            HttpMethod = "GET",
            Endpoint = new($"https://kafka.{settings.AwsRegion}.amazonaws.com"),
            UseQueryString = true,
            Parameters = { ["Action"] = $"{Service}:Connect", ["X-Amz-Expires"] = SignatureSeconds },
        };
        if (key.UseToken)
        {
            connect.Parameters["X-Amz-Security-Token"] = key.Token;
        }

        var signed = AWS4PreSignedUrlSigner.SignRequest(connect, null, new(), key.AccessKey, key.SecretKey, Service, settings.AwsRegion);
        var url = $"{AmazonServiceClient.ComposeUrl(connect).AbsoluteUri}&{signed.ForQueryParameters}&User-Agent=federation";
        return Base64Url.EncodeToString(Encoding.UTF8.GetBytes(url));
    }

    private sealed class Connect : AmazonWebServiceRequest;

    /// <summary>Unlike the SDK's own class, this has a timeout, and does not ask the network for the region.</summary>
    private sealed class AssumedRole(AWSCredentials own, string role, AmazonSecurityTokenServiceConfig service) : RefreshingAWSCredentials
    {
        private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

        protected override CredentialsRefreshState GenerateNewCredentials() => GenerateNewCredentialsAsync().GetAwaiter().GetResult();

        protected override async Task<CredentialsRefreshState> GenerateNewCredentialsAsync()
        {
            using var client = new AmazonSecurityTokenServiceClient(own, service);
            using var late = new CancellationTokenSource(Timeout);
            var assume = client.AssumeRoleAsync(new() { RoleArn = role, RoleSessionName = SessionName }, late.Token);
            return (await assume.ConfigureAwait(false)).Credentials is { Expiration: { } expires } issued
                ? new(new(issued.AccessKeyId, issued.SecretAccessKey, issued.SessionToken), expires)
                : throw new IOException($"the token service sends no credential for {role}");
        }
    }
}
