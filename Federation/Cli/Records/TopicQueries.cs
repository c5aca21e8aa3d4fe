using System.Diagnostics;
using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Federation.Cli.Records;

/// <summary>
/// Asks a gateway about a topic before records are written or read. A producer or consumer would retry silently after a wrong address, password or name, so these errors
/// are found here. All methods throw <see cref="CliException"/>.
/// </summary>
internal sealed class TopicQueries : IDisposable
{
    /// <summary>A gateway answers these requests from memory.</summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly GatewayAccess _access;
    private readonly string _topic;
    private readonly IAdminClient _admin;
    private volatile Error? _cause;
    private volatile bool _isHopeless;

    public TopicQueries(GatewayAccess access, string topic)
    {
        (_access, _topic) = (access, topic);
        _admin = KafkaErrors.Build(new AdminClientBuilder(access.Settings(new()).Append(new("dotnet.cancellation.delay.max.ms", "10"))).SetErrorHandler((_, error) =>
        {
            if (error.Code != ErrorCode.Local_AllBrokersDown && !_isHopeless)
            {
                _cause = error;
            }

            _isHopeless |= error.Code is ErrorCode.Local_AllBrokersDown or ErrorCode.Local_Authentication;
        }).Build);
    }

    /// <summary>The number of the topic's partitions.</summary>
    public int CountPartitions(CancellationToken cancel)
    {
        // The call cannot be cancelled, and waits for its whole limit after the connection has failed. So the first attempts are short.
        var start = Stopwatch.GetTimestamp();
        for (var limit = RetryDelay; ; limit = TimeSpan.FromTicks(Math.Min(2 * limit.Ticks, AnswerLimit.Ticks / 4)))
        {
            try
            {
                var found = _admin.GetMetadata(_topic, limit).Topics is [var one] ? one : throw new KafkaException(ErrorCode.Local_BadMsg);
                return found.Partitions.Count > 0 ? found.Partitions.Count
                    : found.Error.Code == ErrorCode.UnknownTopicOrPart
                        ? throw new CliException(
                            $"there is no topic {_topic} in {_access.Place}. A topic is only in its home and its mirrors: if these are other regions, choose one with --region. "
                            + "See `fed topic list` and `fed topic create --help`.",
                            ExitCode.NotFound)
                    : throw KafkaErrors.Of($"topic {_topic}", found.Error);
            }
            catch (KafkaException e)
            {
                cancel.ThrowIfCancellationRequested();
                if (_isHopeless || Stopwatch.GetElapsedTime(start) > AnswerLimit || KafkaErrors.ExitCodeOf(e.Error) != ExitCode.Unreachable)
                {
                    var cause = _cause ?? e.Error;
                    var hint = cause.Code == ErrorCode.Local_Transport && !_access.Settings(new()).ContainsKey("security.protocol")
                        ? ". If it runs, it may need TLS or a password: use --credential" : "";
                    throw new CliException($"cannot use the gateway of {_access.Place}: {KafkaErrors.ReasonOf(cause)}{hint}", KafkaErrors.ExitCodeOf(cause));
                }
            }
        }
    }

    /// <summary>The topic's max.message.bytes; null if the credential may not read it.</summary>
    public async Task<int?> MaxBatchBytesAsync()
    {
        try
        {
            var found = await _admin.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = _topic }], new() { RequestTimeout = AnswerLimit }).ConfigureAwait(false);
            return int.TryParse(found[0].Entries.GetValueOrDefault("max.message.bytes")?.Value, CultureInfo.InvariantCulture, out var bytes) ? bytes : null;
        }
        catch (KafkaException)
        {
            return null;
        }
    }

    /// <summary>The offset in each of the partitions; negative if no record is as late as the time that was asked for.</summary>
    public async Task<Dictionary<int, long>> OffsetsAsync(IReadOnlyList<int> partitions, OffsetSpec which, IsolationLevel isolation, CancellationToken cancel)
    {
        var wanted = partitions.Select(partition => new TopicPartitionOffsetSpec { TopicPartition = new(_topic, partition), OffsetSpec = which }).ToList();
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(RetryDelay, cancel).ConfigureAwait(false))
        {
            try
            {
                var options = new ListOffsetsOptions { IsolationLevel = isolation, RequestTimeout = _access.Timeout < AnswerLimit ? _access.Timeout : AnswerLimit };
                var found = await _admin.ListOffsetsAsync(wanted, options).WaitAsync(cancel).ConfigureAwait(false);
                return found.ResultInfos.Select(static info => info.TopicPartitionOffsetError).ToDictionary(static at => at.Partition.Value, static at => at.Offset.Value);
            }
            catch (KafkaException e)
            {
                // The topic exists, so other errors than a denial come from partitions that are changing their leader.
                var error = (e as ListOffsetsException)?.Result.ResultInfos.Select(static info => info.TopicPartitionOffsetError.Error).FirstOrDefault(static one => one.IsError)
                    ?? e.Error;
                if (KafkaErrors.ExitCodeOf(error) == ExitCode.Denied || Stopwatch.GetElapsedTime(start) > _access.Timeout)
                {
                    throw KafkaErrors.Of($"cannot find the offsets of {_topic}", error);
                }

                RefreshLeaders();
            }
        }
    }

    /// <summary>The names of all topics that the client may see.</summary>
    public string[] ListTopics()
    {
        try
        {
            return [.. _admin.GetMetadata(AnswerLimit).Topics.Select(static topic => topic.Topic)];
        }
        catch (KafkaException e)
        {
            throw KafkaErrors.Of("cannot list the topics", e.Error);
        }
    }

    public void Dispose() => _admin.Dispose();

    /// <summary>librdkafka's admin client keeps the leaders and their epochs for minutes, also after a broker has refused them.</summary>
    private void RefreshLeaders()
    {
        try
        {
            _admin.GetMetadata(_topic, AnswerLimit / 4);
        }
        catch (KafkaException)
        {
            // The next attempt fails too, and asks again.
        }
    }
}
