using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Replicas = Federation.Core.ApacheKafka.KafkaReplicas;

namespace Tests.Unit.KafkaReplicas;

/// <summary>What users have on Apache Kafka.</summary>
public sealed class ForeignTopicTests
{
    private static readonly FederatedTopic Orders = new(new("demo"), "orders", 1, new("us"), [new("eu")], 1, ImmutableSortedDictionary<string, string>.Empty);

    private readonly KafkaModel _model = new();
    private readonly RegionMachine _machine = new(new("eu"), 4);
    private FederationImage _image = FederationImage.Empty;

    [Fact]
    public void An_empty_topic_of_a_user_is_neither_taken_over_nor_deleted()
    {
        var topic = _model.Create(Orders.ClusterName, 1);
        Assert.Contains("has another topic orders", Run(Replicas.Create(Orders, new(topic.Name))), StringComparison.Ordinal);
        Assert.Null(Run(TopicCopies.Delete("eu", new(topic.Name, topic.Id, 1, []), isSure: false)));
        Assert.Empty(_model.Topics[topic.Name].Configs);
    }

    [Fact]
    public void The_topic_of_an_interrupted_attempt_is_taken_over_or_deleted()
    {
        var (first, second) = (new KafkaTopic(Orders.ClusterName), new KafkaTopic(Orders.ClusterName));
        Assert.Null(Run(Replicas.Create(Orders, first)));
        Assert.Null(Run(Replicas.Create(Orders, second)));
        Assert.Equal(first.Id, second.Id);
        Assert.Null(Run(TopicCopies.Delete("eu", new(first.Name, first.Id, 1, []), isSure: false)));
        Assert.Empty(_model.Topics);
    }

    [Fact]
    public void A_mirror_loses_its_mark_when_it_gets_its_settings()
    {
        var topic = new KafkaTopic(Orders.ClusterName);
        Assert.Null(Run(Replicas.Create(Orders, topic)));
        Assert.Null(Run(new KafkaSettings(topic, Orders.Configs).Apply()));
        Assert.Empty(_model.Topics[topic.Name].Configs);
    }

    [Theory]
    [InlineData("-1", "retention.ms")]
    [InlineData("8", "retention.ms")]
    [InlineData("6", null)]
    public void A_refused_retention_counts_only_if_the_cluster_keeps_less(string wanted, string? shorter)
    {
        _model.Create(Orders.ClusterName, 1).Configs = Orders.Configs.Add("retention.ms", "7");
        var settings = new KafkaSettings(new(Orders.ClusterName), Orders.Configs.Add("retention.ms", wanted));
        var refusal = new IncrementalAlterConfigsResponse { Responses = [new() { ErrorCode = (short)ErrorCode.PolicyViolation }] };
        bool IsChange(RegionCall? call) => call is KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>;
        Assert.Null(Run(settings.Apply(), call => IsChange(call) ? refusal : null));
        Assert.Equal(shorter, settings.ShorterRetention);
    }

    [Fact]
    public void The_remedy_for_records_without_a_key_keeps_old_records()
    {
        var topic = new KafkaTopic(Orders.ClusterName);
        var refusal = new ProduceResponse
        {
            Responses = [new() { PartitionResponses = [new() { ErrorCode = (short)ErrorCode.InvalidRecord, ErrorMessage = "Compacted topic cannot accept message without key" }] }],
        };
        Assert.Null(Run(Replicas.Create(Orders, topic)));
        var problem = Run(new KafkaLog(_machine, topic, 0).Append(new([ModelLog.BatchOf([(1, 1)], new())], 0, 0)), call => call is KafkaCall<ProduceRequest, ProduceResponse> ? refusal : null);
        Assert.Contains("cleanup.policy=delete together with retention.ms=-1", problem, StringComparison.Ordinal);
    }

    /// <summary>The link has opened the mirror again, and has nothing to append.</summary>
    [Fact]
    public void A_mirror_to_which_a_client_has_written_is_compared_although_its_home_is_idle()
    {
        var (ledger, id) = (new FederationLedger(), Guid.NewGuid());
        FederationCommand[] commands = [new FederationCommand.JoinRegion(Orders.Home), new FederationCommand.JoinRegion(_machine.Region)];
        Array.ForEach(commands, command => ledger.Decide(command, default).Records.ToList().ForEach(ledger.Apply));
        _image = ledger.Image.WithTopic((Orders with { HomeId = id }).WithKafkaReplica(_machine.Region, new(_machine.Region, Guid.NewGuid(), IsFilling: false)));
        PartitionMirrorStatus[] mirrors = [new(Orders.ClusterName, 0, "us", "eu", MirrorState.Following, 0, 1, 0, "a client has written") { Fault = MirrorFault.Diverged }];
        var comparisons = 0;
        _ = new ReplicaChecks(_machine, new HomeTasks(new(_machine.Region, 1), compares: true));
        Run([], call =>
        {
            comparisons += call is RegionCall.Compare ? 1 : 0;
            return call switch
            {
                RegionCall.ReadReplicas => new Federation.Core.Homes.ReplicaState[] { new(id, "us", 1, [1]) },
                RegionCall.ReadReports => new MirrorReports([(_machine.Region, mirrors, null)]),
                RegionCall.Compare compare => compare.Cut,
                _ => null,
            };
        });
        Assert.Equal(1, comparisons);
    }

    /// <summary>Returns why the procedure has failed, or null.</summary>
    private string? Run(IEnumerable<RegionCall> procedure, Func<RegionCall?, object?>? answer = null)
    {
        var attempt = RegionCall.All.One(procedure) with { MayFail = true };
        var (outbox, calls) = (new Outbox<RegionCall>(), new Queue<RegionCall>());
        _machine.Start([attempt]);
        RegionCall? call = null;
        do
        {
            var result = answer?.Invoke(call) ?? call switch
            {
                KafkaCall kafka => kafka.SendWith(_model),
                RegionCall.DeleteTopic delete => _model.Delete(delete.TopicId) == ErrorCode.None ? null : "it is gone",
                _ => null,
            };
            _machine.Step(new(_image, null, call, result, null), default, outbox);
            foreach (var next in outbox.Effects)
            {
                calls.Enqueue(next);
            }

            outbox.Clear();
        }
        while (calls.TryDequeue(out call));
        return attempt.Failure?.Message;
    }
}
