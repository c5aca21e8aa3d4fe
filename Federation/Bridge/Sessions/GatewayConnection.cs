using System.Security.Cryptography.X509Certificates;
using System.Text;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Kernel.Machines;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Bridge.Sessions;

/// <summary>A Kafka connection to the gateway, on which a caller has signed in. Thread-safe, unless a member says otherwise. Members throw <see cref="ProblemException"/>.</summary>
internal sealed class GatewayConnection : IDisposable
{
    private const short HelloVersion = 3;
    private const short SaslVersion = 1;

    /// <summary>The connection signs in again, or is replaced, after this part of its session.</summary>
    private const double SessionPart = 0.75;

    /// <summary>How much longer than <see cref="BridgeOptions.RetryTime"/> the gateway may take to answer. Brokers get that time for a write.</summary>
    private static readonly TimeSpan AnswerMargin = TimeSpan.FromSeconds(5);

    private readonly MemoryConnection _link;
    private readonly Caller _caller;
    private readonly BridgeOptions _options;
    private List<ApiVersionsResponse.ApiVersion> _versions = [];
    private Instant? _renewAt;

    private GatewayConnection(MemoryConnection link, Caller caller, BridgeOptions options) => (_link, _caller, _options) = (link, caller, options);

    /// <summary>The caller's tenant and principal.</summary>
    public ClientStatus Status => _link.Status;

    public bool IsOpen => _link.Client.IsOpen;

    /// <summary>Whether the gateway will soon ask the caller to sign in again.</summary>
    public bool IsExpiring => _renewAt is { } at && _options.Clock.Monotonic > at;

    /// <summary>How long the gateway reads nothing from the connection, because the caller has exceeded a quota.</summary>
    public TimeSpan ThrottledFor => _link.Client.ThrottledFor;

