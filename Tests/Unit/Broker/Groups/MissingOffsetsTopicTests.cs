using Broker.Core.Configs;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Groups;
using Broker.Node.Metadata;
using Broker.Node.Waiting;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Tests.Unit.Partitions;

namespace Tests.Unit.Groups;

/// <summary>No group has needed __consumer_offsets yet, and there is no controller that could create it.</summary>
public sealed class MissingOffsetsTopicTests
{
    /// <summary>Each attempt takes 10 s. If each request made its own, they would wait one after the other.</summary>
    [Fact]
    public async Task Requests_that_wait_at_the_same_time_share_one_attempt_to_create_the_topic()
    {
        await using var world = new PartitionWorld();
        using var wheel = new TimingWheel(Clock.System);
        using var metadata = new NoController();
        using var groups = new GroupCoordinator(world.Table, metadata, wheel, Clock.System, new GroupSettings(), NullLogger.Instance);
        var waiting = Enumerable.Range(0, 3).Select(_ => groups.EnsureTopicAsync().AsTask()).ToList();
        metadata.Reply.SetException(new IOException("no controller has answered"));
        Assert.All(await Task.WhenAll(waiting), static error => Assert.Equal(ErrorCode.CoordinatorNotAvailable, error));
        Assert.Equal(1, metadata.Commands);

        // There may be a controller now.
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, await groups.EnsureTopicAsync());
        Assert.Equal(2, metadata.Commands);
    }

    private sealed class NoController() : MetadataStore(ClusterImage.Empty, StaticBrokerConfigs.Default)
    {
        public TaskCompletionSource<ClusterReply> Reply { get; } = new();

        public int Commands { get; private set; }

        public override int ControllerId => -1;

        public override string? Trouble => null;

        public override ValueTask<ClusterReply> ExecuteAsync(ClusterCommand command)
        {
            Commands++;
            return new(Reply.Task);
        }

        public override void Dispose()
        {
        }
    }
}
