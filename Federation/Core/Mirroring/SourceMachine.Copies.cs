using Kernel.Machines;

namespace Federation.Core.Mirroring;

// Tells the leaders of partitions with rpo.max up to which offsets the destination has copied them, because producers wait for these copies.
public sealed partial class SourceMachine
{
    private readonly HashSet<SourcePartition> _copiesDue = [];

    // Called when the destination has copied more of a partition, or when the partition has a new leader.
    private void CopyDue(SourcePartition partition)
    {
        if (partition.Topic.HasRpo && settings.NotesCopies)
        {
            _copiesDue.Add(partition);
        }
    }

    // With each heartbeat, sends the offsets of all partitions again, because a broker may have restarted or missed the last message.
    private void TellCopies(Outbox<SourceEffect> outbox)
    {
        if (_heartbeatAt <= _now && settings.NotesCopies)
        {
            _copiesDue.UnionWith(_topics.Values.Where(t => t.HasRpo).SelectMany(t => t.Partitions));
        }

        if (_copiesDue.Count == 0)
        {
            return;
        }

        var byKafka = _copiesDue.Where(static p => p is { IsWanted: true, AheadSince: null, Leader: >= 0, CopiedEnd: >= 0 })
            .ToLookup(p => _image.Topics.GetValueOrDefault(p.Topic.Name)?.IsOnKafka(region) == true);

        // A mirror that ends above the home's log has other records.
        foreach (var some in byKafka[true].Where(static p => p.CopiedEnd <= p.HighWatermark).GroupBy(static p => p.Topic))
        {
            var (name, id) = (some.Key.Name, some.Key.Id);
            outbox.Add(new SourceEffect.ConfirmCopies(
                name, new(id, _image.Topics[name].HomeSince), [.. some.Select(p => new CopiedEnd(id, p.Index, p.CopiedEnd))]));
        }

        foreach (var broker in byKafka[false].GroupBy(static p => p.Leader))
        {
            outbox.Add(new SourceEffect.NoteCopies(broker.Key, [.. broker.Select(p => new CopiedEnd(p.Topic.Id, p.Index, p.CopiedEnd))]));
        }

        _copiesDue.Clear();
    }
}
