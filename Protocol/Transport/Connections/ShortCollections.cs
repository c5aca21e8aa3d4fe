using System.Diagnostics;

namespace Protocol.Transport.Connections;

/// <summary>
/// Keeps the garbage collector's pauses short while thousands of clients connect or join a group. A pause takes time for each young object that is still in use. The
/// runtime collects after 6 MB or more, which is cheap when requests end soon. But connections and members stay, and one pause then stops all clients for tens of milliseconds.
/// So this asks for a collection after each few of them (docs/decisions/0013-floods.md). Thread-safe.
/// </summary>
internal static class ShortCollections
{
    /// <summary>So many connections or members have about 300 KB of objects.</summary>
    private const int NotesPerCollection = 64;

    /// <summary>After a collection, the process runs at least this many times as long before the next one is asked for.</summary>
    private const int RunsPerPause = 4;

    private static int _notes;
    private static long _notBefore;

    /// <summary>Notes that a connection or a request has begun that stays for long, or that such a request has ended.</summary>
    public static void Note()
    {
        if (Interlocked.Increment(ref _notes) % NotesPerCollection != 0)
        {
            return;
        }

        var began = Stopwatch.GetTimestamp();
        if (began >= Volatile.Read(ref _notBefore))
        {
            // Generation 1, too: otherwise the survivors would gather there for one long pause. If the runtime adds generation 2, it collects that in the background.
            GC.Collect(1, GCCollectionMode.Forced, blocking: false);
            var ended = Stopwatch.GetTimestamp();
            Volatile.Write(ref _notBefore, ended + (RunsPerPause * (ended - began)));
        }
    }
}
