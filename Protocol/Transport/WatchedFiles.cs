namespace Protocol.Transport;

/// <summary>
/// What was read from some files, such as certificates or keys. If the files change, <see cref="Newest"/> reads them again, at most once a second. While the
/// changed files are not usable, the old content stays in use. Thread-safe.
/// </summary>
public sealed class WatchedFiles<T>
    where T : class
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private readonly IReadOnlyList<string> _paths;
    private readonly Func<T> _read;
    private readonly Action<T>? _renewed;
    private readonly Action<string> _refused;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private volatile T _newest;
    private long _checkedAt;
    private long _usableAt;
    private volatile string? _problem;

    // The files' state when they were read last, and when they were reported as unusable.
    private string _state;
    private string? _refusedState;

    /// <summary>Reads the files. Throws what <paramref name="read"/> throws.</summary>
    /// <param name="read">
    /// Reads all files. Throws <see cref="InvalidDataException"/>, <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> if they are not usable.
    /// </param>
    /// <param name="renewed">Gets the content of changed files; null if the caller does not need it.</param>
    /// <param name="refused">Gets the reason why changed files are not usable, once for each state of the files.</param>
    /// <param name="time">Null for the system's clock.</param>
    public WatchedFiles(IReadOnlyList<string> paths, Func<T> read, Action<T>? renewed, Action<string> refused, TimeProvider? time = null)
    {
        (_paths, _read, _renewed, _refused, _time) = (paths, read, renewed, refused, time ?? TimeProvider.System);
        _usableAt = _checkedAt = _time.GetTimestamp();
        _state = ReadState();
        _newest = read();
    }

    /// <summary>The content of the newest usable files.</summary>
    public T Newest
    {
        get
        {
            if (IsCheckDue)
            {
                Check();
            }

            return _newest;
        }
    }

    /// <summary>
    /// The same for files that grant access; null if they are not usable, after <see cref="Kernel.Limits.UnusableFileGraceMs"/>.
    /// The change that has damaged them may also have revoked something.
    /// </summary>
    public T? Trusted =>
        Problem is not null && _time.GetElapsedTime(Volatile.Read(ref _usableAt)).TotalMilliseconds > Kernel.Limits.UnusableFileGraceMs
            ? null
            : _newest;

    /// <summary>Why the files are not usable now; null if they are.</summary>
    public string? Problem
    {
        get
        {
            _ = Newest;
            return _problem;
        }
    }

    private bool IsCheckDue => _time.GetElapsedTime(Volatile.Read(ref _checkedAt)) >= CheckInterval;

    private void Check()
    {
        lock (_gate)
        {
            if (!IsCheckDue)
            {
                return;
            }

            Volatile.Write(ref _checkedAt, _time.GetTimestamp());
            var state = ReadState();
            if (state == _state)
            {
                (_usableAt, _problem, _refusedState) = (_checkedAt, null, null);
                return;
            }

            try
            {
                _newest = _read();
                (_state, _usableAt, _problem, _refusedState) = (state, _checkedAt, null, null);
                _renewed?.Invoke(_newest);
            }
            catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
            {
                // A certificate and its key may be replaced one after the other. So try again until they match.
                _problem = e.Message;
                if (state != _refusedState)
                {
                    _refusedState = state;
                    _refused(e.Message);
                }
            }
        }
    }

    /// <summary>Changes whenever one of the files changes.</summary>
    private string ReadState() => string.Join('|', _paths.Select(FileState.Of));
}
