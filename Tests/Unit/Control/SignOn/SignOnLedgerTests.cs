using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using CsCheck;
using Federation.Control.SignOn;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Kernel;
using Tests.Unit.Control;

namespace Tests.Unit.SignOn;

/// <summary>Claims, rules and sign-ins, without a provider.</summary>
public sealed class SignOnLedgerTests
{
    private const string Claims = """{"https://a.example/roles":["x",7],"realm":{"roles":["/a/b"]},"ok":true,"no":null,"sub=a":"b"}""";

    private static readonly SignInRule Team = new("team", "company", ["groups=team"], IsAdmin: true, IsOfFederation: false, ["demo"]);
    private static readonly string[] Damage = ["", "\\ud800", "\"", "=", "[", "{\"\":1}", "null"];

    private readonly MemoryLedger _ledger = new(Clock.System);

    [Fact]
    public void Claims_can_be_lists_nested_or_named_by_a_URL() => Assert.Equal(
        ["https://a.example/roles=x", "https://a.example/roles=7", "realm.roles=/a/b", "ok=true"],
        TokenClaims.Read(JsonElement.Parse(Claims)));

    [Fact]
    public void A_damaged_token_has_only_claims_with_names_and_values() => Gen
        .Select(Gen.Int[0, Claims.Length - 4], Gen.Int[0, 4], Gen.Int[0, Damage.Length - 1].Select(static at => Damage[at]))
        .Sample(static (at, removed, inserted) => TokenClaims
            .In($"a.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(Claims.Remove(at, removed).Insert(at, inserted)))}.b")
            .TrueForAll(static claim => claim.Split('=', 2) is [not "", not ""]));

    [Fact]
    public void A_rule_that_could_admit_more_than_was_meant_is_refused()
    {
        string[] claims = ["groups", "groups=", "=a", "sub=*", "sub=/*", "sub=repo:acme*", "sub=repo:*:main", "a=b\n"];
        SignInRule[] rules =
        [
            Team with { Claims = [] }, Team with { Tenants = [] }, Team with { IsOfFederation = true }, Team with { Tenants = ["*"] },
            .. claims.Select(static claim => Team with { Claims = [claim] }),
        ];
        Assert.All(rules, rule => Assert.Equal(FederationError.Invalid, Set(Team with { Name = "valid" }, rule).Error));
        Assert.Equal(FederationError.Invalid, Set(Team, Team).Error);
        Assert.Empty(_ledger.Image.SignInRules);
    }

    [Fact]
    public void A_sign_in_removes_expired_ones_and_the_persons_oldest_and_a_restore_removes_all()
    {
        Begin("other", "bob");
        Begin("expired", "carol", expiresMs: 1);
        var ids = Enumerable.Range(100, Limits.MaxSignInsOfPerson + 1).Select(static number => $"{number}").ToList();
        ids.ForEach(id => Begin(id, "alice"));
        Assert.Equal([.. ids[1..], "other"], _ledger.Image.SignIns.Keys);
        Assert.Empty(RepairRules.AfterRestore(_ledger.Image).SignIns);
    }

    [Fact]
    public void A_pass_and_its_connections_end_with_the_role_or_the_sign_in()
    {
        byte[] secret = [1];
        Set(Team);
        Begin("id", "alice");
        var (writer, reader) = (Admit(mayWrite: true).Identity!, Admit(mayWrite: false).Identity!);
        Assert.False(writer.IsRevoked(Context()));

        Set(Team with { IsAdmin = false });
        Assert.Equal((true, false), (writer.IsRevoked(Context()), reader.IsRevoked(Context())));
        _ledger.Execute(new FederationCommand.EndSignIns(["id"]));
        Assert.True(reader.IsRevoked(Context()));
        Assert.Equal(SignInContext.RevokedPass, Admit(mayWrite: false).Failure);

        SignInContext Context() => new(_ledger.Image.Tenants, new("eu"), 0, secret) { Image = _ledger.Image };

        SaslStep Admit(bool mayWrite) =>
            Context().AdmitPass(new RecordPass("demo", 0, "operator:a", mayWrite, 1000) { SignIn = "id" }.ToHeader(secret));
    }

