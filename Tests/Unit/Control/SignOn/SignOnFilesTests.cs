using System.Collections;
using Federation.Cli.Tenants;
using Federation.Standalone.Run;

namespace Tests.Unit.SignOn;

/// <summary>Mistakes in the settings of providers, and in files with rules.</summary>
public sealed class SignOnFilesTests
{
    private const string Issuer = "issuer: 'https://login.invalid'";

    [Theory]
    [InlineData("providers: {a: {issuer: 'http://login.invalid', client-id: c}}", "needs the https address")]
    [InlineData("providers: {a: {" + Issuer + "}}", "needs either")]
    [InlineData("providers: {a: {" + Issuer + ", client-id: c, audience: d}}", "needs either")]
    [InlineData("providers: {a: {" + Issuer + ", audience: kafka}}", "Kafka clients cannot")]
    [InlineData("providers: {a: {" + Issuer + ", client-id: c}, b: {" + Issuer + ", audience: c}}", "repeats another")]
    [InlineData("providers: {a: {" + Issuer + ", client-id: c}}", "needs `control.operators`", false)]
    [InlineData("console-url: 'https://eu.invalid/console'", "without a path")]
    [InlineData("lifetime: 0", "from 5m")]
    public void A_mistake_in_the_settings_is_named(string settings, string mistake, bool hasOperators = true)
    {
        var file = ConfigFile.Parse("region.yaml", $"sign-on: {{{settings}}}", new Hashtable());
        SignOnReader.Read(file.Root!, hasOperators, needsUrl: false, kafkaAudience: "kafka");
        Assert.Contains(mistake, Assert.Single(file.Mistakes).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sign-in-rules:", "{} to remove all")]
    [InlineData("sign-in-rules: {}\n---\nsign-in-rules: {}", "one document must have all rules")]
    [InlineData("sign-in-rules:\n  a: {tenant: acme}", "f:2: 'tenant' is not known")]
    [InlineData("sign-in-rules:\n  a: {claims: {groups: [x, y]}}", "f:2: write one value")]
    public void A_mistake_in_the_rules_is_named(string text, string mistake) =>
        Assert.Contains(mistake, $"{Assert.Single(TenantFile.ParseText("f", text).Mistakes)}", StringComparison.Ordinal);
}
