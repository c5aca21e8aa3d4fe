using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Acls;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Importing;

/// <summary>
/// The procedure that finds what cannot be seen, mirrored, moved or moved back on a cluster of Apache Kafka. Its calls have the names
/// that they will have after the import. It changes nothing. Create one for each survey. Pure.
/// </summary>
internal sealed class ImportSurvey(RegionMachine machine, TenantId tenant)
{
    private const int LogsAtOnce = 8;
    private static readonly TimeSpan GapSearchTimeout = TimeSpan.FromSeconds(4);

    private readonly ImportNotes _notes = new();
    private readonly ClusterListing _listing = new(tenant);

    public IEnumerable<RegionCall> Run(ClusterContents contents, Action<ClusterContents> result)
    {
        yield return All.One(_listing.Read());
        var rights = new ClusterRights(_listing, isImported: true);
        yield return new All(
        [
            rights.Find(), CheckOffsetsLog(), Try("the format of records", CheckFormats()), Try("gaps and tiered storage", CheckLogs()),
            Try("WriteTxnMarkers", GapSupport.Ask(NoteMarkers)),
        ]);
        foreach (var right in rights.Missing)
        {
            _notes.Add(
                right.Text,
                right.Hides ? "Cannot be seen or copied: the federation's user lacks these rights."
                    : "The federation's user lacks these rights, so clients of the gateways lack them too.",
                $"Grant them, or leave the names out with --exclude. {ClusterRights.Caution}.");
        }

        _listing.StreamsGroups().ForEach(group => _notes.Add(
            $"group {group}", "Cannot use the gateways or be moved: streams groups are not supported.", ClusterListing.StreamsRemedy));
        var why = rights.WhyHidden() is { } hidden ? $"{hidden}. --exclude leaves names out, and --dry-run lists them all" : null;
        result(contents with { Obstacles = _notes.ToList(), WhyHidden = why });
    }

    private static string Subject(string topic) => $"topic {QualifiedName.Parse(topic).Name}";

    private void NoteUnchecked(string what) => _notes.Add(what, "Not checked.", "`fed tenant move --dry-run` checks these again.");

    private IEnumerable<RegionCall> Try(string what, IEnumerable<RegionCall> check)
    {
        var run = All.One(check) with { MayFail = true };
        yield return run;
        if (run.Failure is { } failure)
        {
            NoteUnchecked($"{what}: {failure.Message}");
        }
    }

    private void NoteMarkers(string? refusal)
    {
        if (refusal is not null)
        {
            _notes.Add(null, $"Cannot be moved back or failed back: {refusal}.", "Topics without such gaps are not affected.");
        }
    }

    private IEnumerable<RegionCall> CheckOffsetsLog()
    {
        var request = MetadataLookUp.Of([TenantNames.OffsetsTopic]);
        request.IncludeTopicAuthorizedOperations = true;
        var ask = new KafkaCall<MetadataRequest, MetadataResponse>(null, request, ClusterListing.MetadataVersion);
        yield return ask;
        var isHidden = ask.Answer.Topics.Exists(log => (ErrorCode)log.ErrorCode switch
        {
            ErrorCode.None => log.TopicAuthorizedOperations > 0 && (log.TopicAuthorizedOperations & (1 << (int)AclOperation.Read)) == 0,
            ErrorCode.UnknownTopicOrPartition => _listing.Groups.Count > 0,
            var error => error == ErrorCode.TopicAuthorizationFailed,
        });
        if (isHidden)
        {
            _notes.Add(
                $"Read on topic {TenantNames.OffsetsTopic}",
                "Without this right, links ask for all groups' offsets every second, and do not learn when they were committed.",
                "Grant it if the cluster allows that.");
        }
    }

    private IEnumerable<RegionCall> CheckFormats()
    {
        var search = new OldFormatSearch(machine);
        yield return All.One(search.Run(_listing.Topics));
        foreach (var topic in search.Found)
        {
            _notes.Add(Subject(topic), $"Cannot be mirrored or moved: these have {OldFormatSearch.Problem}.", OldFormatSearch.Remedy);
        }

        search.Unread.Except(search.Found).ToList().ForEach(topic => NoteUnchecked($"the format of records in {Subject(topic)}"));
    }

    private IEnumerable<RegionCall> CheckLogs()
    {
        var (all, deadline) = (new ClusterTopics(tenant, "the cluster", ClusterKind.ApacheKafka), machine.Now + GapSearchTimeout);
        yield return all.Read(withSettings: true);
        foreach (var topic in all.Topics.Values.Where(static topic => TieredTopics.IsOn(topic.Settings)))
        {
            _notes.Add(
                Subject(topic.Name), "These use tiered storage. A cluster without a store keeps all their records on its disks.",
                "Give it a store, or enough room, before a mirror or a move.");
        }

        yield return new All(all.Topics.Values.Select(topic => CheckOffsets(topic, deadline)), LogsAtOnce);
        all.RequireLeaders();
    }

    private IEnumerable<RegionCall> CheckOffsets(SampledTopic topic, Instant deadline)
    {
        var limits = new OffsetLimits(machine, () => machine.Now < deadline);
        yield return All.One(Try($"gaps in {Subject(topic.Name)}", [limits.Check([topic])]));
        if (limits.WhyExceeded is not null)
        {
            _notes.Add(
                Subject(topic.Name), "Cannot be copied to Apache Kafka again: too many offsets in a row have no record.",
                "Keep the old copy after a move, so that a move back can continue it. Or copy the records to a new topic.");
        }
    }
}
