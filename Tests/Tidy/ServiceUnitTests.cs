using Xunit;

namespace Tests.Tidy;

/// <summary>The systemd unit in deploy/.</summary>
public sealed class ServiceUnitTests
{
    [Theory]
    [InlineData("StateDirectoryMode=0700")]
    [InlineData("UMask=0077")]
    public void Other_users_of_the_machine_cannot_read_the_data(string setting) =>
        Assert.Contains(setting, Repository.Read("deploy/federation.service").ReplaceLineEndings("\n").Split('\n'));
}
