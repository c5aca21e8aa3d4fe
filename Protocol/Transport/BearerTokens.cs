using System.Text;

namespace Protocol.Transport;

/// <summary>
/// The token with which all connections to a cluster sign in through OAUTHBEARER. The first sign-in after half of its lifetime asks for the
/// next one. So a connection has a new token when most of its session has passed, and the old one serves while the issuer is down.
/// Thread-safe.
/// </summary>
/// <param name="issue">Returns a new token and its lifetime, or throws <see cref="IOException"/>.</param>
/// <param name="extensions">SASL extensions, each as NAME=VALUE.</param>
public sealed class BearerTokens(
    Func<CancellationToken, Task<(string Token, TimeSpan Lifetime)>> issue, IReadOnlyList<string> extensions, TimeProvider time)
{
    private static readonly TimeSpan IssueTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The pause between two requests to the issuer, however many connections fail.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>For so long after the start of a request, sign-ins wait for it although the old token is valid.</summary>
    private static readonly TimeSpan RenewalWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private Issued? _last;
    private Task<Issued>? _request;
    private Task _renewalWait = Task.CompletedTask;
    private TimeSpan _nextRequestAt;

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>The client's first message (RFC 7628). Throws <see cref="IOException"/> if there is no valid token.</summary>
    internal async Task<byte[]> FirstMessageAsync(CancellationToken cancel)
    {
        Task<Issued> request;
        Task renewalWait;
        Issued? old;
        lock (_gate)
        {
            if (_last is not null && Now < _last.RenewAt)
            {
                return _last.Message;
            }

            if (_request is null || (_request.IsCompleted && Now >= _nextRequestAt))
            {
                // The caller may be an event loop, and an issuer may block.
                _request = Task.Run(RequestAsync, CancellationToken.None);
                _renewalWait = Task.WhenAny(_request, Task.Delay(RenewalWait, time, CancellationToken.None));
            }

            (request, renewalWait, old) = (_request, _renewalWait, _last);
        }

        await renewalWait.WaitAsync(cancel).ConfigureAwait(false);
        return !request.IsCompletedSuccessfully && old is not null && Now < old.ExpiresAt ? old.Message
            : (await request.WaitAsync(cancel).ConfigureAwait(false)).Message;
    }

    /// <summary>A broker has refused this message. Its token may be revoked, so the next sign-in asks for another one.</summary>
    internal void NoteRefused(byte[] message)
    {
        lock (_gate)
        {
            _last = _last?.Message == message ? _last with { RenewAt = TimeSpan.Zero } : _last;
        }
    }

    private async Task<Issued> RequestAsync()
    {
        using var late = new CancellationTokenSource(IssueTimeout, time);
        var (began, cancel) = (Now, late.Token);
        Issued? issued = null;
        try
        {
            var (token, lifetime) = await Task.Run(() => issue(cancel), cancel).WaitAsync(cancel).ConfigureAwait(false);
            var message = string.Join('\u0001', extensions.Prepend($"auth=Bearer {token}"));
            return issued = new(Encoding.UTF8.GetBytes($"n,,\u0001{message}\u0001\u0001"), began + (lifetime / 2), began + lifetime);
        }
        catch (OperationCanceledException e)
        {
            throw new IOException($"no token was issued within {IssueTimeout.TotalSeconds:0} s", e);
        }
        finally
        {
            lock (_gate)
            {
                (_last, _nextRequestAt) = (issued ?? _last, Now + RetryAfter);
            }
        }
    }

    private sealed record Issued(byte[] Message, TimeSpan RenewAt, TimeSpan ExpiresAt);
}