    public static async Task<GatewayConnection> OpenAsync(Caller caller, BridgeOptions options)
    {
        var connection = new GatewayConnection(Connect(caller, options), caller, options);
        try
        {
            var hello = new ApiVersionsRequest { ClientSoftwareName = $"federation-{caller.Protocol}", ClientSoftwareVersion = "1" };
            using (var reply = await connection.SendAsync<ApiVersionsRequest, ApiVersionsResponse>(hello, HelloVersion, CancellationToken.None).ConfigureAwait(false))
            {
                connection._versions = reply.Message.ApiKeys;
            }

            await connection.SignInAsync().ConfigureAwait(false);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Sends a request in the highest version within these bounds. Records in the answer are valid until it is disposed.</summary>
    public ValueTask<FrameReply<TResponse>> CallAsync<TRequest, TResponse>(TRequest request, short minVersion, short maxVersion, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        try
        {
            return SendAsync<TRequest, TResponse>(request, BrokerVersions.Choose<TRequest>(_versions, minVersion, maxVersion), cancel);
        }
        catch (IOException)
        {
            throw ProblemKind.NotImplemented.Error($"the brokers of this region do not serve {TRequest.Key} in version {minVersion}; upgrade them");
        }
    }

    /// <summary>The same for an answer without records.</summary>
    public async ValueTask<TResponse> AskAsync<TRequest, TResponse>(TRequest request, short minVersion, short maxVersion, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        using var reply = await CallAsync<TRequest, TResponse>(request, minVersion, maxVersion, cancel).ConfigureAwait(false);
        return reply.Message;
    }

    /// <summary>Signs in, also a second time (KIP-368). No other request may be sent meanwhile.</summary>
    public async Task SignInAsync()
    {
        if (_caller is not { Authorization: { } authorization, Pass: null })
        {
            return;
        }

        var (mechanism, token) = TokenOf(authorization);
        using (var handshake = await SendAsync<SaslHandshakeRequest, SaslHandshakeResponse>(new() { Mechanism = mechanism }, SaslVersion, CancellationToken.None).ConfigureAwait(false))
        {
            if (handshake.Message.ErrorCode != 0)
            {
                throw ProblemKind.Unauthenticated.Error($"this gateway accepts no {(mechanism == SaslMechanisms.OAuthBearer ? "tokens" : "passwords")}");
            }
        }

        // The gateway says why it refuses a bearer token only after the client has acknowledged the refusal.
        if (await AuthenticateAsync(token).ConfigureAwait(false))
        {
            await AuthenticateAsync([1]).ConfigureAwait(false);
        }
    }

    /// <summary>Closes the connection. Requests in progress fail.</summary>
    public void Dispose() => _ = _link.Client.DisposeAsync().AsTask();

    private static MemoryConnection Connect(Caller caller, BridgeOptions options)
    {
        using var certificate = caller.Certificate is null ? null : X509CertificateLoader.LoadCertificate(Convert.FromBase64String(caller.Certificate));
        var listener = caller.Pass is not null ? options.Sasl ?? options.Certificates
            : caller.Authorization is not null ? options.Sasl : certificate is not null ? options.Certificates : options.Open;
        try
        {
            return listener!(new(caller.Address, caller.Protocol, certificate) { Pass = caller.Pass is null ? null : caller.Authorization });
        }
        catch (IOException)
        {
            throw ProblemKind.Unavailable.Error("this gateway is stopping");
        }
    }

    private (string Mechanism, byte[] Token) TokenOf(string authorization)
    {
        if (authorization.StartsWith(Caller.Bearer, StringComparison.OrdinalIgnoreCase))
        {
            var choice = _caller.Tenant is null ? "" : $"tenant={_caller.Tenant}\u0001";
            return (SaslMechanisms.OAuthBearer, Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {authorization[Caller.Bearer.Length..].Trim()}\u0001{choice}\u0001"));
        }

        var bytes = new byte[authorization.Length];
        if (!Convert.TryFromBase64String(authorization[Caller.Basic.Length..].Trim(), bytes, out var length) || length > TenantLimits.MaxSaslTokenBytes - 1
            || Array.IndexOf(bytes, (byte)':', 0, length) is not (>= 0 and var colon))
        {
            throw ProblemKind.Unauthenticated.Error("after Basic, the header Authorization must have user:password in base64");
        }

        bytes[colon] = 0;
        return (SaslMechanisms.Plain, [0, .. bytes.AsSpan(0, length)]);
    }

    /// <summary>Returns whether the gateway expects another token.</summary>
    private async Task<bool> AuthenticateAsync(byte[] token)
    {
        using var reply = await SendAsync<SaslAuthenticateRequest, SaslAuthenticateResponse>(new() { AuthBytes = token }, SaslVersion, CancellationToken.None).ConfigureAwait(false);
        var answer = reply.Message;
        if (answer.ErrorCode != 0)
        {
            throw ProblemKind.Unauthenticated.Error(answer.ErrorMessage ?? SignInContext.WrongCredentials);
        }

        // A certificate or a token can be valid for centuries.
        _renewAt = answer.SessionLifetimeMs > 0 ? _options.Clock.Monotonic + (TimeSpan.FromMilliseconds(Math.Min(answer.SessionLifetimeMs, int.MaxValue)) * SessionPart) : null;
        return !answer.AuthBytes.IsEmpty;
    }

    private async ValueTask<FrameReply<TResponse>> SendAsync<TRequest, TResponse>(TRequest request, short version, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        var limit = _options.RetryTime + AnswerMargin + ThrottledFor;
        using var late = new CancellationTokenSource(limit, _options.Clock.Provider);
        using var link = cancel.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), late);
        try
        {
            return await _link.Client.CallAsync<TRequest, TResponse>(request, version, late.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // Later answers would wait behind the missing one.
            Dispose();
            throw ProblemKind.Unavailable.Error($"the brokers have not answered within {limit.TotalSeconds:F0} s");
        }
        catch (IOException)
        {
            throw Status is { Refusal: { } why } status
                ? (status.IsOverQuota ? ProblemKind.Throttled : ProblemKind.Unauthenticated).Error(why)
                : ProblemKind.Unavailable.Error("the gateway cannot reach the brokers");
        }
    }
}
