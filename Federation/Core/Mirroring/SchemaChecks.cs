using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>
/// The source's part of <see cref="SchemaOrder"/>: reads where a tenant's schema log ends after its records were fetched, and tells the
/// destination. Pushes do not wait for that. A log has one check at a time, which all pushes before it share. Pure; not thread-safe.
/// </summary>
internal sealed class SchemaChecks(RegionId region)
{
    private readonly List<string> _due = [];

    // By log: whether another check has to follow the one that runs.
    private readonly Dictionary<string, bool> _running = new(StringComparer.Ordinal);
    private long _last;

    /// <summary>Returns a number. Each check of the log with this number or a higher one begins after this call.</summary>
    public long Ask(string log)
    {
        if (_running.TryAdd(log, false))
        {
            _due.Add(log);
        }
        else
        {
            _running[log] = true;
        }

        return _last + 1;
    }

    /// <summary>Begins the checks that were asked for.</summary>
    public void Start(Outbox<SourceEffect> outbox)
    {
        foreach (var log in _due)
        {
            _running[log] = false;
            outbox.Add(new SourceEffect.ReadSchemaEnd(log, ++_last));
        }

        _due.Clear();
    }

    public void Finish(SourceInput.SchemaEndRead read, FederationImage image, Outbox<SourceEffect> outbox)
    {
        var need = SchemaOrder.NeedOf(image.Topics.GetValueOrDefault(read.Log), region, read.End) with { Error = read.Error };
        outbox.Add(new SourceEffect.SendSchemaNeed(read.Log, read.Check, need));
        if (_running.Remove(read.Log, out var isDue) && isDue)
        {
            Ask(read.Log);
        }
    }
}
