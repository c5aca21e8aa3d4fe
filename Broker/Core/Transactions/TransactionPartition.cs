namespace Broker.Core.Transactions;

/// <summary>A partition to which a transaction writes. Sorted by topic, then by index.</summary>
public readonly record struct TransactionPartition(string Topic, int Index)
{
    /// <summary>The order in which records and responses list partitions.</summary>
    public static IComparer<TransactionPartition> Order { get; } = Comparer<TransactionPartition>.Create(
        static (a, b) => string.CompareOrdinal(a.Topic, b.Topic) is var order and not 0 ? order : a.Index.CompareTo(b.Index));

    public override string ToString() => $"{Topic}-{Index}";
}
