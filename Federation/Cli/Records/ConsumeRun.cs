using Federation.Cli.Records.Passes;
using Kernel.Search;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>Prints the records of some topics to one output, and counts them. Several topics can be read at the same time.</summary>
internal sealed class ConsumeRun(GatewayAccess access, Stream output, Action<string> say)
{
    private readonly Lock _gate = new();
    private long _undecoded;

    public required string Format { get; init; }

    public bool IsTerminal { get; init; }

    public AvroJson Style { get; init; }

    /// <summary>Null: all records are printed.</summary>
    public RecordSearch? Search { get; init; }

    public long MaxCount { get; init; }

    /// <summary>Whether the topics of all regions of an active-active topic are read.</summary>
    public bool IsOfAllRegions { get; init; }

    public long Printed { get; private set; }

    /// <summary>How many records were searched without their schema.</summary>
    public long Undecoded => Interlocked.Read(ref _undecoded);

    /// <summary>Whether the topic is active-active, so that only one region's records were read.</summary>
    public bool IsOneRegionOfMany { get; private set; }

    public async Task RunAsync(ReadRequest request, CancellationToken cancel)
    {
        var topics = IsOfAllRegions ? await RegionalTopics.ChooseAsync(access, request.Topic, say, cancel)
            .ConfigureAwait(false) : [request.Topic];
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var options = new ParallelOptions { MaxDegreeOfParallelism = request.Follows ? int.MaxValue : 1, CancellationToken = stop.Token };
        try
        {
            await Parallel.ForEachAsync(topics, options, async (topic, ended) =>
            {
                await PrintAsync(request with { Topic = topic }, ended).ConfigureAwait(false);
                await (Printed < MaxCount ? Task.CompletedTask : stop.CancelAsync()).ConfigureAwait(false);
            }).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Enough records are printed, or the user has pressed Ctrl+C.
        }
    }

    private async Task PrintAsync(ReadRequest request, CancellationToken cancel)
    {
        var topic = request.Topic;
        using var reader = access.Http is { } http
            ? await PassReader.OpenAsync(http, request, Flush, say, cancel).ConfigureAwait(false)
            : new TopicReader(access, await ReadPlanner.PlanAsync(access, request, say, cancel).ConfigureAwait(false), Flush, say);
        if (!IsOfAllRegions && await RegionalTopics.IsCommonNameAsync(access, topic, cancel).ConfigureAwait(false))
        {
            IsOneRegionOfMany = true;
            say($"{topic} is active-active, so this reads what is written in {access.Place}. --all-regions reads all its records");
        }

        using var line = new MemoryStream();
        var decoder = new RecordDecoder(access.Schemas, topic, say, TimeProvider.System) { Style = Style };
        var printer = new RecordPrinter(line, Format, IsTerminal, topic, decoder) { ShowsTopic = IsOfAllRegions };
        try
        {
            while (Printed < MaxCount && await reader.ReadAsync(cancel).ConfigureAwait(false) is { } record)
            {
                if (Search is null || Search.Matches(await SearchedAsync(record, decoder, cancel).ConfigureAwait(false)))
                {
                    line.SetLength(0);
                    await printer.PrintAsync(record, cancel).ConfigureAwait(false);
                    Write(line);
                    reader.MarkPrinted();
                }
            }
        }
        catch (OperationCanceledException)
        {
            // It was waiting for a schema or for records.
        }
        catch (Exception e) when (e is CliException or SchemaLookupException)
        {
            Flush();
            throw;
        }

        reader.Commit();
    }

    private async ValueTask<SearchedRecord> SearchedAsync(TopicRecord record, RecordDecoder decoder, CancellationToken cancel)
    {
        var failures = decoder.Failures;
        var key = await decoder.DecodeAsync(record, "key", cancel).ConfigureAwait(false);
        var value = await decoder.DecodeAsync(record, "value", cancel).ConfigureAwait(false);
        Interlocked.Add(ref _undecoded, decoder.Failures > failures ? 1 : 0);
        return new(
            RecordPart.Of(key?.Json ?? record.Key), RecordPart.Of(value?.Json ?? record.Value),
            [.. record.Headers.Select(static header => (header.Name, RecordPart.Of(header.Value)))]);
    }

    private void Write(MemoryStream line)
    {
        lock (_gate)
        {
            if (Printed < MaxCount)
            {
                line.WriteTo(output);
                Printed++;
            }
        }
    }

    private void Flush()
    {
        lock (_gate)
        {
            output.Flush();
        }
    }
}
