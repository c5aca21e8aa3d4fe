using Kernel;

namespace Broker.Core.Coordinators;

/// <summary>Which partition of a coordinator's topic holds a group or transactional id. This is Kafka's rule, so each can use a log that the other wrote.</summary>
public static class CoordinatorPartition
{
    /// <summary>The partition of a key, from 0 to below <paramref name="partitionCount"/>.</summary>
    public static int Of(string key, int partitionCount)
    {
        Ensure.That(partitionCount > 0, "a topic has a partition");
        return (JavaHash(key) & int.MaxValue) % partitionCount;
    }

    /// <summary>java.lang.String.hashCode: a polynomial over the UTF-16 units.</summary>
    internal static int JavaHash(string text)
    {
        var hash = 0;
        foreach (var unit in text)
        {
            hash = unchecked((31 * hash) + unit);
        }

        return hash;
    }
}
