namespace Protocol.Wire.Records;

/// <summary>Arithmetic of the producers' sequence numbers, which run from 0 to int.MaxValue and begin again (KIP-98).</summary>
public static class Sequences
{
    /// <summary>
    /// The log start offset with which Federation's brokers answer OUT_OF_ORDER_SEQUENCE_NUMBER if the log has never had records. Such a
    /// batch is accepted when its producer repeats it. Clients do not read this field after that error, but gateways do.
    /// </summary>
    public const long StartOfUnwrittenLog = -2;

    /// <summary>The sequence <paramref name="count"/> (0 or above) records after <paramref name="sequence"/>.</summary>
    public static int Add(int sequence, int count) => (int)(((long)sequence + count) & int.MaxValue);

    /// <summary>The sequence <paramref name="count"/> (0 or above) records before <paramref name="sequence"/>.</summary>
    public static int Subtract(int sequence, int count) => (int)(((long)sequence - count) & int.MaxValue);

    /// <summary>Whether <paramref name="next"/> directly follows <paramref name="last"/>.</summary>
    public static bool IsNext(int last, int next) => next == Add(last, 1);
}
