using System.Collections;
using System.Reflection;
using Federation.Core.Connections;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Unit.Gateway;

/// <summary>
/// Sends the requests of all APIs, in every version, with five kinds of identifier: the tenant's own, another tenant's, one that does not exist, one that Kafka
/// reserves for itself, and a malformed one. A table says what the cluster behind the gateway may see of each, and if it may see nothing, what the tenant gets. The
/// test fails if the table lacks a field, so a new API or version needs a decision before it is served.
/// </summary>
public partial class TenantMatrixTests
{
    // Kafka's numbers for the keys of FindCoordinator.
    private const sbyte GroupKey = 0;
    private const sbyte TransactionKey = 1;
    private const sbyte ShareKey = 2;

    // The id of the fake broker.
    private const int RealBroker = 1;

    private static readonly Guid ClusterTopic = new("11111111-2222-3333-4444-555555555555");
    private static readonly TopicIdCipher Own = new(Door.Secret, new TenantId("demo"));
    private static readonly TopicIdCipher Other = new(Door.Secret, new TenantId("other"));
    private static readonly TenantProducerIds OwnProducers = new(Door.Secret, new TenantId("demo"), regionSlot: 0);
    private static readonly TenantProducerIds OtherProducers = new(Door.Secret, new TenantId("other"), regionSlot: 0);

    // The version in which the test writes the bytes of the consumer protocol.
    private const short ConsumerProtocol = 3;

    // What the tenant gets if it gets no error.
    private const string Done = "a result";
    private const string Empty = "an empty result";
    private const string Closed = "a closed connection";

    /// <summary>The versions to send of APIs that have no message definition here. In Apache Kafka, none of them ever had a higher version.</summary>
    private static readonly VersionRange UndefinedVersions = new(0, 8);

    /// <summary>The kind of identifier in the tenant's request.</summary>
    private enum Whose
    {
        Own,
        Foreign,
        Absent,
        Internal,
        Malformed,
    }

    /// <summary>A kind of identifier.</summary>
    /// <param name="Type">The type of the resource or of the coordinator's key, on which the meaning of some names depends; else 0.</param>
    private readonly record struct Kind(Meaning Meaning, sbyte Type = 0);

    /// <summary>What the cluster sees of the identifier.</summary>
    private enum Sees
    {
        /// <summary>The name with the tenant's prefix.</summary>
        Prefixed,

        /// <summary>The unchanged value. If it is a name, every broker refuses it.</summary>
        Same,

        /// <summary>Nothing: the gateway answers with an error or from its own data, or closes the connection.</summary>
        Nothing,

        /// <summary>The cluster's own id of the topic.</summary>
        ClusterId,

        /// <summary>An id that no topic has.</summary>
        UnknownId,

        /// <summary>The id of the real broker behind the virtual one.</summary>
        RealBroker,

        /// <summary>The id of a broker that does not exist.</summary>
        NoBroker,

        /// <summary>An id that the gateway has made.</summary>
        GatewaysId,
    }

    /// <summary>A cell of the table.</summary>
    /// <param name="Gets">What the tenant gets if the cluster sees nothing; else null.</param>
    private readonly record struct Cell(Sees Sees, string? Gets = null)
    {
        public static implicit operator Cell(Sees sees) => new(sees);
    }

    private static readonly Dictionary<Whose, string> Names = new()
    {
        [Whose.Own] = "orders", [Whose.Foreign] = "other.orders", [Whose.Absent] = "never-made", [Whose.Internal] = "__consumer_offsets", [Whose.Malformed] = "..",
    };

    /// <summary>The cluster sees the name with the tenant's prefix, whatever it is.</summary>
    private static readonly Cell[] AllPrefixed = [Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Prefixed];
    private static readonly Cell[] AllSame = [Sees.Same, Sees.Same, Sees.Same, Sees.Same, Sees.Same];
    private static readonly Cell[] AllGateways = [Sees.GatewaysId, Sees.GatewaysId, Sees.GatewaysId, Sees.GatewaysId, Sees.GatewaysId];
    private static readonly Cell[] NoReplica = [Sees.NoBroker, Sees.NoBroker, Sees.NoBroker, Sees.NoBroker, Sees.Same];

    private static readonly Cell NotItsProducer = Gets(ErrorCode.InvalidProducerIdMapping);

