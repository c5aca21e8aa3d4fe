using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Hosting;
using Kernel.Machines;
using Protocol.Transport;

namespace Broker.Stores;

/// <summary>Sends requests to a bucket with Amazon's SDK. It limits the time of each attempt, repeats what may succeed later, and says why the rest has failed. Thread-safe.</summary>
internal sealed class S3Client : IDisposable
{
    private const int MaxAttempts = 5;
    private const int MaxShownChars = 200;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Google's store allows one write per second to an object.</summary>
    private static readonly TimeSpan FirstPauseWhenThrottled = TimeSpan.FromSeconds(1);

    private readonly BucketLocation _location;
    private readonly Clock _clock;
    private readonly Connections _connections;
    private readonly Lazy<AmazonS3Client> _client;

    public S3Client(BucketLocation location, Clock clock)
    {
        (_location, _clock, _connections) = (location, clock, new(location, clock));

        // The SDK needs a third of a second to start, and fails if one of its own variables or files is invalid. Neither may keep a broker from starting.
        _client = new(Create, LazyThreadSafetyMode.PublicationOnly);
    }

    /// <summary>Runs a request. Throws <see cref="IOException"/> if it fails for good, or after the last attempt.</summary>
    /// <param name="bytes">How many bytes it transfers, as far as known.</param>
    public async Task<T> CallAsync<T>(long bytes, Func<Attempt, Task<T>> request, CancellationToken cancel)
    {
        var (mayHaveEffect, pause) = (false, FirstPause);
        for (var number = 1; ; number++)
        {
            using var late = new CancellationTokenSource(LimitFor(bytes), _clock.Provider);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
            try
            {
                return await request(new(_client.Value, mayHaveEffect, more => late.CancelAfter(LimitFor(more)), both.Token)).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OvertakenWriteException)
            {
                // The SDK has no common type for its failures: a damaged answer can cause any exception of its parsers.
                cancel.ThrowIfCancellationRequested();
                var status = e is AmazonServiceException { StatusCode: >= HttpStatusCode.MultipleChoices } refused ? refused.StatusCode : (HttpStatusCode?)null;
                var code = (e as AmazonServiceException)?.ErrorCode;
                var isTransient = e is not InvalidDataException && (status is null or >= HttpStatusCode.InternalServerError and not HttpStatusCode.NotImplemented
                    or HttpStatusCode.Conflict or HttpStatusCode.TooManyRequests or HttpStatusCode.RequestTimeout || code is "RequestTimeout" or "BadDigest");

                // A server that does not answer gets only a second attempt, on a new connection.
                if (!isTransient || number >= (late.IsCancellationRequested ? 2 : MaxAttempts))
                {
                    throw new IOException($"{_location} {(late.IsCancellationRequested ? "does not answer in time" : Describe(e, status, code))}");
                }

                mayHaveEffect |= status is null || (status >= HttpStatusCode.InternalServerError && code != "SlowDown");
                pause = status == HttpStatusCode.TooManyRequests ? FirstPauseWhenThrottled : FirstPause;
            }

            await Task.Delay(pause * (1 << (number - 1)) * (0.5 + Random.Shared.NextDouble()), _clock.Provider, cancel)
                .ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        if (_client.IsValueCreated)
        {
            _client.Value.Dispose();
        }

        _connections.Dispose();
    }

    /// <summary>The server's own message is left out: it can repeat parts of the signed request.</summary>
    private static string Describe(Exception e, HttpStatusCode? status, string? code) => status is null
        ? $"cannot be used: {Shown(e.GetBaseException().Message)}"
        : $"answers {(int)status} {Shown(code ?? $"{status}")}" + (code, status) switch
        {
            ("NoSuchBucket", _) => ": create the bucket, or correct its name",
            ("InvalidAccessKeyId" or "SignatureDoesNotMatch" or "ExpiredToken" or "InvalidToken", _) => ": the credential is wrong or has expired",
            ("RequestTimeTooSkewed", _) => ": correct the clock of this machine",
            ("AuthorizationHeaderMalformed", _) or (_, HttpStatusCode.MovedPermanently) => ": the bucket may be in another region",
            (_, HttpStatusCode.Forbidden) => ": the credential must be allowed to list the bucket, and to get, put and delete its objects",
            (_, HttpStatusCode.NotImplemented) => ": the server needs ranges and conditional writes",
            _ => "",
        };

    private static string Shown(string text) => string.Concat(text.Take(MaxShownChars).Select(static c => char.IsControl(c) ? ' ' : c));

    private TimeSpan LimitFor(long bytes) => _location.AttemptLimit + TimeSpan.FromSeconds(bytes >> 20);

    private AmazonS3Client Create()
    {
        var config = new AmazonS3Config
        {
            ForcePathStyle = _location.HasPathStyle,
            HttpClientFactory = _connections,
            IgnoreConfiguredEndpointUrls = true,

            // A conditional write must know whether it was sent before.
            MaxErrorRetry = 0,
            MaxStaleConnectionRetries = 0,
            RetryMode = RequestRetryMode.Standard,

            // Several compatible servers refuse the checksums that the SDK sends after the body.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (_location.Endpoint is { } endpoint)
        {
            (config.ServiceURL, config.AuthenticationRegion) = (endpoint.AbsoluteUri, _location.Region);
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(_location.Region);
        }

        if (_location is { Credential: null, WebIdentity: { } identity })
        {
            return new(new WebIdentityCredential(identity, _location, _connections), config);
        }

        return _location.Credential is { } credential ? new(new CurrentCredential(credential, _clock), config) : new(config);
    }

    /// <summary>One attempt of a request.</summary>
    /// <param name="MayHaveEffect">An earlier attempt may have changed the object.</param>
    /// <param name="Expect">Starts the time limit again, for so many bytes.</param>
    public sealed record Attempt(AmazonS3Client Client, bool MayHaveEffect, Action<long> Expect, CancellationToken Cancel);

    /// <summary>Reads the credential again after a few seconds, so that its files can be replaced while the broker runs.</summary>
    private sealed class CurrentCredential(Func<(string AccessKey, string SecretKey, string? Token)> read, Clock clock) : AWSCredentials
    {
        private static readonly TimeSpan ValidFor = TimeSpan.FromSeconds(5);
        private volatile Tuple<ImmutableCredentials, Instant>? _last;

        public override ImmutableCredentials GetCredentials()
        {
            if (_last is not { } last || clock.Monotonic >= last.Item2)
            {
                var (accessKey, secretKey, token) = read();
                _last = last = new(new(accessKey, secretKey, token), clock.Monotonic + ValidFor);
            }

            return last.Item1;
        }
    }

    /// <summary>The SDK's own connections have no setting for certificate authorities, and never look a host name up again.</summary>
    private sealed class Connections(BucketLocation location, Clock clock) : HttpClientFactory, IDisposable
    {
        private readonly Lazy<HttpClient> _http = new(
            () => new(new GoogleDialect(location, clock, HandlerOf(location))) { Timeout = Timeout.InfiniteTimeSpan },
            LazyThreadSafetyMode.PublicationOnly);

        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => _http.Value;

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

        public void Dispose()
        {
            if (_http.IsValueCreated)
            {
                _http.Value.Dispose();
            }
        }

        private static SocketsHttpHandler HandlerOf(BucketLocation location)
        {
            var handler = new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseCookies = false,
                UseProxy = location.Endpoint?.IsLoopback != true,
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),

                // S3 closes idle connections after about 20 s.
                PooledConnectionIdleTimeout = TimeSpan.FromSeconds(15),
            };
            if (location.Authority is { } file)
            {
                TrustedAuthorities.Read(file).ApplyTo(handler.SslOptions);
            }

            return handler;
        }
    }
}
