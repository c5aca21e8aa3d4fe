using System.Globalization;
using Federation.Core.Usage;
using Hosting.Durability;
using Kernel;

namespace Federation.Control.Usage;

/// <summary>
/// The usage sheets that a process has counted or copied, each in a file `DAY/REGION.RUN.VERSION.json`. The names alone say which versions it has. Sheets are in memory until they
/// are saved, so a full disk loses nothing while the process runs. Thread-safe.
/// </summary>
public sealed class UsageFolder
{
    private const string DayFormat = "yyyy-MM-dd";

    /// <summary>Two months, which is what a console shows.</summary>
    private const int MaxSummedDays = 62;

    private readonly string _path;
    private readonly Lock _gate = new();
    private readonly Dictionary<SheetId, long> _saved = [];
    private readonly Dictionary<SheetId, UsageSheet> _unsaved = [];
    private readonly Dictionary<SheetId, string> _damaged = [];
    private readonly Dictionary<DateOnly, IReadOnlyDictionary<(string Tenant, string Region), TenantUsage>> _sums = [];
    private long _changes;

    /// <summary>Finds the sheets in a folder, which need not exist. Files with other names are ignored. Throws <see cref="IOException"/>.</summary>
    public UsageFolder(string path)
    {
        _path = path;
        foreach (var file in Directory.Exists(path) ? Directory.EnumerateFiles(path, "*.json", SearchOption.AllDirectories) : [])
        {
            if (VersionOf(file) is { } found && Path.GetFullPath(PathOf(found.Id, found.Version)) == Path.GetFullPath(file))
            {
                _saved[found.Id] = Math.Max(found.Version, _saved.GetValueOrDefault(found.Id));
            }
        }
    }

    /// <summary>Rises with each sheet that it accepts.</summary>
    public long Changes => Interlocked.Read(ref _changes);

    /// <summary>Accepts a sheet, unless it has this version or a later one.</summary>
    public void Put(UsageSheet sheet)
    {
        lock (_gate)
        {
            if (sheet.IsLegal() && sheet.Version > (_unsaved.GetValueOrDefault(sheet.Id)?.Version ?? _saved.GetValueOrDefault(sheet.Id)))
            {
                _unsaved[sheet.Id] = sheet;
                _damaged.Remove(sheet.Id);
                _sums.Remove(sheet.Id.Day);
                Interlocked.Increment(ref _changes);
            }
        }
    }

    /// <summary>Writes the sheets that it has accepted since the last call. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.</summary>
    public void Save()
    {
        lock (_gate)
        {
            foreach (var sheet in _unsaved.Values.ToList())
            {
                var file = PathOf(sheet.Id, sheet.Version);
                Disk.CreateDirectory(Path.GetDirectoryName(file)!);
                Write(file, sheet);
                var earlier = _saved.GetValueOrDefault(sheet.Id);
                _saved[sheet.Id] = sheet.Version;
                _unsaved.Remove(sheet.Id);
                if (earlier > 0)
                {
                    File.Delete(PathOf(sheet.Id, earlier));
                }
            }
        }
    }

    /// <summary>Deletes the days that are no longer kept. It also keeps that many of the newest days, so a clock that is wrong by years deletes nothing.</summary>
    public void DeleteOld(DateOnly today)
    {
        lock (_gate)
        {
            foreach (var day in _saved.Keys.Select(static id => id.Day).Distinct().OrderDescending().Skip(Limits.UsageDays).Where(day => day < today.AddDays(-Limits.UsageDays)).ToList())
            {
                _saved.Keys.Where(id => id.Day == day).ToList().ForEach(id => _saved.Remove(id));
                _sums.Remove(day);
                Directory.Delete(FolderOf(day), recursive: true);
            }
        }
    }

    /// <summary>The sheets of some days, including the first and the last.</summary>
    public IReadOnlyList<SheetVersion> List(DateOnly from, DateOnly to)
    {
        lock (_gate)
        {
            return
            [
                .. _saved.Keys.Union(_unsaved.Keys).Where(id => id.Day >= from && id.Day <= to).Select(id => new SheetVersion(id, _unsaved.GetValueOrDefault(id)?.Version ?? _saved[id])),
            ];
        }
    }

    /// <summary>Those of some sheets that it has. One that cannot be read is no longer listed, so that another process's copy replaces it.</summary>
    public IReadOnlyList<UsageSheet> Read(IEnumerable<SheetId> ids)
    {
        lock (_gate)
        {
            return [.. ids.Select(id => _unsaved.GetValueOrDefault(id) ?? ReadSaved(id)).OfType<UsageSheet>()];
        }
    }

    /// <summary>What tenants have used on a day.</summary>
    public IReadOnlyDictionary<(string Tenant, string Region), TenantUsage> SumOf(DateOnly day)
    {
        lock (_gate)
        {
            if (!_sums.TryGetValue(day, out var sum))
            {
                if (_sums.Count >= MaxSummedDays)
                {
                    _sums.Clear();
                }

                _sums[day] = sum = UsageSheet.Sum(Read(List(day, day).Select(static sheet => sheet.Id)));
            }

            return sum;
        }
    }

    /// <summary>The sheets of some days that could not be read and were not replaced, with the reasons.</summary>
    public IReadOnlyList<(SheetId Id, string Problem)> Damaged(DateOnly from, DateOnly to)
    {
        lock (_gate)
        {
            return [.. _damaged.Where(sheet => sheet.Key.Day >= from && sheet.Key.Day <= to).Select(static sheet => (sheet.Key, sheet.Value))];
        }
    }

    private static SheetVersion? VersionOf(string file) =>
        DateOnly.TryParseExact(Path.GetFileName(Path.GetDirectoryName(file)), DayFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var day)
        && Path.GetFileName(file).Split('.') is [var region, var run, var number, _] && new SheetId(day, region, run) is var id && id.IsLegal()
        && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var version) && version > 0
            ? new(id, version)
            : null;

    /// <summary>Each attempt has another name. So a failed one must not leave its temporary file on a disk that is full already.</summary>
    private static void Write(string file, UsageSheet sheet)
    {
        try
        {
            Disk.ReplaceFile(file, UsageFile.Write(sheet));
        }
        catch (IOException)
        {
            File.Delete($"{file}.tmp");
            throw;
        }
    }

    private UsageSheet? ReadSaved(SheetId id)
    {
        if (!_saved.TryGetValue(id, out var version))
        {
            return null;
        }

        try
        {
            using var file = File.OpenRead(PathOf(id, version));
            return UsageFile.Read(file, new(id, version));
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            _saved.Remove(id);
            _damaged[id] = $"{PathOf(id, version)} cannot be read: {e.Message}";
            return null;
        }
    }

    private string FolderOf(DateOnly day) => Path.Combine(_path, day.ToString(DayFormat, CultureInfo.InvariantCulture));

    private string PathOf(SheetId id, long version) => Path.Combine(FolderOf(id.Day), $"{id.Region}.{id.Run}.{version}.json");
}
