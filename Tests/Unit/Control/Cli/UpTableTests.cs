using Up = Federation.Standalone.Up;

namespace Tests.Unit.Cli;

/// <summary>The addresses that `fed up` prints.</summary>
public sealed class UpTableTests
{
    private static readonly Up.UpOptions Options = new() { Regions = [new("eu"), new("ap-south")], DataFolder = "data", PortOffset = 2000 };

    [Fact]
    public void They_fit_into_a_terminal() => Assert.Equal(
        """
        REGION    KAFKA (tenant demo)  HTTP             SCHEMA REGISTRY
        eu        127.0.0.1:11092      127.0.0.1:10080  127.0.0.1:10080/registry
        ap-south  127.0.0.1:11192      127.0.0.1:10180  127.0.0.1:10180/registry
        """.ReplaceLineEndings(),
        Up.UpRegions.Table(Options, isNarrow: true));

    [Fact]
    public void Scripts_get_whole_URLs() => Assert.Matches(
        @"\neu +127.0.0.1:11092 +127.0.0.1:21092 +http://127.0.0.1:10080 +http://127.0.0.1:10080/registry\r?\n",
        Up.UpRegions.Table(Options, isNarrow: false));
}
