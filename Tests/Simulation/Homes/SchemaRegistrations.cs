using Protocol.Wire;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Avro;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Records;

namespace Tests.Simulation.Homes;

/// <summary>
/// Uses a topic's first partition as the log of the schema registry, and registers new schemas in each region that believes to be the home. The registry's ledger is production
/// code; it gets the records that the region's consumer has read. N1: no id names two schemas.
/// </summary>
internal sealed class SchemaRegistrations(HomeSimulation world, SimulatedTopic topic)
{
    private const int MaxPauseMs = 2_500;

    private readonly RegistryLedger _ledger = new(static _ => new AvroLanguage(), new RegistrySettings());

    // By the value of their batch. As in production, records count only at the offset that their writer has expected.
    private readonly Dictionary<long, (long Offset, IReadOnlyList<RegistryRecord> Records)> _written = [];
    private readonly Dictionary<int, (RegionBroker Home, int Disk)> _ids = [];

    /// <summary>Registers schemas at intervals from now on.</summary>
    public void Next()
    {
        if (!topic.IsDeleted && !world.IsEnding)
        {
            world.After(1 + world.Random.Next(MaxPauseMs), Next);
            Array.ForEach(world.Hosts, Register);
        }
    }

    private void Register(RegionHost host)
    {
        var (broker, consumer) = (host.Broker, topic.Consumers[host.Region]);
        if (!host.IsRunning || host.Ledger.Image.Topics.GetValueOrDefault(topic.Image.ClusterName) is not { } known || known.Home != host.Id
            || consumer.Fetch()?.LogEndOffset != consumer.Position)
        {
            return;
        }

        _ledger.Reset();
        foreach (var batch in consumer.Read)
        {
            foreach (var record in _written.TryGetValue(batch.Value, out var written) && written.Offset == batch.Offset ? written.Records : [])
            {
                _ledger.Apply(record);
            }
        }

        var value = world.NextValue();
        var command = new RegisterSchema($"s{value}", new() { Text = $$"""{"type":"fixed","name":"F","size":{{value}}}""" }, Normalize: false, Force: true)
        {
            LastFailover = world.HostBug == HostBug.SchemaIdsWithoutGap ? 0 : known.LastFailover,
        };
        var (records, reply) = _ledger.Decide(command, host.Clock.Now);
        _written[value] = (consumer.Position, records);
        var builder = new RecordBatchBuilder();
        builder.Append(host.Clock.WallMs, NullableBytes.Null, BitConverter.GetBytes(value));
        broker.Produce(topic, partition: 0, builder.Build(), (error, _, _) =>
        {
            if (error == ErrorCode.None)
            {
                Assigned(((RegistryReply.Registered)reply).Schema.Id, broker);
            }
        });
    }

    /// <summary>An id may repeat only if the disk that had it was replaced, because no other region may know of that. See docs/decisions/0005-schema-log.md.</summary>
    private void Assigned(int id, RegionBroker home)
    {
        Invariant.Require("N1", !_ids.TryGetValue(id, out var first) || first.Disk != first.Home.Disks, $"{home.Id} gives schema id {id} to another schema than {first.Home.Id} did");
        _ids[id] = (home, home.Disks);
    }
}
