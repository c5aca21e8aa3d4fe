namespace Protocol.Transport.Sockets;

/// <summary>Waits until sockets are ready, by level: what was not taken is reported again. One per loop; only <see cref="Wake"/> may be called by other threads.</summary>
internal abstract class Poller : IDisposable
{
    /// <summary>One <see cref="Wait"/> may stop after so many sources.</summary>
    public const int MaxReports = 256;

    public void Add(PollSource source, Interest interest)
    {
        Insert(source, interest);
        source.Watched = interest;
    }

    public void Change(PollSource source, Interest interest)
    {
        source.Watched = interest;
        if (!source.IsPaused)
        {
            Modify(source, interest);
        }
    }

    /// <summary>What was reported of the source, and has not reached its sink yet, is dropped.</summary>
    public void Remove(PollSource source)
    {
        (source.Ready, source.IsPaused) = (Interest.None, false);
        if (source.PollIndex >= 0)
        {
            Delete(source);
            source.PollIndex = -1;
        }
    }

    /// <summary>Reports the source at most once more before <see cref="Resume"/>.</summary>
    public void Pause(PollSource source)
    {
        if (!source.IsPaused && source.PollIndex >= 0)
        {
            source.IsPaused = true;
            Modify(source, Interest.None);
        }
    }

    /// <summary>Watches the source again, if it was paused.</summary>
    public void Resume(PollSource source)
    {
        if (source.IsPaused)
        {
            source.IsPaused = false;
            Modify(source, source.Watched);
        }
    }

    /// <summary>Waits for at most so many milliseconds (-1: for ever) and reports what is ready. Returns true if further sources may be ready.</summary>
    public abstract bool Wait(int timeoutMs, Action<PollSource, Interest> report);

    /// <summary>Makes a waiting <see cref="Wait"/> return, or the next one if none waits.</summary>
    public abstract void Wake();

    public abstract void Dispose();

    /// <summary>Begins to watch the source, and sets its <see cref="PollSource.PollIndex"/>.</summary>
    protected abstract void Insert(PollSource source, Interest interest);

    /// <summary>Without an interest, a failure of the source is reported at most once.</summary>
    protected abstract void Modify(PollSource source, Interest interest);

    protected abstract void Delete(PollSource source);
}
