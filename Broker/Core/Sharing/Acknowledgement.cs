namespace Broker.Core.Sharing;

/// <summary>What a member says about a record that it has acquired. The numbers are those of the protocol.</summary>
public enum AcknowledgeType : sbyte
{
    /// <summary>There is no record at the offset.</summary>
    Gap = 0,

    /// <summary>The record was processed.</summary>
    Accept = 1,

    /// <summary>The record should be delivered again.</summary>
    Release = 2,

    /// <summary>The record cannot be processed.</summary>
    Reject = 3,

    /// <summary>The member needs more time (KIP-1222).</summary>
    Renew = 4,
}

/// <summary>A member's answer about consecutive records.</summary>
public readonly record struct Acknowledgement(long First, long Last, AcknowledgeType Type)
{
    /// <summary>Reads the batches of a request's partition. Each has one type for all its records, or one for each. Returns why they are invalid; null if they are valid.</summary>
    /// <param name="mayRenew">Whether the request says that it renews locks.</param>
    public static string? Read(IEnumerable<(long First, long Last, List<sbyte> Types)> batches, bool mayRenew, out List<Acknowledgement> read)
    {
        read = [];
        foreach (var (first, last, types) in batches)
        {
            if (first < 0 || last < first || last == long.MaxValue || (read.Count > 0 && first <= read[^1].Last))
            {
                return "The offsets of acknowledgements must rise, and must not overlap.";
            }

            if (types.Count == 0 || (types.Count > 1 && types.Count - 1 != last - first))
            {
                return "An acknowledgement needs one type, or one for each offset.";
            }

            for (var i = 0; i < types.Count; i++)
            {
                var next = new Acknowledgement(first + i, types.Count == 1 ? last : first + i, (AcknowledgeType)types[i]);
                if (!Enum.IsDefined(next.Type) || (next.Type == AcknowledgeType.Renew && !mayRenew))
                {
                    return $"{types[i]} is not a type of acknowledgement that this request may have.";
                }

                if (i > 0 && read[^1].Type == next.Type)
                {
                    read[^1] = read[^1] with { Last = next.Last };
                }
                else
                {
                    read.Add(next);
                }
            }
        }

        return null;
    }
}

/// <summary>A batch of the log.</summary>
/// <param name="IsDeliverable">False for a marker, and for records of an aborted transaction that the group must not read.</param>
public readonly record struct LoggedBatch(long First, long Last, bool IsDeliverable = true);

/// <summary>Consecutive records that a member has acquired.</summary>
/// <param name="DeliveryCount">1 for the first delivery.</param>
public readonly record struct AcquiredRecords(long First, long Last, short DeliveryCount);
