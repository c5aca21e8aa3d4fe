using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Unit.Tenancy;

/// <summary>An operator's rules for a tenant's topics.</summary>
public sealed class TopicPolicyTests
{
    private readonly FederationLedger _ledger = Accounts.Ledger();

    [Fact]
    public void A_topics_own_rule_replaces_the_same_rule_of_the_tenant()
    {
        Set("", new(AllAcks: true, MaxBatchBytes: 1000));
        Set("metrics", new(AllAcks: false));
        Assert.Equal(new TopicPolicy(AllAcks: true, MaxBatchBytes: 1000), PolicyOf("orders"));
        Assert.Equal(new TopicPolicy(AllAcks: false, MaxBatchBytes: 1000), PolicyOf("metrics"));
        Assert.Equal(PolicyOf("metrics"), _ledger.Image.Tenants.Find("demo")!.PolicyOf("eu.metrics", "metrics"));
        Assert.Equal(PolicyOf("orders"), PolicyOf(null));

        Set("", TopicPolicy.None, TopicPolicy.AllAcksRule, TopicPolicy.MaxBatchRule);
        Set("metrics", TopicPolicy.None, TopicPolicy.AllAcksRule);
        Assert.Empty(_ledger.Image.Tenants.Find("demo")!.Policies);
        Assert.Equal(TopicPolicy.None, PolicyOf("orders"));
    }

    [Fact]
    public void Every_rule_can_be_removed()
    {
        var all = new TopicPolicy(true, true, 1, 1, "a", true, true, 1) { Mirrors = "us", DataRegions = "eu,us", Sharing = false };
        Assert.Equal(TopicPolicy.None, TopicPolicy.Rules.Aggregate(all, static (policy, rule) => policy.Without(rule)));
        Assert.All(TopicPolicy.Rules, rule => Assert.NotEqual(all, all.Without(rule)));
    }

