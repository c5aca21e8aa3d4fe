using System.Collections.Immutable;

namespace Federation.Core.Links;

/// <summary>
/// Divides a topic's partitions among processes, by rendezvous hashing with a bound on each process's load. So a topic is spread evenly, and few partitions change
/// their owner when a process comes or goes. All releases must give the same answers. Pure.
/// </summary>
internal static class PartitionOwners
{
    /// <summary>The owner of each partition. No process gets more than the number of partitions divided by that of the processes, rounded up.</summary>
    /// <param name="processes">At least one; their order does not matter.</param>
    public static string[] Of(string topic, int partitions, ImmutableArray<string> processes)
    {
        var owners = new string[partitions];
        var (seeds, loads) = (processes.Select(process => Hash(Hash(0, topic), process)).ToArray(), new int[processes.Length]);
        var most = (partitions + processes.Length - 1) / processes.Length;
        for (var partition = 0; partition < partitions; partition++)
        {
            var (best, highest) = (-1, 0UL);
            for (var i = 0; i < seeds.Length; i++)
            {
                if (loads[i] < most && Mix(seeds[i] + (ulong)partition) is var score && (best < 0 || score > highest))
                {
                    (best, highest) = (i, score);
                }
            }

            loads[best]++;
            owners[partition] = processes[best];
        }

        return owners;
    }

    private static ulong Hash(ulong seed, string text) => text.Aggregate(Mix(seed), static (hash, c) => Mix(hash ^ c));

    // The output function of SplitMix64.
    private static ulong Mix(ulong value)
    {
        unchecked
        {
            value += 0x9E3779B97F4A7C15;
            value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
            value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
            return value ^ (value >> 31);
        }
    }
}
