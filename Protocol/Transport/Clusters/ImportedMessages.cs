using System.Text;
using System.Text.RegularExpressions;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Protocol.Transport.Clusters;

/// <summary>
/// Translates requests for an imported cluster, and its answers. The fields' <see cref="Meaning"/> says where the names are; the few fields whose meaning depends on
/// another field are handled here. Records are neither read nor copied. ACLs and quotas pass unchanged, because they have a tenant's own names anyway.
/// </summary>
public static class ImportedMessages
{
    private const sbyte TopicResource = 2;
    private const sbyte ClientMetricsResource = 16;
    private const sbyte GroupResource = 32;

    // Sorts before all characters of topic names. So a name with it is the position right after a topic.
    private const char AfterTopic = '!';

    /// <summary>
    /// A copy of a request with the cluster's names, which shares the request's records. Throws <see cref="IOException"/> if the request has a name of another tenant.
    /// </summary>
    public static IWireMessage ToCluster(this ImportedNames names, IWireMessage request, short version)
    {
        var copy = request.Copy();
        var position = (copy as DescribeTopicPartitionsRequest)?.Cursor?.TopicName;
        copy.Visit(new Renaming(names.TopicToCluster, names.GroupToCluster, ProtocolTypeOf(request)), version);
        switch (copy)
        {
            case MetadataRequest metadata:
                metadata.TopicPrefix = null;
                break;
            case ShareFetchRequest fetch:
                fetch.TenantPrefix = "";
                break;
            case ListTransactionsRequest { TransactionalIdPattern: { Length: > 0 } pattern } list:
                list.TransactionalIdPattern = pattern == $"(?s){Regex.Escape(names.Prefix)}.*" ? null
                    : throw new IOException("an imported cluster cannot match a regular expression against qualified transactional ids");
                break;
            case DescribeTopicPartitionsRequest { Cursor: { } cursor } when position is [.., AfterTopic] || position == names.Prefix:
                cursor.TopicName = position!.StartsWith(names.Prefix, StringComparison.Ordinal) ? position[names.Prefix.Length..] : position;
                break;
            case AlterConfigsRequest alter:
                foreach (var config in alter.Resources.Where(static r => r.ResourceType == GroupResource).SelectMany(static r => r.Configs))
                {
                    config.Value = Setting(config.Name, config.Value, names.TopicToCluster);
                }

                break;
            case IncrementalAlterConfigsRequest alter:
                foreach (var config in alter.Resources.Where(static r => r.ResourceType == GroupResource).SelectMany(static r => r.Configs))
                {
                    config.Value = Setting(config.Name, config.Value, names.TopicToCluster);
                }

                break;
        }

        return copy;
    }

    /// <summary>Gives an answer of the cluster the federation's names.</summary>
    /// <param name="request">The request as it was before <see cref="ToCluster"/>.</param>
    public static void ToFederation(this ImportedNames names, IWireMessage answer, IWireMessage request, short version)
    {
        // A member that is connected to the cluster itself may read an internal topic. Its group is the tenant's all the same, and must not have foreign names.
        Func<string, string> topic = answer is DescribeGroupsResponse or ConsumerGroupDescribeResponse or ShareGroupDescribeResponse or JoinGroupResponse
            ? name => names.TopicToFederation(name) is var known && known.StartsWith(names.Prefix, StringComparison.Ordinal) ? known : names.Prefix + name
            : names.TopicToFederation;
        if (answer is DescribeGroupsResponse described)
        {
            described.Groups.ForEach(group => new DescribeGroupsResponse { Groups = [group] }.Visit(VisitorFor(group.ProtocolType), version));
            return;
        }

        answer.Visit(VisitorFor(ProtocolTypeOf(request)), version);
        if (answer is DescribeTopicPartitionsResponse { NextCursor: { } next } && !next.TopicName.StartsWith(names.Prefix, StringComparison.Ordinal))
        {
            // Reserved topics lie between the tenant's. A cursor at one of them would look like the end of the tenant's topics.
            (next.TopicName, next.PartitionIndex) = ($"{names.Prefix}{next.TopicName}{AfterTopic}", 0);
        }
        else if (answer is DescribeConfigsResponse configs)
        {
            foreach (var config in configs.Results.Where(static r => r.ResourceType == GroupResource).SelectMany(static r => r.Configs))
            {
                config.Value = Setting(config.Name, config.Value, names.TopicToFederation);
                config.Synonyms.ForEach(synonym => synonym.Value = Setting(synonym.Name, synonym.Value, names.TopicToFederation));
            }
        }

        Renaming VisitorFor(string? protocolType) => new(topic, names.GroupToFederation, protocolType) { Quotes = new(names, request, version) };
    }

