using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;

namespace Tests.Unit.Control;

/// <summary>
/// A ledger without a disk. A command is complete when <see cref="Execute"/> returns, so tests can set the clock, and handlers of <see cref="Changed"/> can execute commands.
/// </summary>
internal sealed class MemoryLedger(Clock clock) : IControlLedger
{
    private readonly FederationLedger _ledger = new();
    private readonly Lock _gate = new();
    private volatile FederationImage _image = FederationImage.Empty;

    public MemoryLedger(Clock clock, FederationImage image)
        : this(clock) => _ledger.Return(_image = image);

    public event Action? Changed;

    public FederationImage Image => _image;

    /// <summary>The commands for which <see cref="ExecuteAsync"/> finds no quorum.</summary>
    public Func<FederationCommand, bool> Fails { get; set; } = static _ => false;

    public FederationReply Execute(FederationCommand command)
    {
        FederationReply reply;
        lock (_gate)
        {
            (var records, reply) = _ledger.Decide(command, clock.Now);
            if (records.Count == 0)
            {
                return reply;
            }

            foreach (var record in records)
            {
                _ledger.Apply(record);
            }

            _image = _ledger.Image;
        }

        Changed?.Invoke();
        return reply;
    }

    /// <summary>Goes back to a backup.</summary>
    public void Restore(FederationImage backup)
    {
        lock (_gate)
        {
            _ledger.Return(_image = backup);
        }

        Changed?.Invoke();
    }

    public ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
    {
        cancel.ThrowIfCancellationRequested();
        return Fails(command) ? ValueTask.FromException<FederationReply>(new IOException("no quorum")) : new(Execute(command));
    }
}
