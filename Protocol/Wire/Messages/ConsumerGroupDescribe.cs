using Protocol.Wire.Codec;

namespace Protocol.Wire.Messages;

/// <summary>State, members and assignments of groups that use the consumer protocol (KIP-848).</summary>
[KafkaMessage(ApiKey.ConsumerGroupDescribe, MessageKind.Request, Versions = "0-1", Flexible = "0+")]
public sealed partial class ConsumerGroupDescribeRequest
{
    [Field("0+", Meaning = Meaning.GroupId)]
    public List<string> GroupIds { get; set; } = [];

    [Field("0+")]
    public bool IncludeAuthorizedOperations { get; set; }
}

/// <summary>The answer to <see cref="ConsumerGroupDescribeRequest"/>.</summary>
[KafkaMessage(ApiKey.ConsumerGroupDescribe, MessageKind.Response, Versions = "0-1", Flexible = "0+")]
public sealed partial class ConsumerGroupDescribeResponse
{
    [Field("0+")]
    public int ThrottleTimeMs { get; set; }

    [Field("0+")]
    public List<DescribedGroup> Groups { get; set; } = [];

    [KafkaStruct]
    public sealed partial class DescribedGroup
    {
        [Field("0+")]
        public short ErrorCode { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.ErrorText)]
        public string? ErrorMessage { get; set; }

        [Field("0+", Meaning = Meaning.GroupId)]
        public string GroupId { get; set; } = "";

        [Field("0+", Meaning = Meaning.Opaque)]
        public string GroupState { get; set; } = "";

        [Field("0+")]
        public int GroupEpoch { get; set; }

        [Field("0+")]
        public int AssignmentEpoch { get; set; }

        [Field("0+", Meaning = Meaning.Opaque)]
        public string AssignorName { get; set; } = "";

        [Field("0+")]
        public List<Member> Members { get; set; } = [];

        [Field("0+")]
        public int AuthorizedOperations { get; set; } = int.MinValue;
    }

    [KafkaStruct]
    public sealed partial class Member
    {
        [Field("0+", Meaning = Meaning.MemberId)]
        public string MemberId { get; set; } = "";

        [Field("0+", Nullable = "0+", Meaning = Meaning.MemberId)]
        public string? InstanceId { get; set; }

        [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
        public string? RackId { get; set; }

        [Field("0+")]
        public int MemberEpoch { get; set; }

        [Field("0+", Meaning = Meaning.Opaque)]
        public string ClientId { get; set; } = "";

        [Field("0+", Meaning = Meaning.ClientHost)]
        public string ClientHost { get; set; } = "";

        [Field("0+", Meaning = Meaning.TopicName)]
        public List<string> SubscribedTopicNames { get; set; } = [];

        [Field("0+", Nullable = "0+", Meaning = Meaning.Opaque)]
        public string? SubscribedTopicRegex { get; set; }

        [Field("0+")]
        public MemberAssignment Assignment { get; set; } = new();

        [Field("0+")]
        public MemberAssignment TargetAssignment { get; set; } = new();

        [Field("1+")]
        public sbyte MemberType { get; set; } = -1;
    }

    [KafkaStruct]
    public sealed partial class MemberAssignment
    {
        [Field("0+")]
        public List<AssignedTopic> TopicPartitions { get; set; } = [];
    }

    [KafkaStruct]
    public sealed partial class AssignedTopic
    {
        [Field("0+", Meaning = Meaning.TopicId)]
        public Guid TopicId { get; set; }

        [Field("0+", Meaning = Meaning.TopicName)]
        public string TopicName { get; set; } = "";

        [Field("0+")]
        public List<int> Partitions { get; set; } = [];
    }
}
