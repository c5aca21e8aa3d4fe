using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Kernel.Machines;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Importing;

/// <summary>
/// The procedure that finds topics with records in the formats before Kafka 0.11, which links do not copy. A topic's format is only ever
/// raised, so it reads the first batch of each partition. Create one for each search. Pure.
/// </summary>
internal sealed class OldFormatSearch(RegionMachine machine)
{
    public const string Problem = "records in the format before Kafka 0.11";
    public const string Remedy = "Let these records expire, delete them with kafka-delete-records.sh, or copy them to a new topic.";

    private const int MagicAt = 16;
    private const int LogsAtOnce = 8;
    private const int WaitMs = 500;
    private const short FetchVersion = 12;

    // A command waits for the plan.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    public SortedSet<string> Found { get; } = new(StringComparer.Ordinal);

    /// <summary>The topics with a partition that was not read in time.</summary>
    public SortedSet<string> Unread { get; } = new(StringComparer.Ordinal);

    public IEnumerable<RegionCall> Run(IEnumerable<string> names)
    {
        var (topics, deadline) = (names.Select(static name => new KafkaTopic(name)).ToList(), machine.Now + Timeout);
        yield return All.One(KafkaTopic.Find(topics));

        // If the time is not enough for all partitions, each topic should have had its first one read.
        var logs = topics.SelectMany(static topic => topic.Leaders.Select((_, i) => (Topic: topic, Index: i)))
            .OrderBy(static log => log.Index).ToList();
        var (starts, ends) = (logs.ToDictionary(static log => log, static _ => -1L), new Dictionary<(KafkaTopic, int), long>());
        yield return KafkaTopic.ReadOffsets(logs, LogPlace.Start, (topic, i, offset) => starts[(topic, i)] = offset);
        yield return KafkaTopic.ReadOffsets(logs, LogPlace.Committed, (topic, i, offset) => ends[(topic, i)] = offset);
        var filled = logs.Where(log => starts[log] < ends.GetValueOrDefault(log, long.MaxValue));
        yield return new All(filled.Select(log => Read(log.Topic, log.Index, starts[log], deadline)), LogsAtOnce);
    }

    private IEnumerable<RegionCall> Read(KafkaTopic topic, int partition, long start, Instant deadline)
    {
        var request = new FetchRequest { MinBytes = 1, MaxBytes = 1, MaxWaitMs = WaitMs, Topics = [new() { Topic = topic.Name }] };
        request.Topics[0].Partitions.Add(new() { Partition = partition, FetchOffset = start, PartitionMaxBytes = 1 });
        var fetch = new KafkaCall<FetchRequest, FetchResponse>(topic.Leaders[partition], request, FetchVersion) { MayFail = true };
        var isAsked = start >= 0 && machine.Now < deadline;
        yield return All.Calls(isAsked ? [fetch] : []);
        var answers = isAsked && fetch.Failure is null ? fetch.Answer.Responses : [];
        if (answers is not [{ Partitions: [{ Records.LengthBytes: > MagicAt } log] }])
        {
            Unread.Add(topic.Name);
        }
        else if (log.Records.Memory.Span[MagicAt] < RecordBatchHeader.CurrentMagic)
        {
            Found.Add(topic.Name);
        }
    }
}