    [Theory]
    [InlineData("", 0L, null, "a number from 1")]
    [InlineData("", null, "orders-*,", "are not names of topics")]
    [InlineData("", null, "[a-z]+", "are not names of topics")]
    [InlineData("orders", null, "orders-*", "leave out the topic")]
    [InlineData("a/b", 5L, null, "'/' is not allowed in a topic's name")]
    public void Impossible_rules_are_refused_with_the_reason(string topic, long? maxBatch, string? names, string reason)
    {
        var reply = _ledger.Decide(new FederationCommand.SetPolicy("demo", topic, new(MaxBatchBytes: maxBatch, Names: names), []), new Now(default, 0)).Reply;
        Assert.Equal(FederationError.Invalid, reply.Error);
        Assert.Contains(reason, reply.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_refusal_names_the_rule_and_the_command_that_changes_it()
    {
        var batch = Batch();
        Assert.Null(new TopicPolicy(AllAcks: true, Idempotence: false, MaxBatchBytes: batch.Length).WhyRefused("acme", "orders", -1, batch));
        Assert.Equal(
            (ErrorCode.PolicyViolation, "Producers have to set acks=all, not acks=1. An operator can change this rule with `fed policy set acme/orders acks=any`."),
            new TopicPolicy(AllAcks: true).WhyRefused("acme", "orders", 1, batch));
        Assert.Equal(
            (ErrorCode.PolicyViolation, "Producers have to set enable.idempotence=true. An operator can change this rule with `fed policy set acme idempotence=any`."),
            new TopicPolicy(Idempotence: true).WhyRefused("acme", null, -1, batch));
        Assert.Null(new TopicPolicy(Idempotence: true).WhyRefused("acme", null, -1, Batch(producer: 7)));
        Assert.Equal(ErrorCode.MessageTooLarge, new TopicPolicy(MaxBatchBytes: batch.Length - 1).WhyRefused("acme", "orders", -1, batch)?.Error);
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    public void A_record_is_measured_without_compression(CompressionType compression)
    {
        var builder = new RecordBatchBuilder(compression);
        builder.Append(1, "k"u8, "small"u8);
        builder.Append(1, "k"u8, new byte[5000]);
        var batch = builder.Build();
        var refused = WhyTooLarge(5000, batch);
        Assert.Equal(ErrorCode.InvalidRecord, refused?.Error);
        Assert.Contains("`fed policy set acme/orders max-record=50", refused?.Reason, StringComparison.Ordinal);
        Assert.Null(WhyTooLarge(5020, batch));

        // The cluster refuses a damaged batch, and the client sends it again.
        batch[^1] ^= 1;
        Assert.Null(WhyTooLarge(5020, batch));
        Assert.Null(WhyTooLarge(10, batch));
    }

    [Fact]
    public void A_batch_that_decompresses_to_many_bytes_is_not_checked_at_once()
    {
        var builder = new RecordBatchBuilder(CompressionType.Gzip);
        builder.Append(1, "k"u8, new byte[100_000]);
        var batch = builder.Build();
        var policy = new TopicPolicy(MaxRecordBytes: 50_000);
        Assert.False(policy.TryCheckSizes("acme", "orders", batch, batch.Length - 1, out _));
        Assert.False(policy.TryCheckSizes("acme", "orders", batch, 90_000, out _));
        Assert.Equal(ErrorCode.InvalidRecord, policy.WhyRecordTooLarge("acme", "orders", batch)?.Error);
        Assert.Null(new TopicPolicy(MaxRecordBytes: 100_020).WhyRecordTooLarge("acme", "orders", batch));

        // Uncompressed batches are, whatever their size.
        var plain = new RecordBatchBuilder();
        plain.Append(1, "k"u8, new byte[100_000]);
        Assert.True(policy.TryCheckSizes("acme", "orders", plain.Build(), 0, out var refusal));
        Assert.Equal(ErrorCode.InvalidRecord, refusal?.Error);
    }

    [Theory]
    [InlineData("orders-eu", true)]
    [InlineData("a.events", true)]
    [InlineData("orders", false)]
    [InlineData("Orders-eu", false)]
    [InlineData("a.events.old", false)]
    public void New_topics_have_names_that_the_operator_allows(string topic, bool isAllowed) =>
        Assert.Equal(isAllowed, new TopicPolicy(Names: "orders-*,*.events").WhyMisnamed("acme", topic) is null);

    [Theory]
    [InlineData("1000", true)]
    [InlineData("1001", false)]
    [InlineData("-1", false)]
    [InlineData(null, true)]
    [InlineData("a week", true)]
    [InlineData(" 1000\t", true)]
    [InlineData(" 1001\t", false)]
    [InlineData("\u0661\u0660\u0660\u0661", false)]
    public void Records_are_kept_no_longer_than_the_operator_allows(string? retention, bool isAllowed) =>
        Assert.Equal(isAllowed, new TopicPolicy(MaxRetentionMs: 1000).WhyKeptTooLong("acme", "orders", retention) is null);

    /// <summary>The topics of Kafka Streams need it: their retention.ms is -1.</summary>
    [Fact]
    public void A_refusal_of_a_retention_names_a_rule_that_allows_it_for_the_topic()
    {
        Set("", new(MaxRetentionMs: 1000));
        Assert.Contains("`fed policy set demo/orders max-retention=any`", PolicyOf("orders").WhyKeptTooLong("demo", "orders", "-1"), StringComparison.Ordinal);
        Set("orders", new(MaxRetentionMs: TopicPolicy.AnyRetention));
        Assert.Null(PolicyOf("orders").WhyKeptTooLong("demo", "orders", "-1"));
        Assert.Equal(TopicPolicy.None, PolicyOf("orders"));
    }

    /// <summary>A batch with one record of this producer.</summary>
    internal static byte[] Batch(long producer = -1)
    {
        var builder = new RecordBatchBuilder { ProducerId = producer };
        builder.Append(1, "k"u8, "v"u8);
        return builder.Build();
    }

    /// <summary>The result for a batch, which is the same for both ways to check it.</summary>
    private static (ErrorCode Error, string Reason)? WhyTooLarge(int maxRecord, byte[] batch)
    {
        var policy = new TopicPolicy(MaxRecordBytes: maxRecord);
        Assert.True(policy.TryCheckSizes("acme", "orders", batch, 1_000_000, out var refusal));
        Assert.Equal(refusal, policy.WhyRecordTooLarge("acme", "orders", batch));
        return refusal;
    }

    private void Set(string topic, TopicPolicy rules, params string[] removed) => _ledger.Do(new FederationCommand.SetPolicy("demo", topic, rules, removed));

    private TopicPolicy PolicyOf(string? topic) => _ledger.Image.Tenants.Find("demo")!.PolicyOf(topic);
}
