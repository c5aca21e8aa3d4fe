using Federation.Core.Links;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Sharing;

/// <summary>Converts the states of mirrors to and from the message between link processes.</summary>
internal static class MirrorMessages
{
    public static ProcessMirrors Write(IEnumerable<PartitionMirrorStatus> mirrors)
    {
        var message = new ProcessMirrors();
        var errors = new Dictionary<string, uint>(StringComparer.Ordinal);
        foreach (var mirror in mirrors)
        {
            if (message.Topics is not [.., var last] || last.Name != mirror.Topic || last.SourceRegion != mirror.SourceRegion)
            {
                message.Topics.Add(new ProcessMirrors.Types.Topic { Name = mirror.Topic, SourceRegion = mirror.SourceRegion });
            }

            var partition = new ProcessMirrors.Types.Partition
            {
                Index = mirror.Partition, State = (int)mirror.State, Fault = (int)mirror.Fault,
                SourceEnd = mirror.SourceLogEnd, CopyEnd = mirror.CopyLogEnd, LagMs = mirror.LagMs, SilentMs = mirror.SilentMs,
                IsFilling = mirror.IsFilling,
            };
            if (mirror.Error is { } error)
            {
                if (errors.TryAdd(error, (uint)errors.Count))
                {
                    message.Errors.Add(error);
                }

                partition.Error = errors[error];
            }

            message.Topics[^1].Partitions.Add(partition);
        }

        return message;
    }

    public static ProcessMirrors.Types.Figures Write(LinkFigures figures)
    {
        var message = new ProcessMirrors.Types.Figures { RecordBytes = figures.RecordBytes, WireBytes = figures.WireBytes };
        if (figures.RoundTripMs is { } roundTrip)
        {
            message.RoundTripMs = roundTrip;
        }

        return message;
    }

    public static LinkFigures Read(ProcessMirrors.Types.Figures message) =>
        new(message.RecordBytes, message.WireBytes, message.HasRoundTripMs ? message.RoundTripMs : null);

    /// <summary>A state that this version does not know counts as connecting.</summary>
    public static IEnumerable<PartitionMirrorStatus> Read(ProcessMirrors message, RegionId region) => message.Topics.SelectMany(topic => topic.Partitions.Select(p =>
        new PartitionMirrorStatus(
            topic.Name, p.Index, topic.SourceRegion, region.Name, Enum.IsDefined((MirrorState)p.State) ? (MirrorState)p.State : MirrorState.Connecting,
            p.SourceEnd, p.CopyEnd, p.LagMs, p.HasError && p.Error < message.Errors.Count ? message.Errors[(int)p.Error] : null)
        {
            Fault = (MirrorFault)p.Fault, SilentMs = p.SilentMs, IsFilling = p.IsFilling,
        }));
}
