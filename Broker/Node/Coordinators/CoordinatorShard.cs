using Broker.Node.Waiting;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Coordinators;

/// <summary>What a shard gets from its <see cref="CoordinatorRuntime{TShard}"/>.</summary>
/// <param name="Name">The name of the partition, for log messages.</param>
/// <param name="WhenStopped">
/// Called once if the shard stops after an error, but its log still accepts appends. Then a new shard must take over the log. Until then, requests get the error
/// COORDINATOR_LOAD_IN_PROGRESS.
/// </param>
internal sealed record ShardContext(ICoordinatorLog Log, string Name, TimingWheel Wheel, Clock Clock, ILogger Logger, Action<CoordinatorShard>? WhenStopped = null);

/// <summary>Owns the state of one partition of a coordinator's topic, for one leader epoch. This is the part that the runtime uses.</summary>
internal abstract class CoordinatorShard : WheelTimer
{
    /// <summary>The shard's log.</summary>
    public abstract ICoordinatorLog Log { get; }

    /// <summary>Whether the shard has stopped appending.</summary>
    public abstract bool HasStopped { get; }

    /// <summary>Loads the log in the background, then serves.</summary>
    public abstract void Open();

    /// <summary>Serves at once, because the log is new and therefore empty. So the first clients need not try again.</summary>
    public abstract void OpenNew();

    /// <summary>Stops the shard. All waiting and later requests get the error.</summary>
    public abstract void Close(ErrorCode error);
}
