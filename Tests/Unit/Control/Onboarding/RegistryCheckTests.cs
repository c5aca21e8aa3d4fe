using Federation.Control.Onboarding;
using Protocol.Contracts.Control;

namespace Tests.Unit.Onboarding;

/// <summary>Whether a new tenant's credential works at the schema registries.</summary>
public sealed class RegistryCheckTests
{
    [Fact]
    public async Task A_password_does_not_go_through_a_proxy()
    {
        var credential = new IssuedCredential
        {
            Tenant = "acme", Name = "app", Principal = "app", Username = "acme.app", Password = "secret",
            Bootstrap = [], SecurityProtocol = "SASL_PLAINTEXT", Mechanism = "SCRAM-SHA-512",
        };
        var usesProxy = true;
        Assert.Empty(await RegistryCheck.RunAsync(credential, [], handler => usesProxy = handler.UseProxy, TimeSpan.FromSeconds(1), CancellationToken.None));
        Assert.False(usesProxy);
    }
}