    /// <summary>The gateway closes the connection, because it does not serve the API or the version.</summary>
    private static readonly Cell[] NotServed = [Gets(Closed), Gets(Closed), Gets(Closed), Gets(Closed), Gets(Closed)];

    /// <summary>The rule for a kind of identifier: own, foreign, absent, internal, malformed.</summary>
    private static readonly Dictionary<Kind, Cell[]> Rules = new()
    {
        [new(Meaning.TopicName)] = [Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Same],
        [new(Meaning.TopicId)] = [Sees.ClusterId, Sees.UnknownId, Sees.UnknownId, Sees.UnknownId, Sees.Same],
        [new(Meaning.GroupId)] = AllPrefixed,
        [new(Meaning.TransactionalId)] = AllPrefixed,
        [new(Meaning.CoordinatorKey, GroupKey)] = AllPrefixed,
        [new(Meaning.CoordinatorKey, TransactionKey)] = AllPrefixed,
        [new(Meaning.CoordinatorKey, ShareKey)] = AllGet(ErrorCode.InvalidRequest),
        [new(Meaning.ResourceName, ResourceTypes.Topic)] = [Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Same],
        [new(Meaning.ResourceName, ResourceTypes.Group)] = AllPrefixed,
        [new(Meaning.ResourceName, ResourceTypes.ClientMetrics)] = AllPrefixed,
        [new(Meaning.ResourceName, ResourceTypes.Broker)] =
            [Sees.RealBroker, Gets(ErrorCode.InvalidRequest), Gets(ErrorCode.InvalidRequest), Gets(ErrorCode.InvalidRequest), Gets(ErrorCode.InvalidRequest)],
        [new(Meaning.ResourceName, ResourceTypes.BrokerLogger)] = AllGet(ErrorCode.ClusterAuthorizationFailed),
        [new(Meaning.BrokerId)] = [Sees.RealBroker, Sees.NoBroker, Sees.NoBroker, Sees.NoBroker, Sees.Same],

        // The topics in the bytes that members of a group exchange.
        [new(Meaning.ConsumerSubscription)] = [Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Same],
        [new(Meaning.ConsumerAssignment)] = [Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Sees.Same],

        // A member's id is valid only in its group, whose name has the prefix, and a transactional producer's id only with its transactional id.
        [new(Meaning.MemberId)] = AllSame,
        [new(Meaning.ProducerId)] = AllSame,

        // The producer ids in record batches.
        [new(Meaning.Records)] = [Sees.Same, Gets(ErrorCode.InvalidProducerIdMapping), Sees.Same, Sees.Same, Sees.Same],
    };