    private static string? ProtocolTypeOf(IWireMessage request) => (request as JoinGroupRequest)?.ProtocolType ?? (request as SyncGroupRequest)?.ProtocolType;

    /// <summary>The value of a group's setting. One of them names a topic.</summary>
    private static string? Setting(string name, string? value, Func<string, string> topic) =>
        name == DeadLetter.TopicSetting && value is not null ? topic(value) : value;

    /// <param name="protocolType">The group's protocol type; null if it is not known.</param>
    private sealed class Renaming(Func<string, string> topic, Func<string, string> groupOrId, string? protocolType) : EntityVisitor
    {
        /// <summary>Translates error texts; null: they stay as they are.</summary>
        public QuotedNames? Quotes { get; init; }

        public override string TopicName(string name) => topic(name);

        public override string GroupId(string group) => groupOrId(group);

        public override string TransactionalId(string id) => groupOrId(id);

        // The key of a share partition begins with its group.
        public override string CoordinatorKey(string key, sbyte? keyType) => groupOrId(key);

        public override string ResourceName(string name, sbyte resourceType) => resourceType switch
        {
            TopicResource => topic(name),
            GroupResource or ClientMetricsResource => groupOrId(name),
            _ => name,
        };

        public override ReadOnlyMemory<byte> ConsumerSubscription(ReadOnlyMemory<byte> bytes) =>
            protocolType is null or "consumer" ? ConsumerProtocolBytes.RewriteSubscription(bytes, topic) : bytes;

        public override ReadOnlyMemory<byte> ConsumerAssignment(ReadOnlyMemory<byte> bytes) =>
            protocolType is null or "consumer" ? ConsumerProtocolBytes.RewriteAssignment(bytes, topic) : bytes;

        public override string? ErrorText(string? text) => text is null || Quotes is null ? text : Quotes.Qualify(text);
    }

    /// <summary>
    /// Qualifies the request's names in error texts, if they have a dot. Otherwise "orders.v1" would pass for a name of the tenant "orders", and gateways would hide it.
    /// Names without a dot may be ordinary words of the text.
    /// </summary>
    private sealed class QuotedNames(ImportedNames names, IWireMessage request, short version)
    {
        private Dictionary<string, string>? _qualified;

        public string Qualify(string text)
        {
            if (!text.Contains('.', StringComparison.Ordinal))
            {
                return text;
            }

            _qualified ??= Collect();
            var result = new StringBuilder(text.Length);
            for (var at = 0; at < text.Length;)
            {
                var end = at;
                while (end < text.Length && (char.IsLetterOrDigit(text[end]) || text[end] is '.' or '_' or '-'))
                {
                    end++;
                }

                // A full stop after a word ends the sentence.
                var word = text[at..end].TrimEnd('.');
                end = Math.Max(end, at + 1);
                result.Append(_qualified.GetValueOrDefault(word, word)).Append(text, at + word.Length, end - at - word.Length);
                at = end;
            }

            return result.ToString();
        }

        private Dictionary<string, string> Collect()
        {
            var found = new Dictionary<string, string>(StringComparer.Ordinal);
            request.Copy().Visit(new Renaming(name => Note(name, names.TopicToCluster(name)), name => Note(name, names.GroupToCluster(name)), protocolType: ""), version);
            return found;

            string Note(string qualified, string onCluster)
            {
                if (onCluster.Contains('.', StringComparison.Ordinal))
                {
                    found[onCluster] = qualified;
                }

                return qualified;
            }
        }
    }
}
