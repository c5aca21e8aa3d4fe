using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Cli.Records.Input;

namespace Federation.Cli.Records;

/// <summary>The records that `fed produce` has written to one partition. Those of other producers can be in between.</summary>
internal sealed record WrittenPartition(int Partition, long Records, long FirstOffset, long LastOffset);

/// <summary>What `fed produce` has written.</summary>
/// <param name="Written">Records that the cluster has acknowledged.</param>
/// <param name="Failed">Records that were sent, and are not stored.</param>
/// <param name="Unknown">Records that were sent without an answer. They may be stored.</param>
internal sealed record WriteReport(string Topic, long Written, long Failed, long Unknown, WrittenPartition[] Partitions)
{
    /// <summary>The first record of the input that has failed; null if none has.</summary>
    [JsonIgnore]
    public InputPlace? FirstFailure { get; init; }

    /// <summary>The number in the input of the last record that is written.</summary>
    [JsonIgnore]
    public long LastWritten { get; init; }

    /// <summary>After an error, says which part of the input is in the topic.</summary>
    public string DescribePart()
    {
        var written = Written == 0 ? (Unknown == 0 ? "Nothing was written" : "No record was acknowledged")
            : LastWritten == Written ? $"The first {(Written == 1 ? "record was" : $"{Written} records were")} written"
            : $"{Written} of the first {LastWritten} records were written{(FirstFailure is { Number: > 1 } first ? $", among them all before record {first.Number}" : "")}";
        return Unknown > 0 ? $"{written}; {RecordCommands.Records(Unknown)} got no answer, and may be stored too" : Written == 0 ? written : $"{written}, and no others";
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(WriteReport))]
internal sealed partial class WriteReportJson : JsonSerializerContext;
