using Federation.Core.Groups;
using Protocol.Contracts.Groups;

namespace Federation.Mirror.Groups;

/// <summary>Converts commits and positions to and from the messages between regions.</summary>
internal static class OffsetsMessages
{
    public static Commit ToMessage(GroupCommit commit) => new()
    {
        Group = commit.Group,
        Topic = commit.Topic,
        TopicId = commit.TopicId == Guid.Empty ? "" : commit.TopicId.ToString(),
        Partition = (uint)commit.Partition,
        Offset = commit.Offset,
        LeaderEpoch = commit.LeaderEpoch,
        Metadata = commit.Metadata,
        CommittedMs = commit.CommittedMs,
        IsShare = commit.IsShare,
        FencingEpoch = commit.FencingEpoch,
        LastFailover = commit.LastFailover,
    };

    public static GroupCommit Read(Commit commit) => new(commit.Group, commit.Topic, (int)commit.Partition, commit.Offset, commit.LeaderEpoch, commit.Metadata, commit.CommittedMs)
    {
        TopicId = Guid.TryParse(commit.TopicId, out var id) ? id : Guid.Empty,
        IsShare = commit.IsShare,
        FencingEpoch = commit.FencingEpoch,
        LastFailover = commit.LastFailover,
    };

    public static IEnumerable<Position> ToMessages(IReadOnlyDictionary<int, ReadPosition> positions)
    {
        foreach (var (partition, position) in positions)
        {
            var message = new Position { Partition = (uint)partition, Offset = position.Offset, ReadUntilMs = position.ReadUntilMs };
            if (position.LastEpoch is { } epoch)
            {
                message.LastEpoch = epoch;
            }

            yield return message;
        }
    }

    public static ReadPosition Read(Position position) => new(position.Offset, position.ReadUntilMs) { LastEpoch = position.HasLastEpoch ? position.LastEpoch : null };
}
