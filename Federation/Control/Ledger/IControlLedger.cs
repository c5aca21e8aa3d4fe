using Federation.Core.Homes;

namespace Federation.Control.Ledger;

/// <summary>
/// The federation's ledger: the image of everything committed, and the way to change it. The ledger may be in this process or on another machine. Thread-safe.
/// </summary>
public interface IControlLedger : IFederationView
{
    /// <summary>Whether the image has all changes that were made before this process started. A stored copy may lack a failover.</summary>
    internal bool HasCaughtUp => true;

    /// <summary>
    /// Executes a command on the node that decides for the ledger. When it returns, the change is durable and part of <see cref="IFederationView.Image"/>.
    /// Throws <see cref="IOException"/> when the ledger cannot be written or reached. The command may have been executed even then, so repeating a command must
    /// be harmless.
    /// </summary>
    ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default);
}
