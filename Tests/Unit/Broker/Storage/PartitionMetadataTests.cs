using System.Text;
using Broker.Node.Storage;

namespace Tests.Unit.Storage;

public class PartitionMetadataTests
{
    /// <summary>On a full disk, the note about a failed log is a line feed after the topic's id. After a power failure, it can be a zero.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("\0")]
    [InlineData("\0\n")]
    public void A_log_with_a_note_about_its_failure_still_belongs_to_its_topic(string note)
    {
        var topicId = Guid.NewGuid();
        byte[] file = [.. SegmentedLog.PartitionMetadata(topicId), .. Encoding.ASCII.GetBytes(note)];
        Assert.True(SegmentedLog.IsOf(file, topicId));
        Assert.False(SegmentedLog.IsOf(file, Guid.NewGuid()));
    }
}
