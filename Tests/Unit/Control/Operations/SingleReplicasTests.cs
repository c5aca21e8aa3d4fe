using System.Collections.Immutable;
using Broker.Core.Metadata;
using Federation.Standalone.Parts;

namespace Tests.Unit.Operations;

/// <summary>What a cluster says at its start about topics from the time when it had one broker.</summary>
public sealed class SingleReplicasTests
{
    [Fact]
    public void Topics_with_one_replica_are_named_with_the_command_that_adds_replicas()
    {
        var old = TopicOf("demo.old", PartitionImage.On(1));
        var replicated = TopicOf("demo.new", PartitionImage.New([1, 2, 3], [1, 2, 3]));
        Assert.Matches("^topic demo.old has only one replica.*`fed cluster balance --replicas 3 --min-insync-replicas 2`", SingleReplicas.Describe([replicated, old], replicas: 3, minInSync: 2));
        Assert.Null(SingleReplicas.Describe([replicated], replicas: 3, minInSync: 2));
        Assert.Null(SingleReplicas.Describe([old], replicas: 1, minInSync: 1));
    }

    [Theory]
    [InlineData(3, 2, 1, true)]
    [InlineData(3, 2, 2, false)]
    [InlineData(3, 1, 1, false)]
    [InlineData(1, 2, 1, false)]
    public void A_cluster_that_acknowledges_with_fewer_replicas_than_configured_has_a_finding(int replicas, int configured, int present, bool hasFinding) =>
        Assert.Equal(hasFinding, SingleReplicas.Examine(replicas, configured, present) is not null);

    private static TopicImage TopicOf(string name, PartitionImage partition) => new(Guid.Empty, name, [partition], ImmutableSortedDictionary<string, string>.Empty);
}
