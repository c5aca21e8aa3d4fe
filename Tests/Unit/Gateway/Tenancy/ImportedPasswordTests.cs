using System.Security.Cryptography;
using System.Text;
using CsCheck;
using Federation.Cli;
using Federation.Cli.Tenants;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Tenancy;

/// <summary>Users keep their names and passwords where a listener implies their tenant.</summary>
public sealed class ImportedPasswordTests
{
    private static readonly ImportPassword Import = new("legacy", "billing", ImportedPassword.Of("old", Accounts.Secrets("new"), [1]));
    private readonly FederationLedger _ledger = Accounts.Ledger().With("legacy", "billing", "new").With("acme", "billing", "other");

    public ImportedPasswordTests() => _ledger.Do(Import);

    [Theory]
    [InlineData("legacy", "billing", "old", "legacy")]
    [InlineData("legacy", "billing", "new", "legacy")]
    [InlineData("legacy", "legacy.billing", "new", "legacy")]
    [InlineData("legacy", "billing", "other", null)]
    [InlineData("legacy", "acme.billing", "other", null)]
    [InlineData("acme", "billing", "other", "acme")]
    [InlineData("acme", "billing", "old", null)]
    [InlineData("none", "acme.billing", "other", null)]
    [InlineData(null, "billing", "old", null)]
    [InlineData(null, "legacy.billing", "old", null)]
    public void A_name_reaches_only_the_tenant_of_its_listener(string? listener, string user, string password, string? tenant) =>
        Assert.Equal(tenant, SignIn(Context(listener), user, password)?.Tenant.Name);

    [Fact]
    public void A_rotation_ends_the_imported_password_after_its_overlap()
    {
        var before = SignIn(Context("legacy"), "billing", "old")!;
        _ledger.Do(new RotateCredential("legacy", "billing", Accounts.Secrets("third"), OverlapMs: 10) { EndsPrevious = true });
        var (during, after) = (Context("legacy", 9), Context("legacy", 10));
        var meanwhile = SignIn(during, "billing", "old")!;
        Assert.Equal((false, true, true), (before.IsRevoked(during), before.IsRevoked(after), meanwhile.IsRevoked(after)));
        Assert.False(SignIn(during, "billing", "third")!.IsRevoked(after));
        Assert.Null(SignIn(after, "billing", "old"));
    }

    [Fact]
    public void A_password_that_the_cluster_has_checked_undoes_no_rotation_and_no_revocation()
    {
        _ledger.Apply(new FederationRecord.PasswordImported("legacy", "billing", new(null, null, "old")));
        var cluster = new FederatedCluster("old", new("eu"), 0) { Owner = "legacy" };
        Assert.Contains("passwords of billing", ImportedPasswordRules.WhyNeeded(_ledger.Image, cluster), StringComparison.Ordinal);
        var learned = Import with { CheckedGeneration = _ledger.Image.Tenants.FindUser("legacy.billing")!.Generation };
        Assert.NotEmpty(_ledger.Decide(learned, default).Records);
        _ledger.Do(new RotateCredential("legacy", "billing", Accounts.Secrets("third"), OverlapMs: 0));
        Assert.Empty(_ledger.Decide(learned, default).Records);
        Assert.Null(ImportedPasswordRules.WhyNeeded(_ledger.Image, cluster));
        _ledger.Do(new RevokeCredential("legacy", "billing"));
        Assert.Empty(_ledger.Decide(learned, default).Records);
    }

    [Fact]
    public void A_user_does_not_get_the_rights_of_a_certificate_with_its_name()
    {
        _ledger.Do(new CreateCredential("legacy", "shop", "CN=shop,O=acme", Accounts.Secrets("x")));
        Assert.Equal(FederationError.Conflict, _ledger.Decide(Import with { Name = "shop" }, default).Reply.Error);
        Assert.Equal("shop", Context("legacy").AdmitPrincipal("CN=shop,O=acme", long.MaxValue).Identity?.Credential);
        Assert.Null(Context("acme").AdmitPrincipal("CN=shop,O=acme", long.MaxValue).Identity);
        Assert.Null(Context("legacy").AdmitPrincipal("acme.billing", long.MaxValue).Identity);
    }

    [Fact]
    public void A_snapshot_of_the_ledger_has_imported_passwords()
    {
        var (codec, bytes) = (new ControlCodec(), new System.Buffers.ArrayBufferWriter<byte>());
        codec.WriteImage(bytes, _ledger.Image);
        Assert.NotNull(SignIn(Context("legacy") with { Directory = codec.ReadImage(bytes.WrittenSpan).Tenants }, "billing", "old"));
    }

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public void A_literal_file_keeps_every_character_of_a_password(string end) =>
        Gen.String[Gen.Char["a =#\\\"ü\t"], 1, 12].Sample(password =>
            PasswordImportCommand.Parse($"# users{end}{end}a.b={password}{end}c=d", isLiteral: true)["a.b"] == password);

    [Theory]
    [InlineData("a#b=c")]
    [InlineData("two words")]
    [InlineData("it's\"")]
    public void Other_unusual_passwords_need_no_option(string password) =>
        Assert.Equal(password, PasswordImportCommand.Parse($"a={password}")["a"]);

    [Theory]
    [InlineData("")]
    [InlineData("hunter2")]
    [InlineData("a = hunter2")]
    [InlineData("a=")]
    [InlineData("a=hunter2\na=hunter2")]
    [InlineData("a=\"hunter2\"")]
    [InlineData("a='hunter2'")]
    [InlineData("a=hunter2 ")]
    [InlineData("a= hunter2")]
    [InlineData("a=hunter2\u00A0")]
    [InlineData("a=hunter2  # comment")]
    public void A_mistake_in_the_file_shows_no_password(string text) => Assert.DoesNotContain(
        "hunter2", Assert.Throws<CliException>(() => PasswordImportCommand.Parse(text)).Message, StringComparison.Ordinal);

    /// <summary>Signs in with all three mechanisms, which have to agree.</summary>
    private static ClientIdentity? SignIn(SignInContext context, string user, string password)
    {
        var identity = new PlainExchange(context).Next(Encoding.UTF8.GetBytes($"\0{user}\0{password}")).Identity;
        foreach (var hash in (HashAlgorithmName[])[HashAlgorithmName.SHA256, HashAlgorithmName.SHA512])
        {
            var (client, server) = (new ScramClient(hash, user, password), new ScramExchange(context, hash, "nonce"));
            var last = server.Next(client.Final(server.Next(client.First).Token.Span));
            Assert.Equal((identity, identity is not null), (last.Identity, client.Trusts(last.Token.Span)));
        }

        return identity;
    }

    private SignInContext Context(string? tenant, long wallMs = 0) =>
        new(_ledger.Image.Tenants, new("eu"), wallMs, new byte[32]) { Tenant = tenant };
}
