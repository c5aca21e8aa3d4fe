using Federation.Core.Importing;
using Kernel.Ids;
using Protocol.Transport.Clusters;

namespace Tests.Unit.Importing;

public sealed class ExcludedNamesTests
{
    [Fact]
    public void No_name_of_the_tenant_reaches_an_excluded_one_and_no_two_become_one()
    {
        var random = new Random(RandomSeed.Choose());
        string Text(params string[] parts) => string.Concat(random.GetItems(parts, random.Next(1, 5)));
        for (var run = 0; run < 5_000; run++)
        {
            var list = ExcludedNames.ListOf([Text("a", "b", "*", "?", ",", "group:", "t.", "\\", " ")]);
            var (names, name) = (new ImportedNames(new("t")) { Excluded = list }, $"t.{Text("a", "b", "t.")}");
            var onCluster = names.TopicToCluster(name);
            Assert.Equal((name, name), (names.TopicToFederation(onCluster), names.GroupToFederation(names.GroupToCluster(name))));
            Assert.True(onCluster.StartsWith("t.", StringComparison.Ordinal) || !new ExcludedNames(list).Contains(onCluster, true));
        }
    }

    [Theory]
    [InlineData("a-*, group:my group", true)]
    [InlineData("a,", false)]
    [InlineData("group:", false)]
    [InlineData("topic:a", false)]
    public void Patterns_are_checked(string text, bool isValid) =>
        Assert.Equal(isValid, new ExcludedNames(ExcludedNames.ListOf([text])).WhyInvalid() is null);

    [Theory]
    [InlineData("second", null, true)]
    [InlineData("second", "legacy._schemas", false)]
    [InlineData("legacy", null, false)]
    public void The_schema_ids_of_an_earlier_import_are_not_assigned_again(string tenant, string? excluded, bool isRefused)
    {
        var contents = new ClusterContents(1) { Topics = [new("_schemas", 1), new("legacy._schemas", 1)], Excluded = excluded };
        Assert.Equal(isRefused, ImportExclusions.WhyRefused(tenant, contents) is not null);
    }

    [Fact]
    public void An_import_is_refused_if_a_name_would_only_seem_excluded()
    {
        var contents = new ClusterContents(1) { Topics = [new("shop.a-test", 1)], Excluded = "*-test" };
        Assert.Null(ImportExclusions.WhyRefused("legacy", contents));
        Assert.NotNull(ImportExclusions.WhyRefused("shop", contents));
    }
}
