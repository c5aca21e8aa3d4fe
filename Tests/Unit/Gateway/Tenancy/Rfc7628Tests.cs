using System.Net;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;
using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Gateway;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Tests.Unit.Transport;

namespace Tests.Unit.Tenancy;

/// <summary>
/// What RFC 7628 (OAUTHBEARER) demands of a server, by section. The rules for signed requests do not apply: there are only bearer tokens. Section 3.2 also demands that
/// the pairs `host` and `port` match what the server knows. Gateways ignore these pairs, as Apache Kafka does. They know the address that a listener advertises, but a
/// client may first connect to another one, such as that of a load balancer.
/// </summary>
public sealed class Rfc7628Tests
{
    private const long NowMs = 1_700_000_000_000;
    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "alice", "secret");

    // {t} stands for a valid token of the principal service-7.
    [Theory]
    [InlineData("3.1", "a message is a GS2 header, pairs and a last separator", "n,,\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "the GS2 header may name the user", "n,a=service-7,\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a client may say that it could bind channels but the server cannot", "y,,\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "pairs that the server does not use are ignored", "n,,\u0001host=x\u0001auth=Bearer {t}\u0001traceId=1\u0001\u0001")]
    [InlineData("3.1", "a value may be empty, and have spaces, tabs and line breaks", "n,,\u0001a=\u0001b= \t\r\n=\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "`auth` has the payload of an HTTP header, where the scheme may be in any case", "n,,\u0001auth=bearer {t}\u0001\u0001")]
    public void A_client_that_keeps_the_rules_signs_in(string section, string rule, string message)
    {
        var step = Send(Begin(), message);
        Assert.True(step.Identity?.Principal == "service-7", $"section {section}: {rule}, but the answer is: {step.Failure}");
    }

    [Theory]
    [InlineData("3.1", "the message begins with a GS2 header", "")]
    [InlineData("3.1", "the message begins with a GS2 header", "\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "the message begins with a GS2 header", "x,,\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "the message begins with a GS2 header", "n,b=service-7,\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a separator follows the GS2 header", "n,,auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a separator follows each pair, and another one ends the message", "n,,\u0001auth=Bearer {t}")]
    [InlineData("3.1", "a separator follows each pair, and another one ends the message", "n,,\u0001auth=Bearer {t}\u0001")]
    [InlineData("3.1", "nothing follows the last separator", "n,,\u0001auth=Bearer {t}\u0001\u0001x")]
    [InlineData("3.1", "a pair is a key of letters, '=' and a value", "n,,\u0001\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a pair is a key of letters, '=' and a value", "n,,\u0001host\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a pair is a key of letters, '=' and a value", "n,,\u0001=x\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a pair is a key of letters, '=' and a value", "n,,\u0001trace-id=1\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a value has only ASCII characters", "n,,\u0001host=\u00e9\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "`auth` is required", "n,,\u0001\u0001")]
    [InlineData("3.1", "`auth` is required", "n,,\u0001host=x\u0001\u0001")]
    [InlineData("3.1", "`auth` has one bearer token", "n,,\u0001auth=Basic eA==\u0001\u0001")]
    [InlineData("3.1", "`auth` has one bearer token", "n,,\u0001auth=Bearer {t}\u0001auth=Bearer {t}\u0001\u0001")]
    [InlineData("3.1", "a single separator is only valid after an error", "\u0001")]
    [InlineData("3.1", "a server without channel binding refuses clients that require it (RFC 5801, section 5)", "p=tls-unique,,\u0001auth=Bearer {t}\u0001\u0001")]
    public void A_client_that_breaks_a_rule_is_refused(string section, string rule, string message)
    {
        var step = Send(Begin(), message);
        Assert.True(step.Failure is not null, $"section {section}: {rule}, but the message is accepted");
    }

    // Sections 3.2.2 and 3.2.3: the error is a JSON object. The client answers it, usually with a single 0x01. Only then does the server end the exchange.
    [Theory]
    [InlineData("n,,\u0001auth=Bearer a.b\u0001\u0001", "\u0001", "malformed")]
    [InlineData("n,,\u0001auth=Bearer a.b\u0001\u0001", "n,,\u0001auth=Bearer {t}\u0001\u0001", "malformed")]
    [InlineData("n,a=somebody,\u0001auth=Bearer {t}\u0001\u0001", "\u0001", "'somebody' is not the token's principal")]
    public void A_failure_is_first_described_and_then_final(string message, string answer, string reason)
    {
        var server = Begin();
        var error = Send(server, message);
        Assert.Equal((null, null, "{\"status\":\"invalid_token\"}"), (error.Identity, error.Failure, Encoding.UTF8.GetString(error.Token.Span)));
        var end = Send(server, answer);
        Assert.Contains(reason, end.Failure, StringComparison.Ordinal);
        Assert.True(end.Token.IsEmpty);
    }

    // Section 3: TLS protects the tokens. Only connections that do not leave the machine may be without it.
    [Theory]
    [InlineData("192.0.2.1", false)]
    [InlineData("0.0.0.0", false)]
    [InlineData("::", false)]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", true)]
    public void A_listener_without_TLS_takes_tokens_only_on_loopback(string address, bool takesTokens)
    {
        var folder = Directory.CreateTempSubdirectory("tls-").FullName;
        try
        {
            var listener = new SignInListener { Bind = new(IPAddress.Parse(address), 9093) };
            Assert.Equal(takesTokens, listener.TakesTokens);
            var tls = new TlsServer(
                new() { Certificates = [TestCertificates.NewFiles(folder, "localhost")], Logger = NullLogger.Instance });
            Assert.True((listener with { Tls = tls }).TakesTokens);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static SaslStep Send(OAuthBearerExchange server, string message)
    {
        var step = server.Next(Encoding.UTF8.GetBytes(message));
        return step.Bearer is null ? step
            : server.Finish(step.Bearer == "{t}" ? new TokenVerdict.Valid(["acme"], "service-7", NowMs + 60_000) : new TokenVerdict.Invalid("the token is malformed"));
    }

    private OAuthBearerExchange Begin() => new(new SignInContext(_ledger.Image.Tenants, new RegionId("eu"), NowMs, new byte[32]));
}
