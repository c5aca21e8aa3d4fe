using System.Security.Cryptography;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;
using Kernel.Ids;

namespace Tests.Unit.Tenancy;

/// <summary>
/// What RFC 5802 (SCRAM) demands of a server, by section. <see cref="ScramExchangeTests"/> tests what the standard leaves to the server. The rules for channel binding do
/// not apply: there is none. Nor does section 4, which requires SCRAM-SHA-1: Kafka has no such mechanism, only SCRAM-SHA-256 and SCRAM-SHA-512. Section 5.1 requires the
/// server's nonce in the client's last message. One other nonce is accepted too, as by Apache Kafka: librdkafka before 2.6 repeats the client's part at the beginning.
/// </summary>
public class Rfc5802Tests
{
    private const string Password = "correct horse";

    // The usual messages of a client. In the last one, {c} stands for the GS2 header in base64, {r} for the server's nonce and {p} for the proof.
    private const string First = "n,,n=acme.alice,r=abc";
    private const string Last = "c={c},r={r},p={p}";

    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "alice", Password);

    [Theory]
    [InlineData("3", "a client that proves that it knows the password is authenticated", First, Last)]
    [InlineData("5.1 (a)", "the authorization id may be the user's own name", "n,a=acme.alice,n=acme.alice,r=abc", Last)]
    [InlineData("5.1 (n)", "',' and '=' in a name are received as =2C and =3D, and signed as received", "n,,n=acme.a=2Cb=3Dc,r=abc", Last)]
    [InlineData("5.1", "unknown optional extensions are ignored", "n,,n=acme.alice,r=abc,x=1,tokenauth=false", "c={c},r={r},y=2,p={p}")]
    [InlineData("6", "a client may say that it could bind channels but the server cannot", "y,,n=acme.alice,r=abc", Last)]
    public void A_client_that_keeps_the_rules_signs_in(string section, string rule, string first, string last)
    {
        // The ledger accepts no such name from operators, but it applies every record.
        _ledger.Apply(new FederationRecord.CredentialCreated("acme", "a,b=c", "odd", Accounts.Secrets(Password)));
        var step = Exchange(first, last);
        Assert.True(step.Identity is not null, $"section {section}: {rule}, but the answer is: {step.Failure}");
    }

    [Theory]
    [InlineData("2.2", "a server without SASLprep allows only ASCII in names", "n,,n=acme.al\u00adice,r=abc", Last, "user name is invalid")]
    [InlineData("5", "the first message begins with n, y or p", "", Last, "GS2")]
    [InlineData("5", "the first message begins with n, y or p", "n=acme.alice,r=abc", Last, "GS2")]
    [InlineData("5", "the first message begins with n, y or p", "q,,n=acme.alice,r=abc", Last, "GS2")]
    [InlineData("5.1", "the order of attributes is fixed", "n,,r=abc,n=acme.alice", Last, "user name and a nonce")]
    [InlineData("5.1", "the order of attributes is fixed", First, "r={r},c={c},p={p}", "malformed")]
    [InlineData("5.1", "the order of attributes is fixed", First, "c={c},p={p},r={r}", "malformed")]
    [InlineData("5.1", "the order of attributes is fixed", First, "c={c},r={r},p={p},x=1", "malformed")]
    [InlineData("5.1 (a)", "the server verifies the authorization id", "n,a=acme.bob,n=acme.alice,r=abc", Last, "authorization id")]
    [InlineData("5.1 (n)", "the first message has a name", "n,,r=abc", Last, "user name and a nonce")]
    [InlineData("5.1 (n)", "the name is not empty", "n,,n=,r=abc", Last, "user name is invalid")]
    [InlineData("5.1 (n)", "in a name, 2C or 3D follows '='", "n,,n=acme=alice,r=abc", Last, "user name is invalid")]
    [InlineData("5.1 (n)", "in a name, 2C or 3D follows '='", "n,,n=acme.a=2cb,r=abc", Last, "user name is invalid")]
    [InlineData("5.1 (m)", "a mandatory extension fails the authentication", "n,,m=x,n=acme.alice,r=abc", Last, "mandatory extensions")]
    [InlineData("5.1 (m)", "a mandatory extension fails the authentication", "n,,n=acme.alice,r=abc,m=x", Last, "mandatory extensions")]
    [InlineData("5.1 (m)", "a mandatory extension fails the authentication", First, "c={c},r={r},m=x,p={p}", "malformed")]
    [InlineData("5.1 (r)", "the client sends a nonce", "n,,n=acme.alice,r=", Last, "user name and a nonce")]
    [InlineData("5.1 (r)", "a nonce has only printable ASCII characters", "n,,n=acme.alice,r=a\u0001b", Last, "user name and a nonce")]
    [InlineData("5.1 (r)", "the last message has the server's nonce", First, "c={c},r=abc,p={p}", "nonce is not the one")]
    [InlineData("5.1 (r)", "the last message has the server's nonce", First, "c={c},r={r}x,p={p}", "nonce is not the one")]
    [InlineData("5.1 (r)", "the last message has the server's nonce", First, "c={c},r=x{r},p={p}", "nonce is not the one")]
    [InlineData("5.1 (c)", "the last message has the GS2 header", First, "r={r},p={p}", "malformed")]
    [InlineData("5.1 (p)", "the last message has a proof", First, "c={c},r={r}", "malformed")]
    [InlineData("5.1 (p)", "the proof is in base64", First, "c={c},r={r},p=!", "malformed")]
    [InlineData("6", "a server without channel binding refuses clients that require it", "p=tls-unique,,n=acme.alice,r=abc", Last, "channel binding is not supported")]
    [InlineData("6", "the GS2 header is that of the first message", First, "c=eSws,r={r},p={p}", "GS2 header is not the one")]
    [InlineData("6", "the GS2 header is that of the first message", "y,,n=acme.alice,r=abc", "c=biws,r={r},p={p}", "GS2 header is not the one")]
    [InlineData("7", "messages contain no NUL", "n,,n=acme.alice,r=abc\0", Last, "UTF-8")]
    public void A_client_that_breaks_a_rule_is_refused(string section, string rule, string first, string last, string reason)
    {
        var step = Exchange(first, last);
        Assert.True(step.Failure?.Contains(reason, StringComparison.Ordinal) == true, $"section {section}: {rule}, but the answer is: {step.Failure ?? "none"}");

        // Section 5.1 (e): after a failure, the server sends either a message with the error, or none.
        Assert.True(step.Token.IsEmpty);
    }

    // Section 5.1 (r, s, i), and for the number of iterations RFC 7677, section 4.
    [Fact]
    public void The_servers_first_message_has_a_longer_nonce_a_salt_and_enough_iterations()
    {
        var fields = Encoding.UTF8.GetString(Begin("server").Next(Encoding.UTF8.GetBytes(First)).Token.Span).Split(',');
        Assert.Equal("r=abcserver s= i=", $"{fields[0]} {fields[1][..2]} {fields[2][..2]}");
        Assert.NotEmpty(Convert.FromBase64String(fields[1][2..]));
        Assert.True(int.Parse(fields[2][2..]) >= 4096, fields[2]);
    }

    // Section 5.1 (r): the nonce differs for each authentication, so that nobody can use a proof again.
    [Fact]
    public void A_proof_is_good_for_one_exchange()
    {
        var server = Begin("one");
        var proof = Final(First, Last, server.Next(Encoding.UTF8.GetBytes(First)));
        Assert.NotNull(server.Next(proof).Identity);
        Assert.Equal(SignInContext.WrongCredentials, server.Next(proof).Failure);

        var other = Begin("two");
        other.Next(Encoding.UTF8.GetBytes(First));
        var changed = Encoding.UTF8.GetString(proof).Replace("r=abcone", "r=abctwo", StringComparison.Ordinal);
        Assert.Contains("nonce is not the one", other.Next(proof).Failure, StringComparison.Ordinal);
        Assert.Equal(SignInContext.WrongCredentials, other.Next(Encoding.UTF8.GetBytes(changed)).Failure);
    }

    /// <summary>The server's last answer to a client with the right password.</summary>
    private SaslStep Exchange(string first, string last)
    {
        var server = Begin("server");
        var answer = server.Next(Encoding.UTF8.GetBytes(first));
        return answer.Failure is null ? server.Next(Final(first, last, answer)) : answer;
    }

    /// <summary>The client's last message, with a proof that covers everything before it.</summary>
    private static byte[] Final(string first, string last, SaslStep answer)
    {
        var parts = first.Split(',', 3);
        var nonce = Encoding.UTF8.GetString(answer.Token.Span).Split(',')[0][2..];
        var text = last.Replace("{c}", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{parts[0]},{parts[1]},")), StringComparison.Ordinal)
            .Replace("{r}", nonce, StringComparison.Ordinal);
        var client = new ScramClient(HashAlgorithmName.SHA256, "", Password) { Bare = parts[2] };
        var signed = Encoding.UTF8.GetString(client.Final(answer.Token.Span, _ => text.Split(",p=")[0]));
        return Encoding.UTF8.GetBytes(text.Replace("{p}", signed.Split(",p=")[1], StringComparison.Ordinal));
    }

    private ISaslExchange Begin(string nonce) =>
        SaslMechanisms.Begin(SaslMechanisms.ScramSha256, new SignInContext(_ledger.Image.Tenants, new RegionId("eu"), 0, new byte[32]), nonce)!;
}
