using Federation.Core.RegionControl;
using Kernel;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedure that gets a producer id on the target of a move for each of the source's transactional ids. No request can give a coordinator the old one. Gateways exchange
/// them afterwards: see <see cref="MovedProducers"/>. Create one for each attempt to switch.
/// </summary>
internal sealed class ProducerCopies(MoveRun run)
{
    private const int IdsAtOnce = 8;

    private readonly Dictionary<string, (long ProducerId, short Epoch)> _next = new(StringComparer.Ordinal);

    /// <summary>Asks only for the ids that an earlier call has not got.</summary>
    public All Prepare(IReadOnlyList<TransactionSample> source) => new(Chosen(source).Select(Prepare), IdsAtOnce) { Cluster = run.To };

    /// <summary>The notes for ids that were prepared, and have no open transaction.</summary>
    public List<MovedId> NotesOf(IReadOnlyList<TransactionSample> source) =>
        [.. Chosen(source).Select(id => new MovedId(QualifiedName.Parse(id.Id).Name, _next[id.Id].ProducerId, _next[id.Id].Epoch, FormersOf(id)))];

    private IEnumerable<TransactionSample> Chosen(IReadOnlyList<TransactionSample> source) =>
        source.Where(id => id is { ProducerId: >= 0, Id.Length: <= Limits.MaxTransactionalIdChars } && run.Bug != MoveBug.ProducersNotMoved)
            .OrderByDescending(static id => id.StartedMs).ThenBy(static id => id.Id, StringComparer.Ordinal).Take(TenantMoveLimits.MaxIds);

    /// <summary>If the id has not been used since the last move, its producer may still have what it had before that.</summary>
    private List<FormerProducer> FormersOf(TransactionSample id)
    {
        var earlier = run.Machine.Image.MovesOf(run.Machine.Region, run.Tenant.Name)!.Arrival.Ids.GetValueOrDefault(QualifiedName.Parse(id.Id).Name);
        var isIdle = earlier is not null && (earlier.ProducerId, earlier.Epoch) == (id.ProducerId, id.Epoch) && id.HasCommitted is null;
        return [.. (isIdle ? earlier!.Formers : []).Take(TenantMoveLimits.MaxFormerProducers - 1), new(id.ProducerId, id.Epoch, id.HasCommitted)];
    }

    /// <summary>All clusters of Apache Kafka count producer ids from 0. If the new one is the same, its epoch must be higher, or gateways would take it for the old one later.</summary>
    private IEnumerable<RegionCall> Prepare(TransactionSample id)
    {
        while (!_next.TryGetValue(id.Id, out var next) || FormersOf(id).Exists(former => former.ProducerId == next.ProducerId && former.Epoch >= next.Epoch))
        {
            _ = run.Move;
            var init = new InitProducer(id.Id, Math.Max(1, id.TimeoutMs));
            yield return init;
            _next[id.Id] = init.Result;
        }
    }
}
