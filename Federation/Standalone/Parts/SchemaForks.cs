using Federation.Control;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Standalone.Regions;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Importing;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;

namespace Federation.Standalone.Parts;

/// <summary>
/// Carries out `fed moves reconcile` for forks of the schema logs whose home is this region. Registries would ignore appended records, so
/// the registry itself restores the schemas. Several registries may do that at once. Thread-safe.
/// </summary>
internal sealed class SchemaForks : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);

    private readonly RegionContext _context;
    private readonly Func<string, TenantRegistry> _registryOf;
    private readonly BackgroundLoop _loop;
    private FederationImage _seen;
    private volatile Finding[] _findings = [];

    public SchemaForks(RegionContext context, Func<string, TenantRegistry> registryOf)
    {
        (_context, _registryOf, _seen) = (context, registryOf, context.Ledger.Image);
        _loop = new("restoring schemas", RetryAfter, context.Clock, context.Logger("registry"));
        context.Ledger.Changed += OnLedgerChanged;
        _loop.Start(RunAsync);
    }

    /// <summary>The forks that cannot be reconciled at the moment.</summary>
    public IEnumerable<Finding> Findings => _findings;

    public ValueTask DisposeAsync()
    {
        _context.Ledger.Changed -= OnLedgerChanged;
        return _loop.DisposeAsync();
    }

    private void OnLedgerChanged()
    {
        var image = _context.Ledger.Image;
        if (image.TopicsChangedSince(Interlocked.Exchange(ref _seen, image)).Any(change => change.After is { } log && DueIn(log).Any()))
        {
            _loop.Wake();
        }
    }

    private IEnumerable<TopicFork> DueIn(FederatedTopic log) => log is { IsSchemaLog: true, Move: null } && log.Home == _context.Region
        ? log.Forks.Where(static fork => fork.State == ForkState.Reconciling)
        : [];

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        var findings = new List<Finding>();
        foreach (var (log, fork) in _context.Ledger.Image.Topics.Values.SelectMany(DueIn, static (log, fork) => (log, fork)))
        {
            try
            {
                await ReconcileAsync(log, fork, cancel).ConfigureAwait(false);
            }
            catch (IOException e)
            {
                findings.Add(FindingKind.ForkWaiting.About(
                    FindingSubject.Topic(log.ClusterName),
                    $"not all schemas of the fork {fork.Topic} can be restored: {e.Message}",
                    "The registry tries again. If the cause cannot be repaired, save the fork's records with a consumer, and discard it."));
            }
        }

        _findings = [.. findings];
        return findings.Count > 0 ? RetryAfter : Timeout.InfiniteTimeSpan;
    }

    private async Task ReconcileAsync(FederatedTopic log, TopicFork fork, CancellationToken cancel)
    {
        var range = fork.Remaining(fork.Ranges[0]);
        var commands = RestoreSchema.For(await ReadAsync(log, fork, range, cancel).ConfigureAwait(false));
        var replies = new List<RegistryReply>();
        foreach (var command in commands)
        {
            replies.Add((await _registryOf(log.Tenant.Name).ExecuteAsync(command, cancel).ConfigureAwait(false)).Reply);
        }

        if (replies.OfType<RegistryReply.Refused>().FirstOrDefault() is { } refused)
        {
            throw new IOException(refused.Error.Message);
        }

        var restored = replies.Count(static reply => reply is RegistryReply.Registered);
        var done = new ReconciledRange(range.Partition, restored, replies.Count - restored);
        var note = new FederationCommand.NoteReconciled(log.Tenant.Name, log.Name, ForkRules.KeyOf(log, fork), done) { Read = range };
        if (await _context.Ledger.ExecuteAsync(note.About(log), cancel).ConfigureAwait(false) is { Message: { } refusal })
        {
            throw new IOException(refusal);
        }
    }

    private async Task<List<RegistryRecord?>> ReadAsync(FederatedTopic log, TopicFork fork, OffsetRange range, CancellationToken cancel)
    {
        var keeper = _context.Federation.Peers.Find(fork.Region) ?? throw new IOException($"the address of {fork.Region} is unknown");
        var records = new List<SchemaLogRecord>();
        for (var offset = range.From; offset < range.To;)
        {
            var (batches, _) = await keeper.ReadForkAsync(fork.ClusterNameOf(log.Tenant), 0, offset, cancel).ConfigureAwait(false);
            var (next, _) = KafkaSchemaLog.Read(log.HomeId!.Value, batches, new(null), offset, records);
            offset = next > offset ? next : throw new IOException($"{fork.Region} has no records of it at offset {offset}");
        }

        return
        [
            .. records.Where(record => record.IsValid && record.Offset < range.To)
                .Select(static record => RecordCodec.Decode(record.Key, record.Value, record.TimestampMs)),
        ];
    }
}
