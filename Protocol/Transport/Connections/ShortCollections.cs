using System.Diagnostics;

namespace Protocol.Transport.Connections;

/// <summary>
/// Keeps the garbage collector's pauses short while thousands of clients connect or join a group. A pause takes time for each young object that is still in use. The
/// runtime collects after 6 MB or more, which is cheap when requests end soon. But connections and members stay, and one pause then stops all clients for tens of milliseconds.
/// So this asks for a collection after each few of them (docs/decisions/0013-floods.md). Thread-safe.
/// </summary>
internal static class ShortCollections
{
    /// <summary>
    /// A collection follows after 24 to 40 calls of <see cref="Note"/>, which is about 150 KB of objects. The number varies, because a gateway and its broker see the
    /// same requests. With a fixed number, one would pause right after the other, and a client's request would wait for both.
    /// </summary>
    private const int FewestNotes = 24;
    private const int MostNotes = 40;

    /// <summary>After a collection, the process runs at least this many times as long before the next one is asked for.</summary>
    private const int RunsPerPause = 4;

    /// <summary>
    /// The runtime promotes the survivors of a collection only if they exceed about 6 % of the size of generation 0, which Runtime.props sets to 6 MB. Fewer survivors
    /// stay young, and each collection visits them again. Empty byte arrays raise the survivors above that limit. Each is under 85,000 bytes, so it starts in generation 0.
    /// </summary>
    private const int FillerArrays = 5;
    private const int FillerArrayBytes = 80_000;

    /// <summary>A reply leaves fewer survivors than a request or a connection, so this many replies count as one note.</summary>
    private const int RepliesPerNote = 4;

    private static int _replies;
    private static int _notesLeft = MostNotes;
    private static long _notBefore;

    /// <summary>Notes that a request which stayed for long has its reply.</summary>
    public static void NoteReply()
    {
        if (Interlocked.Increment(ref _replies) % RepliesPerNote == 0)
        {
            Note();
        }
    }

    /// <summary>Notes that a connection or a request has begun that stays for long.</summary>
    public static void Note()
    {
        // Only the thread that reaches zero collects. Until it has set the next number, other threads get negative values.
        if (Interlocked.Decrement(ref _notesLeft) != 0)
        {
            return;
        }

        Volatile.Write(ref _notesLeft, Random.Shared.Next(FewestNotes, MostNotes + 1));
        var began = Stopwatch.GetTimestamp();
        if (began >= Volatile.Read(ref _notBefore))
        {
            Collect();
            var ended = Stopwatch.GetTimestamp();
            Volatile.Write(ref _notBefore, ended + (RunsPerPause * (ended - began)));
        }
    }

    private static void Collect()
    {
        var filler = new byte[FillerArrays][];
        for (var i = 0; i < filler.Length; i++)
        {
            filler[i] = GC.AllocateUninitializedArray<byte>(FillerArrayBytes);
        }

        // Generation 1, too: otherwise the survivors would gather there for one long pause. This does not force the runtime to collect generation 2 in a pause.
        // Without compacting, the gaps between the survivors would be promoted with them, and the heap would grow twice as fast.
        GC.Collect(1, GCCollectionMode.Forced, blocking: true, compacting: true);
        GC.KeepAlive(filler);
    }
}
