using Federation.Core.Homes;
using Kernel.Ids;
using Tests.Harness;

namespace Tests.Unit.Homes;

public sealed class TopicChangesTests
{
    private static readonly RegionId[] Regions = [new("eu"), new("us"), new("ap")];

    /// <summary>The topics of the first tenant are sorted between those of the others.</summary>
    private static readonly TenantId[] Tenants = [new("acme"), new("acme-2"), new("acme2")];

    [Fact]
    public void Readers_of_changes_know_the_same_as_readers_of_all_topics()
    {
        var random = new Random(RandomSeed.Choose());
        var (inEu, homes, remote) = (new TopicSelection(static topic => topic.Home == Regions[0]), new TopicTally<RegionId>(static topic => [topic.Home]), RemoteHomes.None);
        var (images, seen) = (new List<FederationImage> { FederationImage.Empty }, FederationImage.Empty);
        for (var step = 0; step < 5000; step++)
        {
            // The first half has more steps than an image remembers. The second also returns to earlier images, and replaces all topics as a snapshot does.
            var isCalm = step < 2500;
            var image = isCalm || random.Next(20) > 0 ? images[^1] : images[^random.Next(1, 30)];
            var topic = Topic(Tenants[random.Next(Tenants.Length)], random.Next(5), Regions[random.Next(Regions.Length)]);
            images.Add(image = random.Next(20) switch
            {
                0 when !isCalm => image with { Topics = image.Topics.SetItem(topic.ClusterName, topic) },
                < 7 => image.WithoutTopic(topic.ClusterName),
                _ => image.WithTopic(topic),
            });
            if (random.Next(3) > 0)
            {
                continue;
            }

            var expected = seen.Topics.Keys.Union(image.Topics.Keys).Order(StringComparer.Ordinal)
                .Select(name => new TopicChange(name, seen.Topics.GetValueOrDefault(name), image.Topics.GetValueOrDefault(name)));
            Assert.Equal(expected.Where(static change => !ReferenceEquals(change.Before, change.After)), image.TopicsChangedSince(seen));
            Assert.Equal(image.Topics.Values.Where(static topic => topic.Home == Regions[0]), inEu.In(image));
            Assert.True(homes.In(image).SetEquals(image.Topics.Values.Select(static topic => topic.Home)));
            Assert.All(Tenants, tenant => Assert.Equal(image.Topics.Values.Where(topic => topic.Tenant == tenant), image.TopicsOf(tenant)));
            remote = RemoteHomes.Of(image, Regions[0], remote);
            foreach (var known in seen.Topics.Values.Concat(image.Topics.Values))
            {
                var mirrored = image.Topics.GetValueOrDefault(known.ClusterName) is { } present && present.Home != Regions[0] ? present : null;
                Assert.Same(mirrored, remote.Find(known.ClusterName, Guid.Empty));
                Assert.Same(mirrored?.HomeId == known.HomeId ? mirrored : null, remote.Find("", known.HomeId!.Value));
            }

            seen = image;
        }
    }

    [Fact]
    public void Finding_a_change_takes_as_little_memory_among_many_topics_as_among_few()
    {
        static long BytesAmong(int topics)
        {
            var before = Enumerable.Range(0, topics).Aggregate(FederationImage.Empty, static (image, i) => image.WithTopic(Topic(Tenants[0], i, Regions[0])));

            // As after a start from a snapshot.
            before = before with { Topics = before.Topics };
            var after = before.WithTopic(Topic(Tenants[0], 1, Regions[1]));
            var bytes = GC.GetAllocatedBytesForCurrentThread();
            var count = after.TopicsChangedSince(before).Count;
            bytes = GC.GetAllocatedBytesForCurrentThread() - bytes;
            Assert.Equal(1, count);
            return bytes;
        }

        var few = BytesAmong(10);
        Assert.InRange(BytesAmong(5000), 0, 2 * few);
    }

    private static FederatedTopic Topic(TenantId tenant, int number, RegionId home) =>
        new(tenant, $"topic-{number}", 1, home, [.. Regions.Where(region => region != home)], 1, System.Collections.Immutable.ImmutableSortedDictionary<string, string>.Empty)
        {
            HomeId = Guid.NewGuid(),
        };
}
