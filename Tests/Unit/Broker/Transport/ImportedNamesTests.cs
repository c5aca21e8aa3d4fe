using Kernel.Ids;
using Kernel.Machines;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Contract;
using Tests.Harness;
using Tests.Unit.Gateway;

namespace Tests.Unit.Transport;

public class ImportedNamesTests
{
    private const sbyte TopicResource = 2;
    private const sbyte BrokerResource = 4;
    private const sbyte GroupResource = 32;
    private static readonly ImportedNames Names = new(new("legacy"));

    [Theory]
    [InlineData("acme.orders", "acme", "orders")]
    [InlineData("acme.orders.v1", "acme", "orders.v1")]
    [InlineData("acme.", "acme", "")]
    [InlineData("__consumer_offsets", "", "__consumer_offsets")]
    [InlineData(".orders", "", ".orders")]
    public void A_qualified_name_ends_its_tenant_at_the_first_dot(string text, string tenant, string name)
    {
        Assert.Equal(new(tenant, name), QualifiedName.Parse(text));
        Assert.Equal(text, QualifiedName.Parse(text).ToString());
        Assert.Equal(tenant == "acme", QualifiedName.IsOf(text, "acme"));
        Assert.False(QualifiedName.IsOf(text, "acm"));
    }

    [Theory]
    [InlineData("legacy.orders", "orders")]
    [InlineData("legacy.legacy.orders", "legacy.orders")]
    [InlineData("legacy.other.orders", "other.orders")]
    [InlineData("legacy.__own", "__own")]
    [InlineData("__consumer_offsets", "__consumer_offsets")]
    [InlineData("legacy.__consumer_offsets", "legacy.__consumer_offsets")]
    [InlineData("legacy.legacy.__transaction_state", "legacy.legacy.__transaction_state")]
    [InlineData("legacy.__federation_state", "legacy.__federation_state")]
    [InlineData("legacy._schemas", "legacy._schemas")]
    [InlineData("_schemas", "_schemas")]
    [InlineData("__remote_log_metadata", "__remote_log_metadata")]
    [InlineData("..", "..")]
    public void Each_topic_has_one_name_on_each_side(string inFederation, string onCluster)
    {
        Assert.Equal(onCluster, Names.TopicToCluster(inFederation));
        Assert.Equal(inFederation, Names.TopicToFederation(onCluster));
    }

    [Fact]
    public void The_tenant_cannot_name_the_groups_of_the_federation()
    {
        var own = InternalGroups.FollowerOf("eu");
        Assert.Equal((own, own), (Names.GroupToCluster(own), Names.GroupToFederation(own)));
        Assert.Equal($"legacy.{own}", Names.GroupToCluster($"legacy.{own}"));
        Assert.Throws<IOException>(() => Names.GroupToCluster("billing"));
    }

    [Fact]
    public void Every_request_loses_the_prefix_in_a_copy_and_is_refused_with_a_name_of_another_tenant()
    {
        var chance = new Prng((ulong)RandomSeed.Choose());
        foreach (var (key, version) in Cases())
        {
            var request = Random(WireTypes.NewRequest(key), version, chance);
            (request as MetadataRequest)?.TopicPrefix = null;
            (request as ShareFetchRequest)?.TenantPrefix = "";
            (request as ListTransactionsRequest)?.TransactionalIdPattern = null;
            var (bare, count) = (WireTypes.Bytes(request, version), NamesIn(request, version).Count);
            request.Visit(new Renaming(static name => $"legacy.{name}"), version);
            Assert.All(NamesIn(request, version), static name => Assert.StartsWith("legacy.", name, StringComparison.Ordinal));
            var qualified = WireTypes.Bytes(request, version);

            var sent = Names.ToCluster(request, version);
            Assert.True(bare.SequenceEqual(WireTypes.Bytes(sent, version)), $"{key} {version} is not what the cluster's own clients send");
            Assert.True(qualified.SequenceEqual(WireTypes.Bytes(request, version)), $"the caller's {key} {version} was changed");
            Assert.Equal(RecordsIn(request, version), RecordsIn(sent, version));
            if (count > 0)
            {
                var left = chance.Next(count);
                request.Visit(new Renaming(name => left-- == 0 ? "legacy-2.orders" : name), version);
                Assert.Throws<IOException>(() => Names.ToCluster(request, version));
            }
        }
    }

    [Fact]
    public void Every_answer_gets_the_prefix_and_nothing_else_changes()
    {
        var chance = new Prng((ulong)RandomSeed.Choose());
        foreach (var (key, version) in Cases())
        {
            var answer = Random(WireTypes.NewResponse(key), version, chance);
            var (bare, names, records) = (WireTypes.Bytes(answer, version), NamesIn(answer, version), RecordsIn(answer, version));

            Names.ToFederation(answer, WireTypes.NewRequest(key), version);
            Assert.Equal(names.Select(static name => $"legacy.{name}"), NamesIn(answer, version));
            Assert.Equal(records, RecordsIn(answer, version));
            answer.Visit(new Renaming(static name => name["legacy.".Length..]), version);
            Assert.True(bare.SequenceEqual(WireTypes.Bytes(answer, version)), $"{key} {version} has changed on the way");
        }
    }

