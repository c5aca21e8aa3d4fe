using System.Text;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Protocol.Transport;

/// <summary>How this process connects to the brokers of a Kafka cluster that asks for TLS, for a credential, or for both. Immutable.</summary>
public sealed record BrokerAccess
{
    /// <summary>Sends the password itself, so the connection should have TLS.</summary>
    public const string Plain = "PLAIN";

    /// <summary>Proves that the client knows the password, and does not send it (RFC 5802, RFC 7677).</summary>
    public const string ScramSha256 = "SCRAM-SHA-256";

    /// <summary>The same with the longer hash.</summary>
    public const string ScramSha512 = "SCRAM-SHA-512";

    /// <summary>Clients sign in again at least once a day, however long their sessions may be.</summary>
    private const long MaxSessionMs = 24 * 60 * 60 * 1000;

    /// <summary>
    /// The default for connections that are not made from a <see cref="Clusters.ClusterAddress"/>, such as those of this process's brokers to the other brokers of
    /// their cluster. Set before the first connection. Null: brokers need neither TLS nor a credential.
    /// </summary>
    public static BrokerAccess? OfProcess { get; set; }

    /// <summary>The certificates that brokers must have, and this process's own one; null: connections are not encrypted.</summary>
    public TlsClient? Tls { get; init; }

    /// <summary>The user name; null: the brokers need no credential.</summary>
    public string? User { get; init; }

    /// <summary>The password of <see cref="User"/>.</summary>
    public string Password { get; init; } = "";

    /// <summary>One of the SASL mechanisms of this type.</summary>
    public string Mechanism { get; init; } = ScramSha512;

    /// <summary>For OAUTHBEARER: replaces the password. <see cref="User"/> then only names the client in messages.</summary>
    public BearerTokens? Tokens { get; init; }

    /// <summary>
    /// Signs in, or again on a connection that is signed in (KIP-368). Returns how long the session is valid; null: without a limit. Throws
    /// <see cref="IOException"/> with the reason when the server refuses.
    /// </summary>
    /// <param name="handshake">Sends the request and returns the answer.</param>
    /// <param name="authenticate">Sends the request and returns the answer, whose bytes stay valid.</param>
    internal async Task<TimeSpan?> SignInAsync(
        Func<SaslHandshakeRequest, Task<SaslHandshakeResponse>> handshake,
        Func<SaslAuthenticateRequest, Task<SaslAuthenticateResponse>> authenticate,
        CancellationToken cancel)
    {
        var bearer = Tokens is null ? null : await Tokens.FirstMessageAsync(cancel).ConfigureAwait(false);
        var offered = await handshake(new() { Mechanism = Mechanism }).ConfigureAwait(false);
        if (offered.ErrorCode != 0)
        {
            throw Clusters.BrokerFailure.Denied($"the server does not accept {Mechanism}{(offered.Mechanisms.Count == 0 ? "" : $", only {string.Join(", ", offered.Mechanisms)}")}");
        }

        if (bearer is not null)
        {
            // Kafka reports an invalid token as a challenge. The answer to it would only close the connection.
            var verdict = await authenticate(new() { AuthBytes = bearer }).ConfigureAwait(false);
            if (verdict is { ErrorCode: 0, AuthBytes.IsEmpty: true })
            {
                return Lifetime(verdict);
            }

            Tokens!.NoteRefused(bearer);
            var reason = verdict.ErrorCode == 0 ? Encoding.UTF8.GetString(verdict.AuthBytes.Span) : verdict.ErrorMessage;
            throw Clusters.BrokerFailure.Denied($"the server refuses the token of {User}: {reason ?? $"{(ErrorCode)verdict.ErrorCode}"}");
        }

        if (Mechanism == Plain)
        {
            return Lifetime(await SendAsync(Encoding.UTF8.GetBytes($"\0{User}\0{Password}")).ConfigureAwait(false));
        }

        var scram = new ScramLogin(Mechanism, User ?? "", Password);
        var challenge = await SendAsync(scram.First()).ConfigureAwait(false);
        var last = await SendAsync(scram.Final(challenge.AuthBytes.Span)).ConfigureAwait(false);
        scram.Check(last.AuthBytes.Span);
        return Lifetime(last);

        static TimeSpan? Lifetime(SaslAuthenticateResponse answer) => answer.SessionLifetimeMs > 0 ? TimeSpan.FromMilliseconds(Math.Min(answer.SessionLifetimeMs, MaxSessionMs)) : null;

        async Task<SaslAuthenticateResponse> SendAsync(byte[] token)
        {
            var answer = await authenticate(new() { AuthBytes = token }).ConfigureAwait(false);
            return answer.ErrorCode == 0 ? answer
                : throw Clusters.BrokerFailure.Denied($"the server refuses the user {User}: {(answer.ErrorMessage is { Length: > 0 } why ? why : ((ErrorCode)answer.ErrorCode).ToString())}");
        }
    }

    /// <summary>Signs in over a stream. Returns how long the session is valid; null: without a limit. Throws <see cref="IOException"/> when the server refuses.</summary>
    public Task<TimeSpan?> SignInAsync(FrameStream calls, CancellationToken cancel) => SignInAsync(
        request => calls.CallAsync<SaslHandshakeRequest, SaslHandshakeResponse>(request, FrameStream.SaslVersion, cancel),
        request => calls.CallAsync<SaslAuthenticateRequest, SaslAuthenticateResponse>(request, FrameStream.SaslVersion, cancel),
        cancel);

    /// <summary>Without the password, which a record would print.</summary>
    public override string ToString() => $"{(Tls is null ? "no TLS" : "TLS")}, user {User ?? "none"}";

    /// <summary>
    /// Secures a connection to a broker and signs in on it. If the broker limits the session, the result signs in again while it is used; then the caller has to read
    /// and write at the same time. The caller disposes the result, also if it is the given stream.
    /// </summary>
    public async Task<Stream> OpenAsync(Stream connection, string host, string clientId, CancellationToken cancel)
    {
        var stream = Tls is null ? connection : await Tls.OpenAsync(connection, host, cancel).ConfigureAwait(false);
        return User is not null && await SignInAsync(new FrameStream(stream, clientId), cancel).ConfigureAwait(false) is { } session
            ? new SignedInStream(stream, this, session, clientId) : stream;
    }
}
