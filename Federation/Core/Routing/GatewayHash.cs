namespace Federation.Core.Routing;

/// <summary>Rendezvous hashing, with the same results in all processes and releases. The gateway with the greatest weight wins.</summary>
internal static class GatewayHash
{
    private const ulong First = 0xCBF29CE484222325;
    private const ulong Factor = 0x100000001B3;

    /// <summary>FNV-1a. The runtime's own hash differs between processes.</summary>
    public static ulong Of(string text, ulong seed = First)
    {
        foreach (var c in text)
        {
            seed = (seed ^ c) * Factor;
        }

        return seed;
    }

    public static ulong Of(string topic, int partition, ulong seed) => (Of(topic, seed) ^ (uint)partition) * Factor;

    /// <summary>A gateway's weight for a key does not depend on the other gateways.</summary>
    public static ulong Weight(ulong key, int nodeId)
    {
        // The finalizer of MurmurHash3: each bit of the input changes half of the result.
        var z = key ^ ((ulong)(uint)nodeId * 0x9E3779B97F4A7C15);
        z = (z ^ (z >> 33)) * 0xFF51AFD7ED558CCD;
        z = (z ^ (z >> 33)) * 0xC4CEB9FE1A85EC53;
        return z ^ (z >> 33);
    }
}