    [Fact]
    public void Settings_are_translated_by_the_type_of_their_resource()
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new() { ResourceType = TopicResource, ResourceName = "legacy.orders" },
                new() { ResourceType = BrokerResource, ResourceName = "1" },
                new() { ResourceType = GroupResource, ResourceName = "legacy.billing", Configs = [new() { Name = DeadLetter.TopicSetting, Value = "legacy.dlq.orders" }] },
            ],
        };
        var sent = (IncrementalAlterConfigsRequest)Names.ToCluster(request, 1);
        Assert.Equal(["orders", "1", "billing"], sent.Resources.Select(static resource => resource.ResourceName));
        Assert.Equal("dlq.orders", sent.Resources[2].Configs[0].Value);

        var answer = new DescribeConfigsResponse
        {
            Results = [new() { ResourceType = GroupResource, ResourceName = "billing", Configs = [new() { Name = DeadLetter.TopicSetting, Value = "dlq.orders" }] }],
        };
        Names.ToFederation(answer, new DescribeConfigsRequest(), 4);
        Assert.Equal(("legacy.billing", "legacy.dlq.orders"), (answer.Results[0].ResourceName, answer.Results[0].Configs[0].Value));
    }

    [Fact]
    public void Filters_for_the_tenant_are_removed()
    {
        Assert.Null(((MetadataRequest)Names.ToCluster(MetadataLookUp.OfAll("legacy."), 12)).TopicPrefix);
        Assert.Equal("", ((ShareFetchRequest)Names.ToCluster(new ShareFetchRequest { TenantPrefix = "legacy." }, 1)).TenantPrefix);
        Assert.Throws<IOException>(() => Names.ToCluster(new ListTransactionsRequest { TransactionalIdPattern = @"(?s)other\..*" }, 2));
    }

    [Fact]
    public void Only_groups_of_consumers_have_topics_in_their_bytes()
    {
        byte[] Assignment(string topic) => [0, 0, .. WireTypes.Bytes(new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = topic }] }, 0)];
        var answer = new DescribeGroupsResponse
        {
            Groups =
            [
                new() { GroupId = "a", ProtocolType = "consumer", Members = [new() { MemberAssignment = Assignment("orders") }] },
                new() { GroupId = "b", ProtocolType = "connect", Members = [new() { MemberAssignment = Assignment("orders") }] },
                new() { GroupId = "c", ProtocolType = "consumer", Members = [new() { MemberAssignment = Assignment("__consumer_offsets") }] },
            ],
        };
        Names.ToFederation(answer, new DescribeGroupsRequest(), 5);
        Assert.Equal(
            [Assignment("legacy.orders"), Assignment("orders"), Assignment("legacy.__consumer_offsets")],
            answer.Groups.Select(static group => group.Members[0].MemberAssignment.ToArray()));
    }

    /// <summary>All versions of all APIs, several times.</summary>
    private static IEnumerable<(ApiKey Key, short Version)> Cases() =>
        from api in MessageCatalog.All
        from version in Enumerable.Range(api.Versions.Min, api.Versions.Max - api.Versions.Min + 1)
        from repetition in Enumerable.Range(0, 3)
        select (api.Key, (short)version);

    /// <summary>A message of the cluster's own clients, without empty names.</summary>
    private static IWireMessage Random(IWireMessage message, short version, Prng chance)
    {
        RandomMessage.Fill(message, chance);
        UseKnownResourceTypes(message, chance);
        message.Visit(new Renaming(static name => $"n{name}"), version);
        return message;
    }

    private static void UseKnownResourceTypes(object value, Prng chance)
    {
        foreach (var property in value.GetType().GetProperties().Where(static property => property.IsDefined(typeof(FieldAttribute), inherit: false)))
        {
            if (property.Name == "ResourceType")
            {
                property.SetValue(value, chance.Chance(0.5) ? TopicResource : GroupResource);
            }

            foreach (var item in property.GetValue(value) as IEnumerable<object> ?? [])
            {
                UseKnownResourceTypes(item, chance);
            }
        }
    }

    /// <summary>Finds the names by the fields' attributes, without the generated code.</summary>
    private static List<string> NamesIn(IWireMessage message, short version) =>
    [
        .. WireTypes.Fields(message, version)
            .Where(static field => field.Meaning is Meaning.TopicName or Meaning.GroupId or Meaning.TransactionalId or Meaning.CoordinatorKey or Meaning.ResourceName)
            .Select(static field => field.Value).OfType<string>(),
    ];

    /// <summary>Two memories are equal only if they are the same bytes of the same array.</summary>
    private static List<(ReadOnlyMemory<byte> Memory, int Length)> RecordsIn(IWireMessage message, short version) =>
        [.. WireTypes.Fields(message, version).Select(static field => field.Value).OfType<WireRecords>().Select(static records => (records.Memory, records.LengthBytes))];

    private sealed class Renaming(Func<string, string> rename) : EntityVisitor
    {
        public override string TopicName(string name) => rename(name);

        public override string GroupId(string group) => rename(group);

        public override string TransactionalId(string id) => rename(id);

        public override string CoordinatorKey(string key, sbyte? keyType) => rename(key);

        public override string ResourceName(string name, sbyte resourceType) => rename(name);
    }
}
