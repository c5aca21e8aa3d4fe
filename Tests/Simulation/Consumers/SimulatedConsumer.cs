using Broker.Core.Groups;
using Protocol.Wire;

namespace Tests.Simulation.Consumers;

/// <summary>
/// One life of a consumer's process in a <see cref="MixedGroupSimulation"/>. It reads the partitions that it owns from their committed offsets on, and commits what it has
/// processed. Its subclass speaks a group protocol, with one request at a time.
/// </summary>
internal abstract class SimulatedConsumer(MixedGroupSimulation world, string? instance)
{
    private readonly Dictionary<int, Term> _owned = [];
    private long? _request;

    public string? Instance => instance;

    public string MemberId { get; protected set; } = "";

    /// <summary>The member epoch, or the generation; -1 if it must not commit.</summary>
    public int Epoch { get; protected set; } = -1;

    public bool IsDead { get; private set; }

    /// <summary>It has been out of the group since it got its partitions, and does not know that yet.</summary>
    public bool IsZombie { get; set; }

    public IReadOnlyCollection<int> Owned => _owned.Keys;

    /// <summary>Whether it neither waits for the group nor has something to tell it.</summary>
    public abstract bool IsSettled { get; }

    protected MixedGroupSimulation World => world;

    protected long NextHeartbeatMs { get; set; }

    public void Die()
    {
        IsDead = true;
        Drop([.. Owned]);
    }

    /// <summary>The connection has broken, so no answer comes.</summary>
    public virtual void Disconnect()
    {
        _request = null;
        foreach (var term in _owned.Values)
        {
            term.IsFetching = false;
        }
    }

    /// <summary>Gives up its partitions, leaves the group and ends.</summary>
    public void Close()
    {
        Commit();
        Die();
        Leave();
    }

    /// <summary>The topic has more partitions.</summary>
    public virtual void OnTopicChanged()
    {
    }

    public void Act()
    {
        foreach (var (partition, term) in _owned.ToList())
        {
            if (term.Position is { } position)
            {
                term.Position = world.Process(partition, position);
            }
            else if (!term.IsFetching)
            {
                term.IsFetching = true;
                world.FetchOffset(partition, offset => term.Position = offset);
            }
        }

        if (world.Random.Chance(0.4))
        {
            Commit();
        }

        if (_request is null && !IsDead)
        {
            TalkToGroup();
        }
    }

    protected abstract void TalkToGroup();

    protected abstract void Leave();

    protected void Ask(Func<long, GroupInput> input, Action<GroupReply> onReply)
    {
        var request = _request = world.NextRequest;
        world.Send(input, reply =>
        {
            if (_request == request && !IsDead)
            {
                _request = null;
                onReply(reply);
            }
        });
    }

    protected void Take(IEnumerable<int> partitions)
    {
        foreach (var partition in partitions.Except(Owned).ToList())
        {
            world.OnTaken(this, partition);
            _owned.Add(partition, new());
        }
    }

    /// <summary>A commit of a partition that is given up may still be on its way.</summary>
    protected void Drop(List<int> partitions)
    {
        foreach (var partition in partitions)
        {
            if (_owned.Remove(partition, out var term) && term.Position is { } position && Epoch >= 0)
            {
                world.Delay(this, partition, position);
            }
        }

        IsZombie &= _owned.Count > 0;
    }

    protected void Commit()
    {
        foreach (var (partition, term) in _owned.Where(owned => owned.Value.Position is not null && Epoch >= 0).ToList())
        {
            world.Commit(this, partition, term.Position!.Value);
        }
    }

    protected static void Expect(ErrorCode error, params ErrorCode[] possible) => Invariant.Require("G5", possible.Contains(error), $"a consumer gets {error}, after which clients give up");

    /// <summary>The time for which it owns a partition.</summary>
    private sealed class Term
    {
        public long? Position { get; set; }

        public bool IsFetching { get; set; }
    }
}
