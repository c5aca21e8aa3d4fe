using System.Threading.Channels;
using Federation.Cli.Records.Input;

namespace Federation.Cli.Records.Passes;

/// <summary>Writes records over HTTP. One request is sent at a time, with the records that have arrived, so they stay in order.</summary>
internal sealed class PassWriter : IRecordWriter
{
    private const int MaxQueuedRecords = 1000;
    private const int MaxRequestBytes = 1024 * 1024;

    private readonly Channel<(TopicRecord Record, InputPlace Place)> _queue =
        Channel.CreateBounded<(TopicRecord, InputPlace)>(MaxQueuedRecords);
    private readonly TaskCompletionSource<CliException> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly WriteTally _tally = new();
    private readonly string _topic;
    private readonly Task _sending;
    private InputPlace? _firstFailure;

    public PassWriter(RecordsClient client, string topic)
    {
        _topic = topic;
        _sending = SendAsync(client, _stop.Token);
    }

    public Task Failed => _failed.Task;

    public long Written => _tally.Written;

    public bool Write(TopicRecord record, InputPlace place)
    {
        while (!_queue.Writer.TryWrite((record, place)))
        {
            if (!_queue.Writer.WaitToWriteAsync().AsTask().GetAwaiter().GetResult())
            {
                return false;
            }
        }

        return true;
    }

    public (WriteReport Report, CliException? Failure) Finish(CancellationToken cancel)
    {
        _queue.Writer.TryComplete();
        using var interruption = cancel.Register(() => _stop.CancelAfter(TimeSpan.FromSeconds(1)));
        _sending.GetAwaiter().GetResult();
        return (_tally.Report(_topic, _firstFailure), Failed.IsCompleted ? _failed.Task.Result : null);
    }

    public void Dispose() => _stop.Dispose();

    private async Task SendAsync(RecordsClient client, CancellationToken cancel)
    {
        try
        {
            while (!Failed.IsCompleted && await _queue.Reader.WaitToReadAsync(cancel).ConfigureAwait(false))
            {
                var batch = TakeBatch();
                _tally.Sent += batch.Count;
                HttpRecord[] records = [.. batch.Select(static one => HttpRecord.Of(one.Record))];
                var outcome = await client.WriteAsync(_topic, records, cancel).ConfigureAwait(false);
                foreach (var (index, (_, place)) in batch.Index())
                {
                    Count(place, outcome.Offsets?.ElementAtOrDefault(index), outcome);
                }
            }
        }
        catch (OperationCanceledException)
        {
            _failed.TrySetResult(new("interrupted", ExitCode.Error));
        }
        finally
        {
            _queue.Writer.TryComplete();
        }
    }

    private List<(TopicRecord Record, InputPlace Place)> TakeBatch()
    {
        var (batch, bytes) = (new List<(TopicRecord, InputPlace)>(), 0L);
        while (batch.Count < MaxQueuedRecords && _queue.Reader.TryPeek(out var next))
        {
            bytes += next.Record.Bytes;
            if (bytes > MaxRequestBytes && batch.Count > 0)
            {
                break;
            }

            _queue.Reader.TryRead(out _);
            batch.Add(next);
        }

        return batch;
    }

    private void Count(InputPlace place, HttpOffset? result, HttpOutcome outcome)
    {
        if (result is { Partition: { } partition, Offset: { } offset })
        {
            _tally.Add(place, partition, offset);
            return;
        }

        _tally.Refused += outcome.MayBeWritten ? 0 : 1;
        _firstFailure ??= place;
        _failed.TrySetResult(new($"{place}: {result?.Error ?? outcome.Message}", outcome.Code == ExitCode.Ok
            ? ExitCode.Usage : outcome.Code));
    }
}
