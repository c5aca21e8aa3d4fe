using SchemaRegistry.Core.Keys;
using Xunit;

namespace Tests.Registry.Service;

public sealed class KmsSecretRulesTests
{
    [Theory]
    [InlineData("pwd", "x", true)]
    [InlineData("auth", "Bearer abc", true)]
    [InlineData("account.json", """{"private_key":"-----BEGIN PRIVATE KEY-----"}""", true)]
    [InlineData("auth", "kubernetes", false)]
    [InlineData("namespace", "payments", false)]
    public void A_secret_is_known_by_its_name_or_its_value(string name, string value, bool isSecret) =>
        Assert.Equal(isSecret, KmsSecrets.Among([KeyValuePair.Create(name, value)]).Contains(name));
}