    [Fact]
    public void A_deleted_tenant_leaves_no_roles_to_the_next_one_with_its_name()
    {
        _ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));
        Set(Team with { Tenants = ["acme", "demo"] }, Team with { Name = "only", Tenants = ["acme"] });
        _ledger.Execute(new FederationCommand.SuspendTenant("acme"));
        Assert.Null(_ledger.Execute(new FederationCommand.DeleteTenant("acme")).Message);
        Assert.Equal(["demo"], Assert.Single(_ledger.Image.SignInRules.Values).Tenants);
    }

    [Fact]
    public void A_rule_names_a_later_tenant_with_its_number()
    {
        _ledger.Execute(new FederationCommand.CreateTenant("acme", [], null));
        _ledger.Execute(new FederationCommand.DeleteTenant("acme"));
        _ledger.Image.Regions.Keys.ToList()
            .ForEach(region => _ledger.Execute(new FederationCommand.NoteTenantRemoved("acme", region, 0, 0)));
        Assert.Null(_ledger.Execute(new FederationCommand.CreateTenant("acme", [], null)).Message);
        Assert.Contains("write acme@2", Set(Team with { Tenants = ["acme"] }).Message, StringComparison.Ordinal);

        Assert.Null(Set(Team with { Tenants = ["acme@1", "demo"] }).Message);
        Assert.Equal(["demo"], Tenants());
        Set(Team with { Tenants = ["acme@2", "demo"] });
        Assert.Equal(["acme", "demo"], Tenants());

        string[] Tenants() => new GrantedRoles(_ledger.Image, new("company", "issuer", "a", "a", ["groups=team"])).Tenants;
    }

    [Fact]
    public void A_pipelines_pass_ends_with_its_rule()
    {
        Set(Team);
        var pass = new RecordPass("demo", 0, "operator:ci:a", MayWrite: true, 1000) { Rule = Team.Fingerprint() };
        pass = RecordPass.Read(new byte[32], pass.ToHeader(new byte[32]), 0)!;
        Assert.False(pass.IsRevoked(_ledger.Image, hasOperator: null));
        Set(Team with { Claims = ["sub=another"] });
        Assert.True(pass.IsRevoked(_ledger.Image, hasOperator: null));
    }

    private FederationReply Set(params SignInRule[] rules) => _ledger.Execute(new FederationCommand.ChangeSignInRules(rules, []));

    [Fact]
    public void A_renewal_does_not_bring_back_an_ended_sign_in()
    {
        Begin("id", "alice");
        var renewed = _ledger.Image.SignIns["id"] with { Renewal = new("sealed", long.MaxValue) };
        _ledger.Execute(new FederationCommand.EndSignIns(["id"]));
        Assert.Equal(FederationError.NotFound, _ledger.Execute(new FederationCommand.RenewSignIn(renewed)).Error);
        Assert.Empty(_ledger.Image.SignIns);
    }

    [Fact]
    public void Ended_sessions_are_kept_until_they_expire_and_limited_for_each_operator()
    {
        End("expired", "alice", untilMs: 0);
        var ids = Enumerable.Range(0, Limits.MaxSignOutsOfOperator);
        Assert.All(ids, id => Assert.Equal(FederationError.None, End($"{id}", "alice")));
        Assert.Equal((FederationError.Conflict, FederationError.None), (End("more", "alice"), End("more", "bob")));
        Assert.DoesNotContain("expired", _ledger.Image.EndedSessions.Keys);

        FederationError End(string id, string name, long untilMs = long.MaxValue) =>
            _ledger.Execute(new FederationCommand.EndSession(new(id, name, untilMs))).Error;
    }

    private void Begin(string id, string person, long expiresMs = long.MaxValue) => _ledger.Execute(new FederationCommand.BeginSignIn(
        new(id, new("company", "issuer", person, person, ["groups=team"]), "fed", _ledger.Image.Version, expiresMs)));
}
