using System.Buffers.Binary;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Federation.Core.Connections;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Gateway.Peers;
using Federation.Gateway.SignIn;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>
/// A connection whose client signs in with SASL, with the same requests as for a Kafka broker: ApiVersions, SaslHandshake, then tokens, in SaslAuthenticate
/// requests or, after version 0 of the handshake, as bare frames. After the sign-in, it belongs to one tenant and a <see cref="TenantConnection"/> serves it.
/// Before, the client may send only a few small requests, and has limited time. A client may sign in again at any time, as the same principal.
/// As in Kafka, a session that has expired closes the connection only at the client's next request: waiting requests are answered, and an idle client can still sign in again.
/// </summary>
internal sealed class SignInConnection(AcceptedConnection accepted, GatewayListener listener, SignInListener options, GatewayServices services) : IConnectionHandler
{
    private const int NonceBytes = 24;
    private const string CommonNameOid = "2.5.4.3";

    private readonly long _since = Environment.TickCount64;

    // A sign-in with a bearer token or an imported password ends on the thread pool, while the event loop may close the connection.
    private readonly Lock _gate = new();
    private bool _isClosed;
    private volatile bool _isVerifying;
    private ClientSoftware _software = ClientSoftware.Unknown;
    private int _requests;
    private string? _mechanism;
    private ISaslExchange? _exchange;
    private ImportedSignIn? _atCluster;
    private bool _isClusterSilent;
    private string? _tenant = options.Implies.Only;
    private bool _takesBareTokens;
    private bool _hasFailed;
    private volatile bool _isOverQuota;
    private volatile string? _refusal;
    private ClientIdentity? _identity;
    private volatile TenantConnection? _inner;

    /// <summary>The connection of the client's tenant; null before the client has signed in.</summary>
    public TenantConnection? Inner => _inner;

    /// <inheritdoc />
    public int MaxFrameBytes => _inner is null ? MaxTokenBytes + TenantLimits.MaxSaslHeaderBytes : int.MaxValue;

    /// <inheritdoc />
    public FrameMemory? Memory => _inner?.Memory;

    /// <inheritdoc />
    public ClientStatus Status => (_inner?.Status ?? default) with { Refusal = _refusal, IsOverQuota = _isOverQuota };

    private SignInContext Context => services.SignInContext() with { Tenant = _tenant };

    private string? WhyNotServed => _tenant is null ? null : options.Implies.WhyNotServed(_tenant, services.Directory);

    private int MaxTokenBytes => _mechanism == SaslMechanisms.OAuthBearer ? TenantLimits.MaxBearerTokenBytes : TenantLimits.MaxSaslTokenBytes;

    /// <inheritdoc />
    public string TenantName => _inner?.TenantName ?? LoopTenants.NotSignedIn;

