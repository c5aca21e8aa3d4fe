using System.Globalization;
using System.Text.RegularExpressions;
using Kernel;
using Protocol.Contracts.Control;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;
using YamlDotNet.Serialization;

namespace Federation.Cli.Tenants;

/// <summary>Writes a tenant as YAML that <see cref="TenantFile"/> reads. A text has quotes unless every YAML reader takes it for a text. Pure.</summary>
internal static partial class TenantYaml
{
    private const string UserPrefix = "User:";
    private const string Header = "# For `fed apply`. Passwords are not exported: a credential that is created from this file gets a new one.\n";

    public static string Write(TenantWish tenant)
    {
        var root = Map(
            MappingStyle.Block,
            ("tenant", Text(tenant.Name)),
            ("plan", Text(tenant.Plan)),
            ("regions", Line(tenant.Regions?.Select(Text))),
            ("clusters", Line(tenant.Clusters?.Select(Text))),
            ("quotas", Texts(tenant.Quotas)),
            ("application-quotas", Lines(tenant.ApplicationQuotas?.Select(Application))),
            ("bundles", tenant.Bundles is { Length: > 0 } bundles ? Map(MappingStyle.Block, bundles.Select(static bundle => (bundle.Name!, Bundle(bundle)))) : null),
            ("topics", tenant.Topics is { Length: > 0 } topics ? Map(MappingStyle.Block, topics.Select(static topic => (topic.Name!, Topic(topic)))) : null),
            ("credentials", Lines(tenant.Credentials?.Select(name => Credential(name, tenant.Principals?.GetValueOrDefault(name))))),
            ("standbys", Lines(tenant.Standbys?.Select(Standby))),
            ("acl-default", Text(tenant.AclDefault)),
            ("acls", Lines(tenant.Acls?.Select(Acl))),
            ("grants", tenant.Grants is { } grants
                ? Map(MappingStyle.Block, grants.Select(static topic => (topic.Key, Line(topic.Value.Select(Text)))))
                : null),
            ("attachments", Texts(tenant.Attachments)),
            ("policies", Texts(tenant.Policies)),
            ("topic-policies", tenant.TopicPolicies is { Count: > 0 } rules ? Map(MappingStyle.Block, rules.Select(static topic => (topic.Key, Texts(topic.Value)))) : null));

        using var text = new StringWriter(CultureInfo.InvariantCulture) { NewLine = "\n" };
        var emitter = new Emitter(text, EmitterSettings.Default.WithNewLine("\n").WithIndentedSequences());
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart());
        ((IYamlConvertible)root).Write(emitter, static (_, _) => { });
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());
        return Header + text;
    }

    private static YamlNode? Topic(TopicWish topic) => Map(
        MappingStyle.Block,
        ("partitions", topic.Partitions is { } partitions ? new YamlScalarNode(partitions.ToString(CultureInfo.InvariantCulture)) : null),
        ("home", Text(topic.Home)),
        ("active-active", Line(topic.ActiveActive?.Select(Text))),
        ("mirrors", Line(topic.Mirrors?.Select(Text))),
        ("failover", Text(topic.Failover)),
        ("configs", topic.Configs is { Count: > 0 } ? Texts(topic.Configs) : null),
        ("policies", Texts(topic.Policies)));

    private static YamlNode? Bundle(BundleWish bundle) => Map(
        MappingStyle.Block,
        ("prefix", Text(bundle.Prefix)),
        ("topics", Line(bundle.Topics?.Select(Text))),
        ("home", Text(bundle.Home)),
        ("mirrors", Line(bundle.Mirrors?.Select(Text))),
        ("failover", Text(bundle.Failover)));

    private static YamlNode? Standby(StandbyWish rule) =>
        Map(MappingStyle.Flow, ("principal", Text(rule.Principal)), ("region", Text(rule.Region)), ("standby", Text(rule.Standby)));

    private static YamlNode? Application(ApplicationLimits entry) => Map(
        MappingStyle.Flow,
        [("application", Text(entry.Application)), ("client-id", Text(entry.Client)), .. (entry.Limits ?? []).Select(static limit => (limit.Key, Text(limit.Value)))]);

    private static YamlNode? Credential(string name, string? principal) => principal is null ? Text(name) : Map(MappingStyle.Flow, ("name", Text(name)), ("principal", Text(principal)));

    private static YamlNode? Acl(AclBody acl)
    {
        var resource = Array.Find(TenantFile.ResourceKeys, known => Is(acl.ResourceType, known.Type)).Key
            ?? throw new CliException($"an ACL has the resource type {acl.ResourceType}, which this version of `fed` does not know", ExitCode.Error);

        // The reader adds the prefix to a principal that has none.
        var name = acl.Principal?.StartsWith(UserPrefix, StringComparison.Ordinal) == true ? acl.Principal[UserPrefix.Length..] : "";
        return Map(
            MappingStyle.Flow,
            ("principal", Text(name.Length == 0 || name.StartsWith(UserPrefix, StringComparison.Ordinal) ? acl.Principal : name)),
            ("operation", Text(acl.Operation)),
            (resource, resource == "cluster" ? Flag(true) : Text(acl.Name)),
            ("prefixed", Flag(Is(acl.PatternType, "prefixed"))),
            ("deny", Flag(Is(acl.Permission, "deny"))),
            ("host", acl.Host == "*" ? null : Text(acl.Host)));

        static bool Is(string? text, string word) => Choice.Find(text, word) is not null;

        static YamlNode? Flag(bool isSet) => isSet ? new YamlScalarNode("true") : null;
    }

    /// <summary>A mapping without the entries that have no value.</summary>
    private static YamlMappingNode Map(MappingStyle style, params IEnumerable<(string Key, YamlNode? Value)> entries) =>
        new(entries.Where(static entry => entry.Value is not null).Select(static entry => KeyValuePair.Create(Text(entry.Key)!, entry.Value!))) { Style = style };

    private static YamlNode? Texts(Dictionary<string, string>? texts) =>
        texts is null ? null : Map(MappingStyle.Block, texts.OrderBy(static entry => entry.Key, StringComparer.Ordinal).Select(static entry => (entry.Key, Text(entry.Value))));

    /// <summary>A list in one line.</summary>
    private static YamlNode? Line(IEnumerable<YamlNode?>? items) => items is null ? null : new YamlSequenceNode(items.OfType<YamlNode>()) { Style = SequenceStyle.Flow };

    /// <summary>A list with one line for each item.</summary>
    private static YamlNode? Lines(IEnumerable<YamlNode?>? items) => items is null ? null : new YamlSequenceNode(items.OfType<YamlNode>()) { Style = SequenceStyle.Block };

    private static YamlNode? Text(string? text) => text is null ? null : new YamlScalarNode(text)
    {
        Style = PlainText().IsMatch(text) && Choice.Find(text, "true", "false", "null", "yes", "no", "on", "off", "y", "n") is null ? ScalarStyle.Plain : ScalarStyle.DoubleQuoted,
    };

    /// <summary>A word, or an amount with a unit, as `10MB/s` and `7d`.</summary>
    [GeneratedRegex(@"\A([A-Za-z][A-Za-z0-9._/-]*|[1-9][0-9]*([kMGT]i?B?(/s)?|B(/s)?|/s|ms|[smhd]))\z", RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture)]
    private static partial Regex PlainText();
}