    /// <summary>The APIs that differ from the rule, as they do in Kafka, and those that the gateway answers itself.</summary>
    private static readonly Dictionary<(ApiKey, Kind), Cell[]> Exceptions = new()
    {
        // Tenants cannot produce to, delete records of, create or look up Kafka's internal topics.
        [(ApiKey.Produce, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.InvalidTopicException),
        [(ApiKey.DeleteRecords, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.InvalidTopicException),
        [(ApiKey.CreateTopics, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.TopicAlreadyExists),
        [(ApiKey.Metadata, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.UnknownTopicOrPartition),
        [(ApiKey.AddPartitionsToTxn, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.InvalidTopicException),
        [(ApiKey.WriteTxnMarkers, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.UnknownTopicOrPartition),
        [(ApiKey.DescribeProducers, new(Meaning.TopicName))] = NoInternalTopic(ErrorCode.UnknownTopicOrPartition),

        // Tenants share the partitions of committed offsets, so only the producer id of the request's transactional id may write to them.
        [(ApiKey.TxnOffsetCommit, new(Meaning.ProducerId))] = [Sees.Same, NotItsProducer, NotItsProducer, NotItsProducer, NotItsProducer],

        // A marker is a record batch in one of the tenant's partitions.
        [(ApiKey.WriteTxnMarkers, new(Meaning.ProducerId))] = [Sees.Same, NotItsProducer, Sees.Same, Sees.Same, NotItsProducer],

        // A client that claims to be a replica would read uncommitted records.
        [(ApiKey.Fetch, new(Meaning.BrokerId))] = NoReplica,
        [(ApiKey.ListOffsets, new(Meaning.BrokerId))] = NoReplica,
        [(ApiKey.OffsetForLeaderEpoch, new(Meaning.BrokerId))] = NoReplica,

        // The gateway chooses the brokers itself, and only for partitions that exist.
        [(ApiKey.AlterPartitionReassignments, new(Meaning.BrokerId))] = AllGet(ErrorCode.UnknownTopicOrPartition),

        // The gateway has its own share sessions with the brokers.
        [(ApiKey.ShareFetch, new(Meaning.MemberId))] = AllGateways,
        [(ApiKey.ShareAcknowledge, new(Meaning.MemberId))] = AllGateways,

        // All tenants share these settings.
        [(ApiKey.AlterConfigs, new(Meaning.ResourceName, ResourceTypes.Broker))] = AllGet(ErrorCode.ClusterAuthorizationFailed),
        [(ApiKey.AlterConfigs, new(Meaning.ResourceName, ResourceTypes.ClientMetrics))] = AllGet(ErrorCode.ClusterAuthorizationFailed),
        [(ApiKey.IncrementalAlterConfigs, new(Meaning.ResourceName, ResourceTypes.Broker))] = AllGet(ErrorCode.ClusterAuthorizationFailed),
        [(ApiKey.IncrementalAlterConfigs, new(Meaning.ResourceName, ResourceTypes.ClientMetrics))] = AllGet(ErrorCode.ClusterAuthorizationFailed),

        // A client that means another broker than the one that it has reached has to find its cluster again.
        [(ApiKey.ApiVersions, new(Meaning.BrokerId))] =
            [Gets(Done), Gets(ErrorCode.RebootstrapRequired), Gets(ErrorCode.RebootstrapRequired), Gets(ErrorCode.RebootstrapRequired), Gets(ErrorCode.InvalidRequest)],

        // ACLs, quotas and users, which the gateway finds in the control ledger. To create an ACL or to remove a quota, a tenant may use any name, because the name only
        // applies to the tenant itself.
        [(ApiKey.DescribeAcls, new(Meaning.TenantLocal))] = [Gets(Done), Gets(Empty), Gets(Empty), Gets(Empty), Gets(Empty)],
        [(ApiKey.CreateAcls, new(Meaning.TenantLocal))] = [Gets(Done), Gets(Done), Gets(Done), Gets(Done), Gets(ErrorCode.InvalidRequest)],
        [(ApiKey.DeleteAcls, new(Meaning.TenantLocal))] = [Gets(Done), Gets(Empty), Gets(Empty), Gets(Empty), Gets(Empty)],
        [(ApiKey.DescribeClientQuotas, new(Meaning.TenantLocal))] = [Gets(Done), Gets(Empty), Gets(Empty), Gets(Empty), Gets(Empty)],
        [(ApiKey.AlterClientQuotas, new(Meaning.TenantLocal))] = [Gets(Done), Gets(Done), Gets(Done), Gets(Done), Gets(ErrorCode.InvalidRequest)],
        [(ApiKey.DescribeUserScramCredentials, new(Meaning.TenantLocal))] =
            [Gets(Done), Gets(ErrorCode.ResourceNotFound), Gets(ErrorCode.ResourceNotFound), Gets(ErrorCode.ResourceNotFound), Gets(ErrorCode.ResourceNotFound)],
        [(ApiKey.AlterUserScramCredentials, new(Meaning.TenantLocal))] =
            [Gets(Done), Gets(ErrorCode.ResourceNotFound), Gets(ErrorCode.ResourceNotFound), Gets(ErrorCode.ResourceNotFound), Gets(ErrorCode.UnacceptableCredential)],
    };

    private static readonly HashSet<Meaning> NotIdentifiers =
    [
        Meaning.None, Meaning.Opaque, Meaning.ErrorText, Meaning.Secret, Meaning.DirectoryId, Meaning.ClusterId,
    ];

    [Fact]
    public async Task The_cluster_sees_and_the_tenant_gets_for_each_identifier_what_the_table_says()
    {
        await using var broker = NewBroker();
        await using var door = await Door.OpenAsync(broker, brokers: 1);
        var ledger = new LedgerRequests(Names[Whose.Own], Names[Whose.Foreign]);
        await using var doorWithLedger = await ledger.OpenAsync(broker);
        var cells = 0;
        var closed = 0;
        var wrong = new List<string>();
        foreach (var key in Enum.GetValues<ApiKey>())
        {
            // With ACLs, the gateway also checks the requests that it forwards, so these go to the gateway without a ledger.
            var asked = ServedApis.All.Any(api => api.Key == key && api.IsOwn) ? doorWithLedger : door;
            var versions = WireTypes.Has(key) ? WireTypes.Versions(key) : UndefinedVersions;
            for (var version = versions.Min; version <= versions.Max; version++)
            {
                foreach (var (kind, whose, expected) in CellsOf(key, version))
                {
                    ledger.Restore();
                    var value = ValueOf(kind, whose);
                    var (seen, gets) = await SendAsync(asked, broker, key, version, kind, value);
                    if (!IsExpected(expected, value, seen, gets))
                    {
                        var saw = string.Join(", ", seen.DefaultIfEmpty("nothing"));
                        wrong.Add($"{key} {version}: {kind} {whose}: expected {expected}, the cluster saw {saw}, the tenant got {gets}");
                    }

                    Assert.True(ledger.IsOtherUnchanged, $"{key} {version}: {kind} {whose} changed an ACL, a quota or a user of another tenant");
                    closed += expected.Gets == Closed ? 1 : 0;
                    cells++;
                }
            }
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{cells} cells, of which {closed} are for APIs and versions that are not served");
        Assert.True(wrong.Count == 0, string.Join('\n', wrong.Take(40)));
        Assert.True(cells > 1000, $"only {cells} cells");
    }

    private static FakeBroker NewBroker()
    {
        var broker = new FakeBroker();
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => broker.DefaultMetadata(),
            DescribeTransactionsRequest { TransactionalIds: [var id] } => new DescribeTransactionsResponse
            {
                TransactionStates = [new() { TransactionalId = id, ProducerId = OwnProducers.ToTenant(7) }],
            },
            _ => WireTypes.NewResponse(received.Key),
        });
        return broker;
    }

    /// <summary>The cluster sees nothing, and the tenant gets this.</summary>
    private static Cell Gets(string result) => new(Sees.Nothing, result);

    /// <summary>The cluster sees nothing, and the tenant gets this error.</summary>
    private static Cell Gets(ErrorCode error) => Gets($"{error}");

    private static Cell[] AllGet(ErrorCode error) => [Gets(error), Gets(error), Gets(error), Gets(error), Gets(error)];

    private static Cell[] NoInternalTopic(ErrorCode error) => [Sees.Prefixed, Sees.Prefixed, Sees.Prefixed, Gets(error), Sees.Same];

    /// <summary>The cells for one version of an API.</summary>
    private static IEnumerable<(Kind Kind, Whose Whose, Cell Expected)> CellsOf(ApiKey key, short version)
    {
        var isServed = ApiVersionTable.Known.Serves((short)key, version);
        var kinds = WireTypes.Has(key) ? KindsOf(key, version) : [];
        if (!isServed && kinds.Count == 0)
        {
            return [(new(Meaning.None), Whose.Own, Gets(Closed))];
        }

        return kinds.SelectMany(kind =>
        {
            var row = isServed ? Exceptions.GetValueOrDefault((key, kind)) ?? Rules.GetValueOrDefault(kind) : NotServed;
            Assert.True(row is not null, $"{key} version {version} has a field of {kind}, which the table lacks");
            return Enum.GetValues<Whose>().Select(whose => (kind, whose, row![(int)whose]));
        });
    }

    private static List<Kind> KindsOf(ApiKey key, short version)
    {
        var request = WireTypes.NewRequest(key);
        Fill(request, new(Meaning.None), null);
        return
        [
            .. WireTypes.Fields(request, version).Select(field => field.Meaning).Distinct().Where(meaning => !NotIdentifiers.Contains(meaning))
                .SelectMany(meaning => TypesOf(meaning, version).Select(type => new Kind(meaning, type))),
        ];
    }

    private static sbyte[] TypesOf(Meaning meaning, short version) => meaning switch
    {
        Meaning.ResourceName => [ResourceTypes.Topic, ResourceTypes.Broker, ResourceTypes.BrokerLogger, ResourceTypes.ClientMetrics, ResourceTypes.Group],

        // In the first version, every key is a group.
        Meaning.CoordinatorKey when version > 0 => [GroupKey, TransactionKey, ShareKey],
        _ => [0],
    };

    /// <summary>The value of the identifier; null if the test knows none in this version of the API.</summary>
    private static object? ValueOf(Kind kind, Whose whose) => kind.Meaning switch
    {
        Meaning.None => null,
        Meaning.ResourceName when kind.Type is ResourceTypes.Broker or ResourceTypes.BrokerLogger && whose != Whose.Malformed => $"{BrokerOf(whose)}",

        // For the gateway, ".." is the name of a user like any other.
        Meaning.TenantLocal when whose == Whose.Malformed => "",
        Meaning.TopicId => whose switch
        {
            Whose.Own => Own.ToTenant(ClusterTopic),
            Whose.Foreign => Other.ToTenant(ClusterTopic),
            Whose.Absent => new Guid("99999999-2222-3333-4444-555555555555"),
            Whose.Internal => ClusterTopic,
            _ => Guid.Empty,
        },
        Meaning.BrokerId => BrokerOf(whose),
        Meaning.ProducerId or Meaning.Records => whose switch
        {
            Whose.Own => OwnProducers.ToTenant(7),
            Whose.Foreign => OtherProducers.ToTenant(7),
            Whose.Absent => 12_345L,
            Whose.Internal => 7L,
            _ => -1L,
        },
        _ => Names[whose],
    };

    private static int BrokerOf(Whose whose) => whose switch
    {
        Whose.Own => Door.NodeId,

        // The gateway of another region.
        Whose.Foreign => Door.NodeId + 1,
        Whose.Absent => 999,

        // The broker behind the gateway.
        Whose.Internal => RealBroker,
        _ => -1,
    };

    /// <summary>The value as the request has it: some identifiers are inside bytes.</summary>
    private static object Encode(Meaning meaning, object value)
    {
        switch (meaning)
        {
            case Meaning.ConsumerSubscription:
                return Bytes(new ConsumerProtocolSubscription { Topics = [(string)value] });
            case Meaning.ConsumerAssignment:
                return Bytes(new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = (string)value, Partitions = [0] }] });
            case Meaning.Records:
                return TopicPoliciesTests.Batch((long)value);
            default:
                return value;
        }

        static ReadOnlyMemory<byte> Bytes(IWireMessage message)
        {
            using var writer = new FrameWriter();
            writer.WriteInt16(ConsumerProtocol);
            message.Write(writer, ConsumerProtocol);
            return writer.ToArray();
        }
    }

    /// <summary>The identifier in a field that the cluster received.</summary>
    private static string Decode(Meaning meaning, object? value) => (meaning, value) switch
    {
        (Meaning.ConsumerSubscription, ReadOnlyMemory<byte> bytes) => Door.Read<ConsumerProtocolSubscription>(bytes[sizeof(short)..], ConsumerProtocol).Topics[0],
        (Meaning.ConsumerAssignment, ReadOnlyMemory<byte> bytes) => Door.Read<ConsumerProtocolAssignment>(bytes[sizeof(short)..], ConsumerProtocol).AssignedPartitions[0].Topic,
        (Meaning.Records, WireRecords records) => $"{new RecordBatchHeader(records.Memory.Span).ProducerId}",
        _ => $"{value}",
    };

    /// <summary>Sends a request with the identifier. Returns what the cluster saw of it, and what the tenant got.</summary>
    private static async Task<(List<string> Seen, string Gets)> SendAsync(Door door, FakeBroker broker, ApiKey key, short version, Kind kind, object? value)
    {
        var request = RequestOf(key, kind, value);
        broker.Requests.Clear();
        var gets = Closed;
        await using (var client = await door.ConnectAsync())
        {
            try
            {
                if (key is ApiKey.ShareFetch or ApiKey.ShareAcknowledge)
                {
                    await OpenShareSessionAsync(client, version, request, (ShareFetchRequest)RequestOf(ApiKey.ShareFetch, kind, value));
                }

                gets = ResultOf(key, version, await Door.CallAsync(client, key, version, request));
            }
            catch (IOException)
            {
                // The gateway closed the connection. It may have forwarded the request before.
            }
        }

        List<string> seen =
        [
            .. broker.RequestsOf(key).Where(r => r.ClientId == "test").SelectMany(r => WireTypes.Fields(r.Message, version)).Where(field => field.Meaning == kind.Meaning)
                .Select(field => Decode(field.Meaning, field.Value)).Distinct(),
        ];
        return (seen, gets);
    }

    /// <summary>Only a request of an open session may acknowledge records.</summary>
    private static async Task OpenShareSessionAsync(FrameClient client, short version, IWireMessage next, ShareFetchRequest first)
    {
        (first.MaxRecords, first.ForgottenTopicsData, first.Topics[0].Partitions[0].AcknowledgementBatches) = (1, [], []);
        await Door.CallAsync(client, ApiKey.ShareFetch, version, first);
        next.GetType().GetProperty(nameof(first.ShareSessionEpoch))!.SetValue(next, 1);
    }

    private static IWireMessage RequestOf(ApiKey key, Kind kind, object? value)
    {
        if (kind.Meaning == Meaning.TenantLocal)
        {
            return LedgerRequests.Of(key, (string)value!);
        }

        // The gateway does not read the bodies of requests whose API has no message definition, so they can have any.
        var request = WireTypes.Has(key) ? WireTypes.NewRequest(key) : new ListGroupsRequest();
        Fill(request, kind, value);
        return request;
    }

    /// <summary>The errors in an answer; if there are none, whether it has a result.</summary>
    private static string ResultOf(ApiKey key, short version, byte[] body)
    {
        var answer = WireTypes.NewResponse(key);
        var reader = new WireReader(body);
        answer.Read(ref reader, version);
        var errors = WireTypes.Fields(answer, version).Where(field => field.Field is "ErrorCode" or "PartitionErrorCode").Select(field => (ErrorCode)(short)field.Value!)
            .Where(error => error != ErrorCode.None).Distinct().ToList();
        return errors.Count > 0 ? string.Join(", ", errors)
            : answer is DescribeAclsResponse { Resources: [] } or DeleteAclsResponse { FilterResults: [{ MatchingAcls: [] }] } or DescribeClientQuotasResponse { Entries: [] } ? Empty
            : Done;
    }

    private static bool IsExpected(Cell expected, object? value, List<string> seen, string gets) => expected.Sees switch
    {
        Sees.Nothing => seen.Count == 0 && gets == expected.Gets,
        Sees.Prefixed => seen.Count == 1 && seen[0] == $"demo.{value}",
        Sees.Same => seen.Count == 1 && seen[0] == $"{value}",
        Sees.ClusterId => seen.Count == 1 && seen[0] == $"{ClusterTopic}",
        Sees.UnknownId => seen.Count == 1 && seen[0] != $"{ClusterTopic}" && seen[0] != $"{value}",
        Sees.RealBroker => seen.Count == 1 && seen[0] == $"{RealBroker}",
        Sees.NoBroker => seen.Count == 1 && int.Parse(seen[0]) > 1_000_000,
        Sees.GatewaysId => seen.Count == 1 && seen[0] != $"{value}",
        _ => false,
    };

    /// <summary>Puts one element into every list, and the value into every field of this kind.</summary>
    private static void Fill(object target, Kind kind, object? value)
    {
        foreach (var property in target.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance))
        {
            if (property.GetCustomAttribute<FieldAttribute>() is { } field && ValueOf(property.PropertyType, property.Name, field.Meaning, kind, value) is { } set)
            {
                property.SetValue(target, set);
            }
        }
    }

    private static object? ValueOf(Type type, string name, Meaning own, Kind wanted, object? value)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(List<>))
        {
            var list = (IList)Activator.CreateInstance(type)!;
            list.Add(ValueOf(type.GetGenericArguments()[0], name, own, wanted, value) ?? Activator.CreateInstance(type.GetGenericArguments()[0]));
            return list;
        }

        if (type.GetCustomAttribute<KafkaStructAttribute>() is not null)
        {
            var structure = Activator.CreateInstance(type)!;
            Fill(structure, wanted, value);
            return structure;
        }

        return own == wanted.Meaning && value is not null ? Encode(own, value)
            : own == Meaning.ClusterId ? Door.ClusterId
            : type == typeof(string) && name == "ProtocolType" ? "consumer"
            : type == typeof(string) ? "name"
            : type == typeof(short) && name == "Acks" ? (short)1
            : type == typeof(sbyte) && name == "ResourceType" ? wanted.Type == 0 ? ResourceTypes.Topic : wanted.Type
            : type == typeof(sbyte) && name == "KeyType" ? wanted.Type
            : own == Meaning.ProducerId ? OwnProducers.ToTenant(7)
            : type == typeof(int) && own == Meaning.BrokerId ? -1
            : null;
    }
}
