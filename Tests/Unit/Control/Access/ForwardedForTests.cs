using System.Net;
using CsCheck;
using Protocol.Transport;

namespace Tests.Unit.Access;

/// <summary>The address of a client behind HTTP load balancers.</summary>
public sealed class ForwardedForTests
{
    private static readonly IPNetwork[] Trusted = [IPNetwork.Parse("10.0.0.0/8")];

    [Theory]
    [InlineData("10.0.0.1", null, "10.0.0.1")]
    [InlineData("192.0.2.1", "192.0.2.7", "192.0.2.1")]
    [InlineData("::ffff:10.0.0.1", "192.0.2.8, 192.0.2.7:4711, 10.0.0.2", "192.0.2.7")]
    [InlineData("10.0.0.1", "2001:db8::7", "2001:db8::7")]
    [InlineData("10.0.0.1", "[2001:db8::7]:4711", "2001:db8::7")]
    [InlineData("10.0.0.1", "192.0.2.7, unknown", "255.255.255.255")]
    public void Only_trusted_networks_name_the_client(string peer, string? header, string client) =>
        Assert.Equal(client, $"{ForwardedFor.ClientOf(IPAddress.Parse(peer), header, Trusted)}");

    [Fact]
    public void Nothing_that_a_client_claims_counts() => Gen.String[Gen.Char["0129.,: []f%"], 0, 40].Sample(static claim =>
        ForwardedFor.ClientOf(IPAddress.Parse("10.0.0.1"), claim, Trusted) is not null
        && $"{ForwardedFor.ClientOf(IPAddress.Parse("10.0.0.1"), $"{claim},192.0.2.7", Trusted)}" == "192.0.2.7");
}
