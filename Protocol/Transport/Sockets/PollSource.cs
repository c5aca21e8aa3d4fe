using Protocol.Transport.Loops;

namespace Protocol.Transport.Sockets;

/// <summary>What a poller is asked to report of a socket. Failures are reported in any case where the platform can.</summary>
[Flags]
internal enum Interest
{
    None = 0,
    Read = 1,
    Write = 2,

    /// <summary>Only reported: the connection is broken or both sides have ended it. Nothing can be sent or will come any more.</summary>
    Broken = 4,
}

/// <summary>Told when a socket is ready. Called on the loop's thread; a spurious call is possible and must do no harm.</summary>
internal interface IReadySink
{
    /// <summary>See <see cref="LoopWork.Tenant"/>.</summary>
    string Tenant { get; }

    /// <param name="ready">What can be done without waiting. A broken socket is ready for everything.</param>
    void OnReady(Interest ready);
}

/// <summary>A socket that a <see cref="Poller"/> can watch. Owned by one loop: only its thread may touch it.</summary>
internal abstract class PollSource : LoopWork
{
    public override string Tenant => Sink?.Tenant ?? LoopTenants.Own;

    /// <summary>Who is told; set before the source is added to a poller.</summary>
    internal IReadySink? Sink { get; set; }

    /// <summary>The poller's place for it; -1 when it is not watched.</summary>
    internal int PollIndex { get; set; } = -1;

    /// <summary>What its owner wants to have reported.</summary>
    internal Interest Watched { get; set; }

    /// <summary>What was reported, and has not reached the sink yet.</summary>
    internal Interest Ready { get; set; }

    /// <summary>Whether the loop has it in line for a turn.</summary>
    internal bool IsDue { get; set; }

    /// <summary>See <see cref="Poller.Pause"/>.</summary>
    internal bool IsPaused { get; set; }

    /// <summary>Tells the sink what was reported.</summary>
    public sealed override void Run()
    {
        var ready = Ready;
        (Ready, IsDue) = (Interest.None, false);
        if (ready != Interest.None)
        {
            EventLoop.Current!.Poller.Resume(this);
            Sink?.OnReady(ready);
        }
    }

    /// <summary>Closes the socket. It must have been removed from its poller. May be called again.</summary>
    public abstract void Close();
}
