using Federation.Core.Connections;
using Federation.Gateway.Quotas;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Tests.Unit.Gateway;

/// <summary>How the gateway applies quota verdicts.</summary>
public class QuotaGateTests
{
    [Fact]
    public async Task A_quota_is_asked_before_the_request_is_forwarded_and_again_with_the_size_of_the_answer()
    {
        var gate = new Gate();
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        await using var client = await door.ConnectAsync("default-metadata");
        var answer = await Door.CallAsync(client, ApiKey.Metadata, 12, new MetadataRequest { Topics = [] });

        Assert.Equal("demo", gate.Subject.Tenant.Name);
        Assert.Equal("ANONYMOUS", gate.Subject.Principal);
        Assert.Equal((ApiKey.Metadata, (short)12, "default-metadata"), (gate.Asked[0].Api, gate.Asked[0].Version, gate.Asked[0].ClientId));
        Assert.True(gate.Asked[0].Bytes > 8);
        Assert.Equal([answer.Length], gate.AnswerBytes);
    }

    [Fact]
    public async Task The_answer_says_for_how_long_the_client_is_throttled_and_the_next_request_waits_for_that_time()
    {
        var gate = new Gate { Verdict = QuotaVerdict.Admit(TimeSpan.FromMilliseconds(30)), Later = TimeSpan.FromMilliseconds(70) };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        await using var client = await door.ConnectAsync("default-metadata");
        var since = Environment.TickCount64;
        var answer = await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [] });
        Assert.Equal(70, answer.ThrottleTimeMs);
        await Door.CallAsync<MetadataResponse>(client, 12, new MetadataRequest { Topics = [] });
        Assert.True(Environment.TickCount64 - since >= 70, "the second request was read while the connection was throttled");
    }

    [Fact]
    public async Task A_refused_request_is_not_forwarded_and_names_the_reason()
    {
        var gate = new Gate { Verdict = QuotaVerdict.Refuse(ErrorCode.ThrottlingQuotaExceeded, "too many topics") };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<CreateTopicsResponse>(client, 7, new CreateTopicsRequest { Topics = [new() { Name = "a" }] });
        Assert.Equal(("a", (short)ErrorCode.ThrottlingQuotaExceeded, "too many topics"), (answer.Topics[0].Name, answer.Topics[0].ErrorCode, answer.Topics[0].ErrorMessage));
        Assert.DoesNotContain(broker.Requests, r => r.Key == ApiKey.CreateTopics);
    }

    [Fact]
    public async Task A_batch_does_not_overtake_one_that_the_quota_has_refused()
    {
        var gate = new Gate { Verdict = QuotaVerdict.Refuse(ErrorCode.NotEnoughReplicas, "too much was written") };
        await using var broker = new FakeBroker { Answer = static r => new(PassingTests.Produced((ProduceRequest)r.Message)) };
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        await using var client = await door.ConnectAsync();
        Assert.Equal(ErrorCode.NotEnoughReplicas, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 7));

        gate.Verdict = default;
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 8));
        Assert.Empty(broker.RequestsOf(ApiKey.Produce));
        Assert.Equal(ErrorCode.None, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 7));
        Assert.Equal(ErrorCode.None, await ProduceOrderTests.WriteAsync(client, partition: 0, sequence: 8));
    }

    [Fact]
    public async Task A_fetch_above_the_quota_gets_an_answer_without_topics_and_with_a_throttle_time()
    {
        var gate = new Gate { Verdict = QuotaVerdict.Refuse(ErrorCode.ThrottlingQuotaExceeded, "too much was read"), Later = TimeSpan.FromMilliseconds(70) };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        await using var client = await door.ConnectAsync();
        var answer = await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { Topics = [new() { Topic = "a", Partitions = [new()] }] });
        Assert.Equal((short)ErrorCode.None, answer.ErrorCode);
        Assert.Equal(70, answer.ThrottleTimeMs);
        Assert.Empty(answer.Responses);
        Assert.Empty(broker.RequestsOf(ApiKey.Fetch));
    }

    [Fact]
    public async Task A_client_fetches_at_most_as_much_at_once_as_the_quota_allows()
    {
        var gate = new Gate { Verdict = new QuotaVerdict { MaxAnswerBytes = 5000 } };
        await using var broker = new FakeBroker { Answer = static _ => new(new FetchResponse()) };
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        await using var client = await door.ConnectAsync();
        await Door.CallAsync<FetchResponse>(client, 12, new FetchRequest { MinBytes = 10_000, MaxBytes = 50_000, Topics = [new() { Topic = "a", Partitions = [new()] }] });
        var forwarded = (FetchRequest)Assert.Single(broker.RequestsOf(ApiKey.Fetch)).Message;
        Assert.Equal((5000, 5000), (forwarded.MinBytes, forwarded.MaxBytes));
    }

    /// <summary>The gateway can refuse every API that tenants may call, in every version, with a response that clients can read.</summary>
    [Fact]
    public async Task Every_request_can_be_refused_in_every_version()
    {
        var gate = new Gate { Verdict = QuotaVerdict.Refuse(ErrorCode.PolicyViolation, "no") };
        await using var broker = new FakeBroker();
        await using var door = await Door.OpenAsync(broker, quotas: gate);
        var count = 0;
        foreach (var (key, _) in ServedApis.All.Where(api => api.Key != ApiKey.ApiVersions))
        {
            Assert.True(MessageCatalog.TryFind((short)key, out var info));
            for (var version = key == ApiKey.Produce ? (short)3 : info.Versions.Min; ApiVersionTable.Known.Serves((short)key, version); version++)
            {
                await using var client = await door.ConnectAsync();
                var request = key == ApiKey.Produce ? new ProduceRequest { Acks = -1 } : WireTypes.NewRequest(key);
                var reader = new WireReader(await Door.CallAsync(client, key, version, request));
                WireTypes.NewResponse(key).Read(ref reader, version);
                Assert.Equal(0, reader.Remaining);
                count++;
            }
        }

        Assert.True(count > 100);
    }

    private sealed class Gate : IQuotaGate, IConnectionQuota
    {
        public QuotaVerdict Verdict { get; set; }

        public TimeSpan Later { get; init; }

        public QuotaSubject Subject { get; private set; }

        public List<QuotaRequest> Asked { get; } = [];

        public List<int> AnswerBytes { get; } = [];

        public IConnectionQuota Open(in QuotaSubject subject)
        {
            Subject = subject;
            return this;
        }

        public QuotaVerdict Admit(in QuotaRequest request)
        {
            Asked.Add(request);
            return Verdict;
        }

        public TimeSpan Answered(in QuotaRequest request, int answerBytes)
        {
            AnswerBytes.Add(answerBytes);
            return Later;
        }

        public void Close()
        {
        }
    }
}
