using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Kernel.Ids;

namespace Tests.Unit.Tenancy;

/// <summary>SCRAM: what a client may learn from the server, rotated passwords, and old clients. <see cref="Rfc5802Tests"/> has the rules of the standard.</summary>
public class ScramExchangeTests
{
    private const string Password = "correct horse";
    private static readonly byte[] Secret = new byte[32];
    private static readonly HashAlgorithmName Sha256 = HashAlgorithmName.SHA256;
    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "alice", Password);

    public static TheoryData<string> Mechanisms => [SaslMechanisms.ScramSha256, SaslMechanisms.ScramSha512];

    [Theory]
    [MemberData(nameof(Mechanisms))]
    public void The_right_password_signs_in_and_the_server_proves_itself(string mechanism)
    {
        var hash = mechanism == SaslMechanisms.ScramSha512 ? HashAlgorithmName.SHA512 : Sha256;
        var client = new ScramClient(hash, "acme.alice", Password);
        var server = Begin(mechanism);
        var first = server.Next(client.First);
        Assert.StartsWith("r=client-nonceserver-nonce,s=", Encoding.UTF8.GetString(first.Token.Span), StringComparison.Ordinal);
        var last = server.Next(client.Final(first.Token.Span));
        Assert.Equal(("acme", "alice", "alice"), (last.Identity!.Tenant.Name, last.Identity.Principal, last.Identity.Credential));
        Assert.True(client.Trusts(last.Token.Span));
    }

    // RFC 7677, section 3.
    [Fact]
    public void The_keys_are_those_of_the_standards_example()
    {
        var keys = ScramKeys.Derive(Sha256, "pencil", Convert.FromBase64String("W22ZaJ0SNY7soEsUEjb6gQ=="), 4096);
        const string signed = "n=user,r=rOprNGfwEbeRWgbNEkqO,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,"
            + "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        Assert.Equal("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", Convert.ToBase64String(HMACSHA256.HashData(keys.ServerKey, Encoding.UTF8.GetBytes(signed))));
        var clientKey = HMACSHA256.HashData(keys.StoredKey, Encoding.UTF8.GetBytes(signed));
        var proof = Convert.FromBase64String("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        Assert.Equal(keys.StoredKey, SHA256.HashData([.. clientKey.Select((b, i) => (byte)(b ^ proof[i]))]));
    }

    [Fact]
    public void An_unknown_user_is_answered_as_a_wrong_password_and_with_the_same_salt_each_time()
    {
        var (wrongFirst, wrong) = Attempt("acme.alice", "wrong");
        var (unknownFirst, unknown) = Attempt("acme.bob", "wrong");
        var (againFirst, _) = Attempt("acme.bob", "other");
        Assert.Equal(wrong.Failure, unknown.Failure);
        Assert.NotNull(unknown.Failure);
        Assert.Equal(unknownFirst, againFirst);
        Assert.NotEqual(unknownFirst, Attempt("acme.carol", "wrong").First);
        Assert.NotEqual(wrongFirst, unknownFirst);
    }

    /// <summary>Kafka's tools generate longer salts than this federation, so the length must not prove that a user exists.</summary>
    [Fact]
    public void Unknown_users_have_salts_of_both_kinds()
    {
        var lengths = Enumerable.Range(0, 100).Select(i => Attempt($"acme.nobody-{i}", "wrong").First.Split(',')[1]).Select(salt => Convert.FromBase64String(salt[2..]).Length).ToList();
        Assert.Contains(16, lengths);
        Assert.Contains(25, lengths);
    }

    /// <summary>Kafka's tools can set any number, and the server has to send it, so no number may prove that a user exists.</summary>
    [Fact]
    public void Unknown_users_have_all_numbers_of_iterations()
    {
        var counts = Enumerable.Range(0, 1000).Select(i => IterationsOf($"acme.nobody-{i}")).ToList();
        Assert.All(counts, static count => Assert.InRange(count, TenantLimits.ScramIterations, TenantLimits.MaxScramIterations));
        Assert.Contains(4096, counts);
        Assert.Contains(8192, counts);
        Assert.True(counts.Distinct().Count() > 50);
        Assert.Equal(counts[7], IterationsOf("acme.nobody-7"));

        int IterationsOf(string user)
        {
            var first = Begin(SaslMechanisms.ScramSha256).Next(new ScramClient(Sha256, user, "wrong").First);
            return int.Parse(Encoding.UTF8.GetString(first.Token.Span).Split(",i=")[1], CultureInfo.InvariantCulture);
        }
    }

    [Fact]
    public void Old_librdkafka_repeats_the_clients_part_of_the_nonce()
    {
        var client = new ScramClient(Sha256, "acme.alice", Password);
        var server = Begin(SaslMechanisms.ScramSha256);
        var final = client.Final(server.Next(client.First).Token.Span, message => message.Replace("r=client-nonce", "r=client-nonceclient-nonce", StringComparison.Ordinal));
        Assert.NotNull(server.Next(final).Identity);
    }

    [Fact]
    public void The_previous_password_works_until_the_overlap_ends()
    {
        _ledger.Do(new FederationCommand.RotateCredential("acme", "alice", Accounts.Secrets("new"), OverlapMs: 500), wallMs: 1000);
        Assert.Equal(long.MaxValue, Attempt("acme.alice", "new", wallMs: 1400).Last.Identity!.ExpiresAtMs);
        Assert.Equal(1500, Attempt("acme.alice", Password, wallMs: 1400).Last.Identity!.ExpiresAtMs);
        Assert.Equal(SignInContext.WrongCredentials, Attempt("acme.alice", Password, wallMs: 1500).Last.Failure);
    }

    [Fact]
    public void Only_a_client_that_knows_the_password_learns_why_its_tenant_is_refused()
    {
        _ledger.With("globex", "bob", Password, "us");
        Assert.Contains("may not use region eu", Attempt("globex.bob", Password).Last.Failure, StringComparison.Ordinal);
        Assert.Equal(SignInContext.WrongCredentials, Attempt("globex.bob", "wrong").Last.Failure);
        _ledger.Do(new FederationCommand.SuspendTenant("acme"));
        Assert.Contains("fed tenant resume acme", Attempt("acme.alice", Password).Last.Failure, StringComparison.Ordinal);
    }

    /// <summary>Otherwise, the time until the refusal would show which users exist.</summary>
    [Theory]
    [InlineData(SaslMechanisms.Plain, 2)]
    [InlineData(SaslMechanisms.ScramSha256, 3)]
    [InlineData(SaslMechanisms.ScramSha512, 3)]
    public void The_server_computes_as_many_hashes_for_an_unknown_user_as_for_a_wrong_password(string mechanism, int hashes)
    {
        _ledger.With("globex", "bob", Password);
        _ledger.Do(new FederationCommand.RotateCredential("globex", "bob", Accounts.Secrets("new"), OverlapMs: 500));
        Assert.All(["acme.alice", "globex.bob", "acme.nobody", "nobody.alice", "nobody"], user => Assert.Equal((user, hashes), (user, HashesOf(user))));

        int HashesOf(string user)
        {
            var count = 0;
            var context = new SignInContext(_ledger.Image.Tenants, new RegionId("eu"), 0, Secret) { OnHash = () => count++ };
            var server = SaslMechanisms.Begin(mechanism, context, "server-nonce")!;
            if (mechanism == SaslMechanisms.Plain)
            {
                Assert.Equal(SignInContext.WrongCredentials, server.Next(Encoding.UTF8.GetBytes($"\0{user}\0wrong")).Failure);
                return count;
            }

            var client = new ScramClient(mechanism == SaslMechanisms.ScramSha512 ? HashAlgorithmName.SHA512 : Sha256, user, "wrong");
            var first = server.Next(client.First);
            Assert.Equal(SignInContext.WrongCredentials, server.Next(client.Final(first.Token.Span)).Failure);
            return count;
        }
    }

    [Fact]
    public void No_client_message_makes_the_server_throw()
    {
        var random = new Random(7);
        const string alphabet = "nrcpmayv=,,,==biws\0\u00ff0123";
        for (var i = 0; i < 20_000; i++)
        {
            var server = Begin(SaslMechanisms.ScramSha256);
            var first = i % 2 == 0 ? Junk() : new ScramClient(Sha256, "acme.alice", Password).First;
            if (server.Next(first).Failure is null)
            {
                Assert.Null(server.Next(Junk()).Identity);
            }
        }

        byte[] Junk() => Encoding.Latin1.GetBytes([.. Enumerable.Range(0, random.Next(40)).Select(_ => alphabet[random.Next(alphabet.Length)])]);
    }

    private (string First, SaslStep Last) Attempt(string user, string password, long wallMs = 0)
    {
        var client = new ScramClient(Sha256, user, password);
        var server = Begin(SaslMechanisms.ScramSha256, wallMs);
        var first = server.Next(client.First);
        return (Encoding.UTF8.GetString(first.Token.Span), server.Next(client.Final(first.Token.Span)));
    }

    private ISaslExchange Begin(string mechanism, long wallMs = 0) =>
        SaslMechanisms.Begin(mechanism, new SignInContext(_ledger.Image.Tenants, new RegionId("eu"), wallMs, Secret), "server-nonce")!;
}
