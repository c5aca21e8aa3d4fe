using System.Security.Cryptography.X509Certificates;
using CsCheck;
using Federation.Gateway.SignIn;

namespace Tests.Unit.Gateway;

/// <summary>A certificate has the same principal as at a broker of Apache Kafka 4.3, from which the expected texts are.</summary>
public class PrincipalRulesTests
{
    private static readonly string[] Parts = ["RULE:", "DEFAULT", "/", "/", ",", "(.*)", "(", "\\", "$1", "$99999999999", "L", "[", " "];

    [Theory]
    [InlineData("CN=billing, OU=Pay, O=\"Acme, Inc.\", L=Köln, ST=NRW, C=DE", @"CN=billing,OU=Pay,O=Acme\, Inc.,L=Köln,ST=NRW,C=DE")]
    [InlineData("OID.1.2.840.113549.1.9.1=a@b, CN=x, DC=org", "1.2.840.113549.1.9.1=#1603614062,CN=x,DC=org")]
    [InlineData("CN=\"a=b+c#d;e\"", @"CN=a\=b\+c\#d\;e")]
    public void The_subject_is_written_as_in_Java(string subject, string text) =>
        Assert.Equal(text, CertificateSubject.TextOf(new X500DistinguishedName(subject)));

    [Theory]
    [InlineData("RULE:^CN=(.*?),OU=Pay.*$/$1/L, DEFAULT", "billing")]
    [InlineData("RULE:^CN=(.*?),OU=Other.*$/$1/,DEFAULT", "CN=Billing,OU=Pay,O=acme")]
    [InlineData(@"RULE:^CN=(\w+),OU=(.*?),.*$/$1\/$2/U", "BILLING/PAY")]
    [InlineData("RULE:CN=Billing/admin/", null)]
    public void The_first_rule_that_matches_the_whole_subject_counts(string rules, string? principal) =>
        Assert.Equal(principal, PrincipalRules.Parse(rules).PrincipalOf("CN=Billing,OU=Pay,O=acme"));

    [Fact]
    public void Any_text_is_refused_or_can_be_applied() =>
        Gen.Int[0, Parts.Length - 1].Select(at => Parts[at]).Array[0, 8].Sample(
            static parts =>
            {
                PrincipalRules? rules = null;
                var failure = Record.Exception(() => rules = PrincipalRules.Parse($"RULE:(.*){string.Concat(parts)}/"));
                Assert.True(failure is null or FormatException, $"{failure}");
                Assert.Null(Record.Exception(() => rules?.PrincipalOf("CN=a")));
            },
            iter: 2000);
}
