using System.Net;
using Kernel.Ids;
using Protocol.Wire;

namespace Federation.Gateway.Quotas;

/// <summary>
/// Limits what clients may use. The gateway calls it before it forwards a request, and again before it sends the answer. There is one for each gateway. The
/// threads that serve connections call it, so it must not block or wait for I/O.
/// </summary>
public interface IQuotaGate
{
    /// <summary>Called when a client was identified. Null: this connection has no limits, and there are no further calls for it.</summary>
    IConnectionQuota? Open(in QuotaSubject subject);

    /// <summary>The partitions that a tenant with a quota for them has in the region; 0 if unknown.</summary>
    long PartitionsOf(string tenant) => 0;
}

/// <summary>
/// The limits of one connection. <see cref="Admit"/> is called in the order of the requests; <see cref="Answered"/> may be called from another
/// thread at the same time, and after <see cref="Close"/>.
/// </summary>
public interface IConnectionQuota
{
    /// <summary>The reason why the tenant cannot have this connection; null if it can. Applies only to clients that signed in.</summary>
    string? Refusal => null;

    /// <summary>Whether there may soon be room for a connection that has a <see cref="Refusal"/>, because other gateways do not need their parts of the quota.</summary>
    bool MayWait => false;

    /// <summary>Waits for some seconds until the tenant can have the connection. Returns the reason if it cannot; null if it can, or if the client is gone.</summary>
    Task<string?> WaitAsync() => Task.FromResult(Refusal);

    /// <summary>Admits or refuses a request, before any of it is forwarded.</summary>
    QuotaVerdict Admit(in QuotaRequest request);

    /// <summary>Whether <see cref="Answered"/> has to be called for this request. Computing the size of a large answer takes time.</summary>
    bool Counts(in QuotaRequest request) => true;

    /// <summary>Counts the answer before it is sent. Returns how long to throttle the client because of it.</summary>
    /// <param name="request">The request as <see cref="Admit"/> got it.</param>
    /// <param name="answerBytes">The size of the answer, with its records.</param>
    TimeSpan Answered(in QuotaRequest request, int answerBytes);

    /// <summary>Whether brokers may store dead letters for the client's share group now. They count as records that the client produces.</summary>
    bool MayStore(string? clientId) => true;

    /// <summary>Counts dead letters that brokers have stored.</summary>
    void Stored(string? clientId, long bytes)
    {
    }

    /// <summary>The connection is closed. Called once.</summary>
    void Close();
}

/// <summary>The owner of a connection.</summary>
/// <param name="Tenant">The tenant that the connection belongs to.</param>
/// <param name="Principal">The principal's name within the tenant, without "User:"; "ANONYMOUS" on a listener without authentication.</param>
/// <param name="ClientAddress">The client's address.</param>
/// <param name="ConnectionId">Unique among the connections of the process.</param>
public readonly record struct QuotaSubject(TenantId Tenant, string Principal, IPAddress ClientAddress, long ConnectionId);

/// <summary>The properties of a request that matter for quotas.</summary>
/// <param name="Api">Which API; never ApiVersions, which is always answered.</param>
/// <param name="Version">The version of the request.</param>
/// <param name="ClientId">The client id that the request states; clients choose it freely.</param>
/// <param name="Bytes">The size of the request.</param>
public readonly record struct QuotaRequest(ApiKey Api, short Version, string? ClientId, int Bytes);

/// <summary>The decision about a request. <c>default</c> admits it without throttling.</summary>
public readonly record struct QuotaVerdict
{
    /// <summary>
    /// How long the gateway stops reading from the connection after it has answered. The answer has this time as ThrottleTimeMs, as with Kafka's quotas
    /// (KIP-219).
    /// </summary>
    public TimeSpan Throttle { get; private init; }

    /// <summary>The error with which the request is refused; None: it is admitted.</summary>
    public ErrorCode Error { get; private init; }

    /// <summary>For the client's log, where the answer has a field for it: which limit was reached and how it can be changed.</summary>
    public string? Reason { get; private init; }

    /// <summary>The most bytes that the answer to an admitted fetch should have; null: any number.</summary>
    public long? MaxAnswerBytes { get; init; }

    /// <summary>Forwards the request, then stops reading from the connection for a time.</summary>
    public static QuotaVerdict Admit(TimeSpan throttle) => new() { Throttle = throttle };

    /// <summary>
    /// Answers with an error; nothing is forwarded. A Produce request with acks=0 has no answer: its connection is closed, as Kafka does. A fetch that is refused with
    /// <see cref="ErrorCode.ThrottlingQuotaExceeded"/> gets an answer without records.
    /// </summary>
    public static QuotaVerdict Refuse(ErrorCode error, string reason, TimeSpan throttle = default) => new() { Error = error, Reason = reason, Throttle = throttle };
}
