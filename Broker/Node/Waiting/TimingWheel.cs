using System.Runtime.CompilerServices;
using Hosting;

namespace Broker.Node.Waiting;

/// <summary>
/// All timeouts of the node. Each timer always uses the same <see cref="WheelShard"/>, so that event loops rarely wait for the same lock.
/// Different timers may be called at the same time. Thread-safe.
/// </summary>
public sealed class TimingWheel : IDisposable
{
    private readonly WheelShard[] _shards;

    public TimingWheel(Clock clock)
        : this(clock, shards: 1)
    {
    }

    internal TimingWheel(Clock clock, int shards) => _shards = [.. Enumerable.Range(0, shards).Select(_ => new WheelShard(clock))];

    /// <summary>Timers that are waiting.</summary>
    public int Count => _shards.Sum(static shard => shard.Count);

    /// <summary>
    /// Calls the timer after at least <paramref name="delay"/> (not positive: as soon as possible; over a year: after a year). A timer
    /// that is waiting is moved.
    /// </summary>
    public void Schedule(WheelTimer timer, TimeSpan delay) => ShardOf(timer).Schedule(timer, delay);

    /// <summary>Calls the action after at least <paramref name="delay"/>; the returned timer can be cancelled.</summary>
    public WheelTimer Schedule(TimeSpan delay, Action action)
    {
        var timer = new ActionTimer(action);
        Schedule(timer, delay);
        return timer;
    }

    /// <summary>
    /// Cancels a timer. Returns true if it was waiting; then it will not be called. Returns false if it was never scheduled, or if it has
    /// been called or is being called now.
    /// </summary>
    public bool Cancel(WheelTimer timer) => ShardOf(timer).Cancel(timer);

    /// <summary>Stops. Timers that wait are never called.</summary>
    public void Dispose() => Array.ForEach(_shards, static shard => shard.Dispose());

    private WheelShard ShardOf(WheelTimer timer) =>
        _shards.Length == 1 ? _shards[0] : _shards[(uint)RuntimeHelpers.GetHashCode(timer) % _shards.Length];

    private sealed class ActionTimer(Action action) : WheelTimer
    {
        protected internal override void OnTimer() => action();
    }
}
