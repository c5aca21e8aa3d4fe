using System.Globalization;

namespace Federation.Cli.Records;

/// <summary>Reads the records of one topic. One owner. Members throw <see cref="CliException"/>.</summary>
internal interface IRecordReader : IDisposable
{
    /// <summary>The next record; null at the end. When it is cancelled, it returns null or throws.</summary>
    ValueTask<TopicRecord?> ReadAsync(CancellationToken cancel);

    /// <summary>Says that the last record is in the output, so a group may commit it.</summary>
    void MarkPrinted();

    /// <summary>Flushes the output, and commits what is printed.</summary>
    void Commit();
}

/// <summary>Which records of a topic the user wants.</summary>
/// <param name="Partitions">The values of --partition.</param>
internal sealed record ReadRequest(string Topic, ReadStart From, string[] Partitions, bool Follows, bool IsUncommitted, string? Group)
{
    /// <param name="count">How many partitions the topic has.</param>
    public List<int> PartitionsOf(int count)
    {
        var texts = Partitions.SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries));
        return [.. Partitions is [] ? Enumerable.Range(0, count) : texts.Select(Parse).Distinct()];

        int Parse(string text)
        {
            if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                throw new CliException($"--partition {text}: a number is expected", ExitCode.Usage);
            }

            return number < count ? number : throw new CliException(RecordCommands.NoPartition(Topic, number, count), ExitCode.NotFound);
        }
    }
}
