using System.Text;
using Federation.Cli;
using Federation.Core.Consumers;
using Protocol.Wire.Records;

namespace Tests.Unit.GroupOperations;

/// <summary>The headers of dead letters, and positions and times on the command line.</summary>
public sealed class DeadLetterTextTests
{
    private static readonly RecordHeader Trace = Header("traceparent", "00-1");

    private static readonly RecordHeader[] Connect =
    [
        Header("__connect.errors.topic", "orders"), Header("__connect.errors.partition", "3"), Header("__connect.errors.offset", "42"), Header("__connect.errors.connector.name", "s3"),
        Header("__connect.errors.exception.class.name", "DataException"), Header("__connect.errors.exception.message", "no schema"),
    ];

    private static readonly RecordHeader[] Streams =
    [
        Header("__streams.errors.topic", "orders"), Header("__streams.errors.partition", "3"), Header("__streams.errors.offset", "42"), Header("__streams.errors.exception", "Boom"),
    ];

    private static readonly RecordHeader[] Spring =
    [
        Header("kafka_dlt-original-topic", "orders"), new("kafka_dlt-original-partition", [0, 0, 0, 3]), new("kafka_dlt-original-offset", [0, 0, 0, 1, 0, 0, 0, 42]),
        Header("kafka_dlt-original-consumer-group", "billing"), Header("kafka_dlt-exception-message", "failed"),
    ];

    [Fact]
    public void All_four_formats_are_read_and_removed()
    {
        (RecordHeader[] Headers, DeadLetterOrigin Origin)[] letters =
        [
            ([.. new DeadLetter("orders", 3, 42, "billing", 5, "rejected").Headers()], new("kip-1191", "orders", 3, 42, "billing", 5, "rejected")),
            (Connect, new("connect", "orders", 3, 42, "connect-s3", null, "DataException: no schema")),
            (Streams, new("streams", "orders", 3, 42, null, null, "Boom")),
            (Spring, new("spring", "orders", 3, (1L << 32) + 42, "billing", null, "failed")),
        ];
        Assert.All(letters, static letter => Assert.Equal(letter.Origin, DeadLetterOrigin.Read([Trace, .. letter.Headers])));
        Assert.All(letters, static letter => Assert.Equal([Trace], DeadLetterOrigin.OriginalHeaders([Trace, .. letter.Headers])));
        Assert.Null(DeadLetterOrigin.Read([Trace]));
    }

    [Theory]
    [InlineData("spring-retry", "kafka_original-topic=orders kafka_original-partition=\0\0\0\u0003 kafka_exception-message=bad "
        + "kafka_original-topic=orders-retry-0 retry_topic-attempts=4 retry_topic-backoff-timestamp=1 kafka_dlt-original-consumer-group=g")]
    [InlineData("spring-cloud-stream", "x-original-topic=orders x-original-partition=\0\0\0\u0003 x-original-timestamp-type=CreateTime "
        + "x-exception-message=bad x-exception-stacktrace=at deliveryAttempt=3")]
    [InlineData("quarkus", "dead-letter-reason=bad dead-letter-cause=x dead-letter-topic=orders dead-letter-partition=3")]
    [InlineData("quarkus-retry", "delayed-retry-topic=orders_retry_1000 delayed-retry-reason=bad delayed-retry-topic=orders "
        + "delayed-retry-partition=3 delayed-retry-count=0 delayed-retry-count=1")]
    public void Frameworks_name_the_first_topic_and_their_retry_counts_are_removed(string format, string pairs)
    {
        RecordHeader[] own = [Trace, Header("x-original-url", "/pay")];
        RecordHeader[] headers = [.. pairs.Split(' ').Select(static pair => Header(pair.Split('=')[0], pair.Split('=')[1])), .. own];
        var origin = DeadLetterOrigin.Read(headers);
        Assert.Equal($"{format} orders 3 bad", $"{origin?.Format} {origin?.Topic} {origin?.Partition} {origin?.Message}");
        Assert.Equal(own, DeadLetterOrigin.OriginalHeaders(headers));
        Assert.Null(DeadLetterOrigin.Read(own));
    }

    [Fact]
    public void A_dead_letter_that_is_parked_again_comes_from_the_first_dead_letter_topic_and_keeps_its_headers()
    {
        RecordHeader[] headers = [.. Connect, .. new DeadLetter("dlq-s3", 0, 1, "repair", null, "parked").Headers()];
        Assert.Equal("dlq-s3", DeadLetterOrigin.Read(headers)!.Topic);
        Assert.Equal(Connect, DeadLetterOrigin.OriginalHeaders(headers));
    }

    [Fact]
    public void Random_headers_never_give_a_negative_position()
    {
        var random = new Random(RandomSeed.Choose());
        RecordHeader[] known = [.. Connect, .. Streams, .. Spring, Trace];
        byte[]? Value() => random.Next(4) switch
        {
            0 => null,
            1 => Encoding.UTF8.GetBytes($"{random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64)}"),
            _ => [.. Enumerable.Range(0, random.Next(10)).Select(_ => (byte)random.Next(256))],
        };
        for (var i = 0; i < 5000; i++)
        {
            var origin = DeadLetterOrigin.Read([.. random.GetItems(known, random.Next(12)).Select(header => header with { Value = Value() })]);
            Assert.False(origin?.Partition < 0 || origin?.Offset < 0);
        }
    }

    [Theory]
    [InlineData("2027-01-31T08:00:00Z", 0)]
    [InlineData("2027-01-31T09:00+01:00", 0)]
    [InlineData("2027-01-31 08:00:00.250Z", 250)]
    [InlineData("2h", -7_200_000)]
    public void A_time_has_a_zone_or_says_how_long_ago_it_was(string text, long afterMs)
    {
        var now = new DateTimeOffset(2027, 1, 31, 8, 0, 0, TimeSpan.Zero);
        Assert.Equal(now.ToUnixTimeMilliseconds() + afterMs, OffsetText.TimeMs(text, now));
    }

    [Theory]
    [InlineData("2027-01-31T08:00:00")]
    [InlineData("01/02/2027")]
    [InlineData("1800000000")]
    [InlineData("0")]
    public void A_time_that_could_mean_several_is_refused(string text) => Assert.Throws<CliException>(() => OffsetText.TimeMs(text, DateTimeOffset.UnixEpoch));

    [Fact]
    public void A_random_record_is_refused_or_means_what_it_says()
    {
        var (random, accepted) = (new Random(RandomSeed.Choose()), 0);
        string[] parts = ["orders", "", "7", "42", "-1", "1-2", "1.5", "2147483648", "99999999999999999999", "٣"];
        for (var i = 0; i < 3000; i++)
        {
            var text = string.Join(':', random.GetItems(parts, random.Next(1, 5)));
            try
            {
                var (topic, partition, offset) = OffsetText.Record(text);
                Assert.Equal(text, $"{topic}:{partition}:{offset}");
                accepted++;
            }
            catch (CliException e)
            {
                Assert.Equal(2, e.ExitCode);
            }
        }

        Assert.NotEqual(0, accepted);
    }

    private static RecordHeader Header(string name, string value) => new(name, Encoding.UTF8.GetBytes(value));
}
