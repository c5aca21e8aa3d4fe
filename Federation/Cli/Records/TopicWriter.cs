using Confluent.Kafka;
using Federation.Cli.Records.Input;
using Kernel;

namespace Federation.Cli.Records;

/// <summary>Writes records with an idempotent Kafka producer.</summary>
internal sealed class TopicWriter : IRecordWriter
{
    private const int BatchBytes = 256 * 1024;
    private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(20);

    private readonly string _topic;
    private readonly IProducer<byte[]?, byte[]?> _producer;
    private readonly Lock _gate = new();
    private readonly WriteTally _tally = new();
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (InputPlace Place, Error Error)? _firstFailure;
    private Error? _cause;
    private bool _isClosed;

    /// <param name="maxBatchBytes">The topic's limit; null if it is not known.</param>
    public TopicWriter(GatewayAccess access, string topic, int? maxBatchBytes)
    {
        _topic = topic;
        var config = new ProducerConfig
        {
            EnableIdempotence = true,
            Acks = Acks.All,

            // A key gets the same partition as with Java's client, over HTTP and over gRPC.
            Partitioner = Partitioner.Murmur2Random,
            MessageTimeoutMs = (int)access.Timeout.TotalMilliseconds,

            // The topic decides how large a record may be.
            MessageMaxBytes = Limits.MaxInputRecordBytes,
            BatchSize = Math.Clamp((maxBatchBytes ?? int.MaxValue) / 2, 1, BatchBytes),

            // With librdkafka's 5 ms, a file leaves in small batches, which cost the brokers three times as much. The end does not wait.
            LingerMs = 50,
            QueueBufferingMaxKbytes = Limits.MaxInputRecordBytes / 1024,
            QueueBufferingMaxMessages = 20_000,
            DeliveryReportFields = "status",
        };
        _producer = KafkaErrors.Build(new ProducerBuilder<byte[]?, byte[]?>(access.Settings(config)).SetErrorHandler((_, error) =>
        {
            if (error.Code != ErrorCode.Local_AllBrokersDown)
            {
                Volatile.Write(ref _cause, error);
            }
        }).Build);
    }

    public Task Failed => _failed.Task;

    public long Written => _tally.Written;

    public bool Write(TopicRecord record, InputPlace place)
    {
        var message = new Message<byte[]?, byte[]?>
        {
            Key = record.Key,
            Value = record.Value,
            Timestamp = record.Timestamp is { } ms ? new(ms, TimestampType.CreateTime) : Timestamp.Default,
            Headers = record.Headers.Count == 0 ? null : [.. record.Headers.Select(static header => new Header(header.Name, header.Value))],
        };
        for (; ; Failed.Wait(PollTime))
        {
            lock (_gate)
            {
                if (_isClosed || _firstFailure is not null)
                {
                    return false;
                }

                try
                {
                    _producer.Produce(new TopicPartition(_topic, record.Partition ?? Partition.Any.Value), message, report => Count(place, report));
                    _tally.Sent++;
                    return true;
                }
                catch (KafkaException e) when (e.Error.Code != ErrorCode.Local_QueueFull)
                {
                    _tally.Sent++;
                    _tally.Refused++;
                    Fail(place, e.Error);
                }
                catch (KafkaException)
                {
                    // There is room again when a batch is acknowledged.
                }
            }
        }
    }

    public (WriteReport Report, CliException? Failure) Finish(CancellationToken cancel)
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        while (_producer.Flush(PollTime) > 0)
        {
            if (cancel.IsCancellationRequested)
            {
                _producer.Flush(TimeSpan.FromSeconds(1));
                break;
            }
        }

        lock (_gate)
        {
            var report = _tally.Report(_topic, _firstFailure?.Place);
            if (_firstFailure is not var (place, error))
            {
                return (report, null);
            }

            // These two errors do not say why.
            var cause = error.Code is ErrorCode.Local_MsgTimedOut or ErrorCode.Local_Fatal ? Volatile.Read(ref _cause) : null;
            return (report, KafkaErrors.Of(cause is null ? $"{place}" : $"{place}: {KafkaErrors.ReasonOf(error)}", cause ?? error));
        }
    }

    public void Dispose() => _producer.Dispose();

    private void Count(InputPlace place, DeliveryReport<byte[]?, byte[]?> report)
    {
        lock (_gate)
        {
            if (report.Error.IsError)
            {
                _tally.Refused += report.Status == PersistenceStatus.NotPersisted ? 1 : 0;
                Fail(place, report.Error);
                return;
            }

            _tally.Add(place, report.Partition.Value, report.Offset.Value);
        }
    }

    private void Fail(InputPlace place, Error error)
    {
        if (!(_firstFailure?.Place.Number < place.Number))
        {
            _firstFailure = (place, error);
        }

        _failed.TrySetResult();
    }
}
