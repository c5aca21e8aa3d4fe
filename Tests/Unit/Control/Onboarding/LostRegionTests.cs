using Federation.Standalone.Parts;
using Kernel.Ids;

namespace Tests.Unit.Onboarding;

/// <summary>Which region continues to set up the tenants of a lost one.</summary>
public sealed class LostRegionTests
{
    [Theory]
    [InlineData("eu", true)]
    [InlineData("us", false)]
    [InlineData("witness", true)]
    [InlineData(null, false)]
    public void The_leader_continues_and_every_region_does_while_a_witness_leads(string? leader, bool continues) =>
        Assert.Equal(continues, ControlPart.ContinuesForOthers(new RegionId("eu"), leader, static other => other.Name == "us"));
}
