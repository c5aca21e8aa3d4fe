using Federation.Control.Groups;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Federation.Core.Health;
using Federation.Core.Homes;

namespace Tests.Unit.Grants;

public sealed class GroupTopicsTests
{
    private static readonly FederationImage Image = GrantRules.Apply(
        FederationImage.Empty, new FederationRecord.GrantSet(new("shop", "orders", Guid.Empty, "demo") { Alias = "in" }));

    private static readonly string[] Topics = ["demo.orders", "shop.orders", "shop.revoked"];

    private static readonly GroupLag Group = GroupTopics.Visible(
        new(
            "demo.g", GroupType.Classic, "Stable", 1,
            [
                .. Topics.Select(static topic => new PartitionLag(new(topic, 0), new(1), 3, new(LagStatus.Blocked, 2, 1, null, null, 0))
                {
                    Transaction = new(7, "writer"),
                }),
            ],
            Topics, [.. Topics.Select(static topic => new CrashLoop(new(topic, 0), 1, 1, true, 3, TimeSpan.Zero, "app", true))]),
        Image);

    [Fact]
    public void A_group_shows_neither_revoked_topics_nor_transactional_ids_of_the_owner()
    {
        var positions = GroupResources.Describe(Group, new("eu"), Image).Regions[0].Positions;

        Assert.Equal(["orders writer", "in "], positions.Select(static at => $"{at.Topic} {at.Transaction!.TransactionalId}"));
        Assert.Equal(4, Group.Total.Records);
    }

    [Fact]
    public void A_finding_has_the_alias() => Assert.Matches("offsets: orders:0:1, in:0:1[.]", GroupChecks.Of(Group)!.Evidence);

    [Fact]
    public void The_procedures_of_regions_get_the_names_on_the_cluster()
    {
        var offsets = GroupResources.OffsetsOf(new([GroupResources.Describe(Group, new("eu"), Image)], []), Image);

        Assert.Equal(["demo.orders", "shop.orders"], offsets.Select(static one => one.Partition.Topic));
    }
}