    public ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed)
    {
        // A client waits for the answer to its token. The server itself holds back only some requests.
        if (_isVerifying || _hasFailed)
        {
            frame.Dispose();
            return new(Answer.Close);
        }

        if (_inner is { } inner && !IsSignIn(frame))
        {
            if (_identity is { ExpiresAtMs: < long.MaxValue and var expires } && services.Options.Clock.WallMs >= expires)
            {
                frame.Dispose();
                _hasFailed = true;
                services.Log.LogInformation("closing the connection of {Remote}: its session has expired, and it did not sign in again", accepted.Remote);
                return new(Answer.Close);
            }

            return inner.HandleAsync(frame, closed);
        }

        if (_inner is null && ++_requests > TenantLimits.MaxUnauthenticatedRequests)
        {
            frame.Dispose();
            return new(Refuse($"more than {TenantLimits.MaxUnauthenticatedRequests} requests without signing in"));
        }

        return _takesBareTokens ? TakeBareTokenAsync(frame, closed) : SignInAsync(frame, closed);
    }

    /// <inheritdoc />
    public void OnServerName(string host) => _tenant = options.Implies.Of(host);

    /// <inheritdoc />
    public void OnEncrypted(X509Certificate2? client)
    {
        if (options.ByCertificate && client is not null)
        {
            _mechanism = "a certificate";
            Follow(_tenant is not null ? AdmitSubject(client) : Context.AdmitCertificate(
                CommonNameOf(client), new DateTimeOffset(client.NotBefore).ToUnixTimeMilliseconds(), new DateTimeOffset(client.NotAfter).ToUnixTimeMilliseconds()));

            // The client does not wait for an answer to its certificate.
            _ = HasRoomAsync();
        }
    }

    /// <summary>Signs in a client of this process that has an operator's pass. Clients on the network cannot use one: only the bridge refuses the writes of viewers.</summary>
    public SignInConnection WithPass(string? pass)
    {
        if (pass is not null)
        {
            _mechanism = "a pass";
            Follow(services.SignInContext().AdmitPass(pass));
            _ = HasRoomAsync();
        }

        return this;
    }

    /// <summary>
    /// Whether the connection has to be closed: the client took too long to sign in, its credential is no longer valid, or there is no room for the connection. Any thread
    /// may call it.
    /// </summary>
    public bool HasEnded(SignInContext context) =>
        _inner is null || Volatile.Read(ref _identity) is not { } identity
            ? Environment.TickCount64 - _since > services.Options.SignInTimeout.TotalMilliseconds
            : _isOverQuota || identity.IsRevoked(context);

    public void OnRefused()
    {
        if (_inner is { } inner)
        {
            inner.OnRefused();
        }
        else
        {
            services.Metrics.BadRequest();
        }
    }

    public void OnClosed()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        _inner?.OnClosed();
    }

    /// <summary>The certificate's common name; empty if it has none. If there are several, the most specific one, which is the last in the certificate.</summary>
    internal static string CommonNameOf(X509Certificate2 certificate)
    {
        // Each part of the subject is a set, which may have other attributes beside the common name.
        foreach (var name in certificate.SubjectName.EnumerateRelativeDistinguishedNames())
        {
            var attributes = new AsnReader(name.RawData, AsnEncodingRules.DER).ReadSetOf(skipSortOrderValidation: true);
            while (attributes.HasData)
            {
                var attribute = attributes.ReadSequence();
                if (attribute.ReadObjectIdentifier() == CommonNameOid)
                {
                    return attribute.ReadCharacterString((UniversalTagNumber)attribute.PeekTag().TagValue);
                }
            }
        }

        return "";
    }

    private SaslStep AdmitSubject(X509Certificate2 client)
    {
        var subject = CertificateSubject.TextOf(client.SubjectName);
        return (options.Implies.Rules is { } rules ? rules.PrincipalOf(subject) : subject) is { } principal
            ? Context.AdmitPrincipal(principal, new DateTimeOffset(client.NotAfter).ToUnixTimeMilliseconds())
            : SaslStep.Failed($"none of the listener's principal-rules matches {subject}");
    }

    private static bool IsSignIn(ReceivedFrame frame) =>
        frame.Bytes.Length >= sizeof(short) && (ApiKey)BinaryPrimitives.ReadInt16BigEndian(frame.Bytes.Span) is ApiKey.SaslHandshake or ApiKey.SaslAuthenticate;

    private ValueTask<Answer> SignInAsync(ReceivedFrame frame, CancellationToken closed)
    {
        try
        {
            var reader = new WireReader(frame.Bytes);
            var header = RequestHeader.Read(ref reader);

            // Other gateways check this one also while its tenant may not connect.
            if (options.IsOpen && _inner is null && header.ClientId != PeerWatch.ClientId)
            {
                _mechanism = "no credential";
                Follow(Context.AdmitPrincipal(TenantConnection.Anonymous, long.MaxValue));
                _ = HasRoomAsync();
                return HandleAsync(frame, closed);
            }

            var body = frame.Bytes[reader.Position..];
            services.Metrics.Request((ApiKey)header.ApiKey, frame.Bytes.Length);
            switch ((ApiKey)header.ApiKey)
            {
                case ApiKey.ApiVersions:
                    return VersionsAnswer.WriteAsync(services, cluster: null, view: null, signsIn: true, header, frame, body, closed, Refuse, software => _software = software);
                case ApiKey.SaslHandshake when SaslHandshakeRequest.Versions.Contains(header.ApiVersion):
                    using (frame)
                    {
                        return new(Handshake(header, Read<SaslHandshakeRequest>(body, header.ApiVersion)));
                    }

                case ApiKey.SaslAuthenticate when SaslAuthenticateRequest.Versions.Contains(header.ApiVersion) && _exchange is not null:
                    using (frame)
                    {
                        return AuthenticateAsync(header, Read<SaslAuthenticateRequest>(body, header.ApiVersion), closed);
                    }

                default:
                    frame.Dispose();
                    return new(Refuse($"API {header.ApiKey} version {header.ApiVersion} is not served before the client has signed in"));
            }
        }
        catch (WireFormatException e)
        {
            frame.Dispose();
            return new(Refuse($"a request that cannot be read before the client has signed in: {e.Message}"));
        }
    }

    private static TRequest Read<TRequest>(ReadOnlyMemory<byte> body, short version)
        where TRequest : IWireMessage<TRequest>, new()
    {
        var request = new TRequest();
        var reader = new WireReader(body);
        request.Read(ref reader, version);
        return request;
    }

    private Answer Handshake(RequestHeader header, SaslHandshakeRequest request)
    {
        var response = new SaslHandshakeResponse { Mechanisms = Mechanisms() };
        if (!response.Mechanisms.Contains(request.Mechanism))
        {
            _hasFailed = true;
            response.ErrorCode = (short)ErrorCode.UnsupportedSaslMechanism;
            return Write(header, response) with { CloseAfter = true };
        }

        if (_exchange is not null || (_inner is not null && (request.Mechanism != _mechanism || header.ApiVersion == 0)))
        {
            return Refuse("a handshake during a sign-in, or with another mechanism than the first one");
        }

        if (request.Mechanism == SaslMechanisms.OAuthBearer && services.Tokens is not { IsReady: true })
        {
            // Close without an answer, so that the client connects again. After an error, most clients would give up.
            return Refuse("the identity provider's keys, which are needed to check tokens, are not known yet");
        }

        _mechanism = request.Mechanism;
        _exchange = _mechanism == SaslMechanisms.OAuthBearer
            ? new OAuthBearerExchange(Context)
            : SaslMechanisms.Begin(_mechanism, Context, Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes)));
        _takesBareTokens = header.ApiVersion == 0;
        return Write(header, response);
    }

    private List<string> Mechanisms()
    {
        if (options.ByCertificate || options.IsOpen)
        {
            return [];
        }

        var takesTokens = services.Tokens is not null && options.TakesTokens;
        return takesTokens ? [.. options.Mechanisms, SaslMechanisms.OAuthBearer] : [.. options.Mechanisms];
    }

    private async ValueTask<Answer> AuthenticateAsync(RequestHeader header, SaslAuthenticateRequest request, CancellationToken closed)
    {
        var step = await TakeAsync(request.AuthBytes.Span, closed).ConfigureAwait(false);
        if (step.Failure is null)
        {
            if (!await HasRoomAsync().ConfigureAwait(false))
            {
                return Answer.Close;
            }

            return Write(header, new SaslAuthenticateResponse { ErrorMessage = null, AuthBytes = step.Token, SessionLifetimeMs = LifetimeMs(step.Identity) });
        }

        await Task.Delay(services.Options.FailedSignInDelay, services.Options.Clock.Provider, CancellationToken.None).ConfigureAwait(false);
        if (_isOverQuota || _isClusterSilent)
        {
            // Close without an answer, so that clients connect again. After an error, most of them would give up.
            return Answer.Close;
        }

        return Write(header, new SaslAuthenticateResponse { ErrorCode = (short)ErrorCode.SaslAuthenticationFailed, ErrorMessage = step.Failure }) with { CloseAfter = true };
    }

    private async ValueTask<Answer> TakeBareTokenAsync(ReceivedFrame frame, CancellationToken closed)
    {
        ValueTask<SaslStep> taken;
        using (frame)
        {
            taken = TakeAsync(frame.Bytes.Span, closed);
        }

        var step = await taken.ConfigureAwait(false);
        _ = HasRoomAsync();
        if (step.Failure is null)
        {
            return WriteBare(step.Token.Span);
        }

        await Task.Delay(services.Options.FailedSignInDelay, services.Options.Clock.Provider, CancellationToken.None).ConfigureAwait(false);
        return Answer.Close;
    }

    private ValueTask<SaslStep> TakeAsync(ReadOnlySpan<byte> token, CancellationToken closed)
    {
        // The password of a deleted tenant's client must not reach the imported cluster of the next one.
        if (WhyNotServed is { } why)
        {
            return new(Follow(SaslStep.Failed(why)));
        }

        if (_tenant is not null && _exchange is not OAuthBearerExchange && token.Length <= MaxTokenBytes)
        {
            var bytes = token.ToArray();
            return VerifyAsync(() => CheckPasswordAsync(bytes, closed));
        }

        var step = token.Length > MaxTokenBytes ? SaslStep.Failed($"the SASL token is longer than {MaxTokenBytes} bytes") : _exchange!.Next(token);
        return step.Bearer is { } bearer && _exchange is OAuthBearerExchange exchange
            ? VerifyAsync(async () => exchange.Finish(await services.Tokens!.VerifyAsync(bearer).ConfigureAwait(false)))
            : new(Follow(step));
    }

    private async Task<SaslStep> CheckPasswordAsync(byte[] token, CancellationToken closed)
    {
        if (_atCluster is null)
        {
            var step = _exchange!.Next(token);
            if (step.Unchecked is not { } user)
            {
                return step;
            }

            _atCluster = new(services, user, _mechanism!);
        }

        var answer = await _atCluster.NextAsync(token, closed).ConfigureAwait(false);
        _isClusterSilent = answer is null;
        return answer ?? SaslStep.Failed("the cluster that checks this password has not answered");
    }

    private async ValueTask<SaslStep> VerifyAsync(Func<Task<SaslStep>> verify)
    {
        // The signature of a long token, or the slow hash of a password, would delay the other connections of the event loop.
        _isVerifying = true;
        var verdict = await Task.Run(verify).ConfigureAwait(false);
        lock (_gate)
        {
            var step = _isClosed ? SaslStep.Failed("the connection was closed") : Follow(verdict);
            _isVerifying = false;
            return step;
        }
    }

    private SaslStep Follow(SaslStep step)
    {
        if (step.Identity is { } identity)
        {
            step = Enter(identity) is { } refusal ? SaslStep.Failed(refusal) : step;
        }

        if (step.Failure is not null)
        {
            (_hasFailed, _refusal) = (true, step.Failure);
            services.Metrics.SignIn(succeeded: false);
            if (!_isOverQuota)
            {
                var user = _exchange?.UserName is { Length: > 0 } name ? $" as {AccessLog.OneLine(name)}" : "";
                services.Log.LogInformation("{Remote} could not sign in{User} with {Mechanism}: {Reason}", accepted.Remote, user, _mechanism, step.Failure);
            }
        }

        return step;
    }

    /// <summary>Assigns the connection to the client's tenant. Returns null, or the reason why that is not possible.</summary>
    private string? Enter(ClientIdentity identity)
    {
        if (WhyNotServed is { } why)
        {
            return why;
        }

        if (_identity is { } before && (before.Tenant != identity.Tenant || before.Principal != identity.Principal))
        {
            return "Cannot change principals during re-authentication";
        }

        _exchange = null;
        _atCluster = null;
        _takesBareTokens = false;
        var maxSession = services.Options.MaxSession;
        if (maxSession > TimeSpan.Zero && !options.IsOpen)
        {
            identity = identity with { ExpiresAtMs = Math.Min(identity.ExpiresAtMs, services.Options.Clock.WallMs + (long)maxSession.TotalMilliseconds) };
        }

        Volatile.Write(ref _identity, identity);
        _inner?.Identity = identity;
        if (_inner is null)
        {
            var tenant = listener.TenantOf(identity.Tenant, isImplied: _tenant is not null);
            var inner = new TenantConnection(accepted, tenant, identity.Principal, services, signsIn: !options.IsOpen);
            if (inner.Refusal is { } refusal && !inner.MayWait)
            {
                NoteOverQuota(inner, refusal);
                inner.OnClosed();
                return refusal;
            }

            inner.Software = _software;
            inner.Identity = identity;
            _inner = inner;
        }

        services.Metrics.SignIn(succeeded: true);
        return null;
    }

    /// <summary>
    /// Waits for room for the connection if the tenant has used up this gateway's part of its quota. Returns false if there is none. The connection is then closed, soon or
    /// by the caller.
    /// </summary>
    private async Task<bool> HasRoomAsync()
    {
        if (_inner is { Refusal: not null } inner && await inner.WaitAsync().ConfigureAwait(false) is { } refusal)
        {
            NoteOverQuota(inner, refusal);
            return false;
        }

        return true;
    }

    private void NoteOverQuota(TenantConnection connection, string refusal)
    {
        // Clients connect again at once, so the access log has only some of these refusals.
        connection.NoteAccess(ApiKey.SaslAuthenticate, answer: null, refusal);
        _refusal = refusal;
        _isOverQuota = true;
        services.Metrics.OverQuota();
    }

    private long LifetimeMs(ClientIdentity? identity) =>
        identity is not null && _identity is { ExpiresAtMs: < long.MaxValue } current ? Math.Max(1, current.ExpiresAtMs - services.Options.Clock.WallMs) : 0;

    private Answer Write(RequestHeader header, IWireMessage response)
    {
        var writer = new FrameWriter();
        writer.BeginFrame();
        ResponseHeader.Write(writer, (ApiKey)header.ApiKey, header.ApiVersion, header.CorrelationId);
        response.Write(writer, header.ApiVersion);
        writer.EndFrame();
        services.Metrics.Answered(writer.TotalBytes);
        return new Answer(writer);
    }

    private static Answer WriteBare(ReadOnlySpan<byte> token)
    {
        var writer = new FrameWriter();
        writer.BeginFrame();
        writer.WriteRaw(token);
        writer.EndFrame();
        return new Answer(writer);
    }

    private Answer Refuse(string why)
    {
        _hasFailed = true;
        services.Metrics.BadRequest();
        services.Log.LogInformation("closing the connection of {Remote}: {Why}", accepted.Remote, why);
        return Answer.Close;
    }
}
