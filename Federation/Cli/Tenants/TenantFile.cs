using System.Globalization;
using Federation.Cli.Schemas;
using Federation.Cli.SignOn;
using Federation.Cli.Yaml;
using Kernel;
using Protocol.Contracts.Control;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;
using static Federation.Cli.Yaml.YamlText;

namespace Federation.Cli.Tenants;

/// <summary>A tenant as a file describes it, with the line number of each part.</summary>
/// <param name="File">The file's name.</param>
/// <param name="Lines">Line numbers by path. The control API uses the same paths in its problems.</param>
internal sealed record DescribedTenant(string File, TenantWish Wish, IReadOnlyDictionary<string, int> Lines)
{
    /// <summary>Whether it is from a tenants file of the schema registry, whose users have no rights to topics so far.</summary>
    public bool IsOfRegistry { get; init; }

    /// <summary>A mistake in one part of the file, with the line number of that part or of the nearest part around it.</summary>
    public FileMistake Mistake(string path, string message)
    {
        while (!Lines.ContainsKey(path))
        {
            path = path[..Math.Max(0, path.LastIndexOf('/'))];
        }

        return new(File, Lines[path], message);
    }
}

/// <summary>A mistake in a file.</summary>
/// <param name="Message">What is wrong, and what to write instead.</param>
internal sealed record FileMistake(string File, int Line, string Message)
{
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{File}:{Line}: {Message}");
}

/// <summary>
/// Reads tenants from YAML or JSON. A file may have several, separated by `---`, or be a tenants file of the schema registry. Collects all mistakes instead of stopping at the first.
/// </summary>
internal sealed partial class TenantFile
{
    private const int MaxBytes = 1024 * 1024;
    private const string PolicyValue = "a value, as in `acks: all`";
    private static readonly string[] Extensions = [".yaml", ".yml", ".json"];
    private static readonly string[] Resources = ["topic", "group", "transactional-id", "cluster"];

    /// <summary>The key of each resource type of ACLs. Only Kafka's tools create ACLs of the last two, and `user` could be mistaken for the principal.</summary>
    internal static readonly (string Key, string Type)[] ResourceKeys =
    [
        ("topic", "topic"), ("group", "group"), ("transactional-id", "transactionalId"), ("cluster", "cluster"), ("delegation-token", "delegationToken"), ("user-resource", "user"),
    ];

    private readonly List<DescribedTenant> _tenants = [];
    private readonly List<FileMistake> _mistakes = [];
    private string _file = "";
    private Dictionary<string, int> _lines = [];

    private TenantFile()
    {
    }

    /// <summary>The tenants of a file, or of all files of a folder, and the mistakes. Throws <see cref="CliException"/> when there is nothing to read.</summary>
    public static (IReadOnlyList<DescribedTenant> Tenants, IReadOnlyList<FileMistake> Mistakes, DescribedRules? Rules) Read(string path)
    {
        string[] files = Directory.Exists(path)
            ? [.. Directory.GetFiles(path).Where(f => Extensions.Contains(Path.GetExtension(f).ToLowerInvariant())).Order(StringComparer.Ordinal)]
            : [path];
        if (files.Length == 0)
        {
            throw new CliException($"{path} has no file that ends with {string.Join(", ", Extensions)}", ExitCode.Usage);
        }

        var reader = new TenantFile();
        foreach (var file in files)
        {
            try
            {
                var length = new FileInfo(file).Length;
                if (length > MaxBytes)
                {
                    throw new CliException($"{file} has {length} bytes, and at most {MaxBytes} are read: does it describe tenants?", ExitCode.Usage);
                }

                reader.Parse(Path.GetRelativePath(Directory.GetCurrentDirectory(), file), FileText.Decode(File.ReadAllBytes(file), file));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new CliException($"{file} cannot be read: {e.Message}", ExitCode.Usage);
            }
        }

        // An empty file is probably a mistake, for example the result of a failed export.
        return reader._tenants.Count + reader._mistakes.Count > 0 || reader._rules is not null
            ? (reader._tenants, reader._mistakes, reader._rules)
            : throw new CliException($"{path} describes no tenant; write for example `tenant: acme`", ExitCode.Usage);
    }

    /// <summary>Like Read, but for text that is already in memory. Pure.</summary>
    public static (IReadOnlyList<DescribedTenant> Tenants, IReadOnlyList<FileMistake> Mistakes) ParseText(string name, string text)
    {
        var reader = new TenantFile();
        reader.Parse(name, text);
        return (reader._tenants, reader._mistakes);
    }

    /// <summary>Reads an ACL from an option of a command: in the syntax of the files, with or without the braces. Pure.</summary>
    public static AclBody ParseAcl(string text)
    {
        var parts = text.Trim().TrimStart('{').TrimEnd('}');
        var (tenants, mistakes) = ParseText("", $"tenant: any\nacls:\n- {{ {parts} }}");
        if (mistakes.Count == 0 && tenants is [{ Wish.Acls: [var acl] }])
        {
            return acl;
        }

        var why = mistakes.Count > 0 ? $": {mistakes[0].Message}" : "";
        throw new CliException($"'{text}' is not an ACL{why}; write for example 'principal: app, operation: read, topic: orders'", ExitCode.Usage);
    }

    private void Parse(string name, string text)
    {
        _file = name;
        var before = _mistakes.Count;
        var documents = YamlText.Parse(text, Mistake);

        // A file with a repeated key has lost one of its values.
        foreach (var document in _mistakes.Count == before ? documents! : [])
        {
            if (document is YamlMappingNode file && RegistryTenantsFile.IsIn(file))
            {
                foreach (var (wish, line) in RegistryTenantsFile.Read(file))
                {
                    if (IsNew(wish.Name, line))
                    {
                        _tenants.Add(new(name, wish, new Dictionary<string, int> { [""] = line }) { IsOfRegistry = true });
                    }
                }
            }
            else if (document is YamlMappingNode rules && rules.Children.ContainsKey(DescribedRules.Key))
            {
                ReadRules(rules);
            }
            else if (document is YamlMappingNode tenant)
            {
                Read(tenant);
            }
            else if (document is not YamlScalarNode { Value: null or "" })
            {
                Mistake(document, "a tenant is expected, as `tenant: acme`");
            }
        }
    }

    private void Read(YamlMappingNode node)
    {
        _lines = new(StringComparer.Ordinal) { [""] = (int)node.Start.Line };
        var before = _mistakes.Count;
        string? tenant = null, plan = null;
        string[]? regions = null, clusters = null, credentials = null;
        Dictionary<string, string>? quotas = null, policies = null, attachments = null;
        Dictionary<string, string[]>? grants = null;
        TopicWish[]? topics = null;
        BundleWish[]? bundles = null;
        StandbyWish[]? standbys = null;
        AclBody[]? acls = null;
        string? aclDefault = null;
        ApplicationLimits[]? applications = null;
        Dictionary<string, Dictionary<string, string>>? topicPolicies = null;
        var principals = new Dictionary<string, string>(StringComparer.Ordinal);
        Each(node, "", new()
        {
            ["tenant"] = value =>
            {
                tenant = Text(value, "a name");
                _lines[""] = (int)value.Start.Line;
            },
            ["plan"] = value => plan = Text(value, "a plan's name"),
            ["regions"] = value => regions = List(value, "regions", RegionNames.Of),
            ["clusters"] = value => clusters = List(value, "clusters", RegionNames.Of),
            ["credentials"] = value => credentials = Credentials(value, principals),
            ["quotas"] = value => quotas = Texts(value, "quotas", "an amount, as 10 MB/s"),
            ["application-quotas"] = value => applications = [.. Items(value, "application-quotas", "{application: app, produce: 1MB/s}").Select(Application)],
            ["topics"] = value => topics = [.. Entries(value, "topics").Select(e => Topic(e.Name, e.Value))],
            ["bundles"] = value => bundles = [.. Entries(value, "bundles").Select(e => Bundle(e.Name, e.Value))],
            ["standbys"] = value => standbys = [.. Items(value, "standbys", "{region: eu, standby: us}").Select(Standby)],
            ["acls"] = value => acls = Acls(value),
            ["acl-default"] = value => aclDefault = Text(value, "allow or deny"),
            ["grants"] = value =>
                grants = Entries(value, "grants").ToDictionary(static e => e.Name, e => List(e.Value, $"grants/{e.Name}")),
            ["attachments"] = value => attachments = Texts(value, "attachments", "OWNER/TOPIC, as shop/orders"),
            ["policies"] = value => policies = Texts(value, "policies", PolicyValue),
            ["topic-policies"] = value => topicPolicies = Entries(value, "topic-policies").ToDictionary(static e => e.Name, e => Texts(e.Value, $"topic-policies/{e.Name}", PolicyValue)),
        });
        if (tenant is null && _mistakes.Count == before)
        {
            Mistake(node, "the name is missing; write `tenant: acme`");
        }

        if (IsNew(tenant, _lines[""]) && _mistakes.Count == before)
        {
            var wish = new TenantWish
            {
                Name = tenant, Plan = plan, Regions = regions, Clusters = clusters, Quotas = quotas, ApplicationQuotas = applications, Topics = topics, Credentials = credentials,
                Principals = principals.Count > 0 ? principals : null, Acls = acls, Policies = policies, TopicPolicies = topicPolicies, Bundles = bundles,
                Grants = grants, Attachments = attachments, Standbys = standbys, AclDefault = aclDefault,
            };
            _tenants.Add(new(_file, wish, _lines));
        }
    }

    /// <summary>Whether no other tenant has the name. If one has it, adds a mistake.</summary>
    private bool IsNew(string? tenant, int line)
    {
        if (string.IsNullOrEmpty(tenant) || _tenants.Find(other => other.Wish.Name == tenant) is not { } first)
        {
            return true;
        }

        Mistake(line, $"tenant {tenant} is described twice, also in {first.File}:{first.Lines[""]}: put both together, or choose another name");
        return false;
    }

    private TopicWish Topic(string name, YamlNode node)
    {
        int? partitions = null;
        string? home = null, failover = null;
        string[]? mirrors = null, writers = null;
        Dictionary<string, string>? policies = null, configs = null;
        if (node is not YamlScalarNode { Value: null or "" } && !IsNull(node))
        {
            Each(node, $"topics/{name}/", new()
            {
                ["partitions"] = value => partitions = int.TryParse(Text(value, "a number"), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : Mistake<int?>(value, "write a number of partitions, as 6"),
                ["home"] = value => home = Text(value, "a region") is { } region ? RegionNames.Of(region) : null,
                ["mirrors"] = value => mirrors = List(value, $"topics/{name}/mirrors", RegionNames.Of),
                ["active-active"] = value => writers = List(value, $"topics/{name}/active-active", RegionNames.Of),
                ["failover"] = value => failover = Text(value, "manual or auto"),
                ["configs"] = value => configs = Entries(value, $"topics/{name}/configs").ToDictionary(static e => e.Name, e => Setting(e.Value)),
                ["policies"] = value => policies = Texts(value, $"topics/{name}/policies", PolicyValue),
            });
        }

        return new() { Name = name, Partitions = partitions, Home = home, Mirrors = mirrors, ActiveActive = writers, Failover = failover, Configs = configs, Policies = policies };
    }

    private BundleWish Bundle(string name, YamlNode node)
    {
        var bundle = new BundleWish { Name = name };
        Each(node, $"bundles/{name}/", new()
        {
            ["prefix"] = value => bundle = bundle with { Prefix = Text(value, "a prefix, as billing-") },
            ["topics"] = value => bundle = bundle with { Topics = List(value, $"bundles/{name}/topics") },
            ["home"] = value => bundle = bundle with { Home = Text(value, "a region") is { } region ? RegionNames.Of(region) : null },
            ["mirrors"] = value => bundle = bundle with { Mirrors = List(value, $"bundles/{name}/mirrors", RegionNames.Of) },
            ["failover"] = value => bundle = bundle with { Failover = Text(value, "manual or auto") },
        });
        return bundle;
    }

    /// <summary>A setting's value. Some settings take an empty list, which needs quotes here.</summary>
    private string Setting(YamlNode node) => node is YamlScalarNode { Value: "", Style: ScalarStyle.SingleQuoted or ScalarStyle.DoubleQuoted } ? ""
        : Text(node, $"a value, as `retention.ms: 7d`, or `{AlterTopicBody.DefaultValue}` to reset the setting") ?? "";

    /// <summary>Returns the names of credentials. An item is a name, or `{name: app-2, principal: app}`.</summary>
    private string[] Credentials(YamlNode node, Dictionary<string, string> principals)
    {
        if (node is not YamlSequenceNode sequence || !sequence.Children.Any(static child => child is YamlMappingNode))
        {
            return List(node, "credentials");
        }

        var names = new List<string>();
        foreach (var child in sequence.Children)
        {
            string? name = null, principal = null;
            if (child is YamlMappingNode mapping && mapping.Children.Keys.Any(static key => key is YamlScalarNode { Value: "name" }))
            {
                Each(child, "credentials/", new() { ["name"] = value => name = Text(value, "a name"), ["principal"] = value => principal = Text(value, "a principal") });
            }
            else
            {
                name = Text(child, "a name, or `{name: app-2, principal: app}`");
            }

            if (name is not null)
            {
                names.Add(name);
                _lines[$"credentials/{name}"] = (int)child.Start.Line;
                if (principal is not null && !principals.TryAdd(name, principal))
                {
                    Mistake(child, $"credential {name} is described twice");
                }
            }
        }

        return [.. names];
    }

    private StandbyWish Standby((string Path, YamlNode Node) item)
    {
        string? principal = null, region = null, standby = null;
        Each(item.Node, $"{item.Path}/", new()
        {
            ["principal"] = value => principal = Text(value, "a principal"),
            ["region"] = value => region = Text(value, "a region") is { } name ? RegionNames.Of(name) : null,
            ["standby"] = value => standby = Text(value, "a region") is { } name ? RegionNames.Of(name) : null,
        });
        return new(principal, region, standby);
    }

    private ApplicationLimits Application((string Path, YamlNode Node) item)
    {
        var limits = Texts(item.Node, item.Path, "a name, or an amount, as 10 MB/s");
        limits.Remove("application", out var application);
        limits.Remove("client-id", out var client);
        return new(application, client, limits);
    }

    /// <summary>The items of a list, each with its path.</summary>
    private List<(string Path, YamlNode Node)> Items(YamlNode node, string path, string example)
    {
        if (node is not (YamlSequenceNode or YamlScalarNode { Value: null or "" }))
        {
            Mistake(node, $"takes a list, as `- {example}`");
        }

        var items = (node as YamlSequenceNode)?.Children.Select((child, at) => (Path: $"{path}/{at}", Node: child)).ToList() ?? [];
        items.ForEach(item => _lines[item.Path] = (int)item.Node.Start.Line);
        return items;
    }

    private AclBody[] Acls(YamlNode node)
    {
        var acls = new List<AclBody>();
        foreach (var (path, child) in Items(node, "acls", "{principal: app, operation: read, topic: orders}"))
        {
            var acl = new AclBody();
            Dictionary<string, Action<YamlNode>> keys = new()
            {
                ["principal"] = value => acl = acl with { Principal = Text(value, "a principal") },
                ["operation"] = value => acl = acl with { Operation = AclCommands.OperationsOf(List(value, $"{path}/operation")) },
                ["prefixed"] = value => acl = acl with { PatternType = IsTrue(value) ? "prefixed" : null },
                ["deny"] = value => acl = acl with { Permission = IsTrue(value) ? "deny" : null },
                ["host"] = value => acl = acl with { Host = Text(value, "an address") },
            };
            foreach (var (resource, type) in ResourceKeys)
            {
                keys[resource] = value =>
                {
                    if (acl.ResourceType is not null)
                    {
                        Mistake(value, $"an ACL is about one of {string.Join(", ", Resources)}");
                    }

                    if (resource == "cluster" && Choice.Find((value as YamlScalarNode)?.Value, "false", "no", "off") is not null)
                    {
                        Mistake(value, "write `cluster: true` for an ACL of the cluster, and leave it out for other ACLs");
                    }

                    acl = acl with
                    {
                        ResourceType = type,
                        Name = resource == "cluster" ? "kafka-cluster" : Text(value, "a name, or \"*\" in quotes"),
                    };
                };
            }

            // Between braces, YAML reads `operation: read, write` as `operation: read` and a key `write` without a value.
            var further = (child as YamlMappingNode)?.Children.SkipWhile(static entry => $"{entry.Key}" != "operation").Skip(1)
                .TakeWhile(entry => entry.Value is YamlScalarNode { Value: null or "" } && !keys.ContainsKey($"{entry.Key}")).Select(static entry => $"{entry.Key}").ToList();
            further?.ForEach(operation => keys[operation] = _ => acl = acl with { Operation = $"{acl.Operation} {operation}" });
            Each(child, path + "/", keys);
            if (acl.ResourceType is null)
            {
                Mistake(child, $"an ACL is about one of {string.Join(", ", Resources)}");
            }

            acls.Add(acl);
        }

        return [.. acls];
    }

    /// <summary>Passes each entry of a mapping to the reader of its key. A key without a reader is a mistake.</summary>
    private void Each(YamlNode node, string path, Dictionary<string, Action<YamlNode>> readers)
    {
        foreach (var (name, value) in Entries(node, path.TrimEnd('/')))
        {
            if (readers.TryGetValue(name, out var read))
            {
                read(value);
            }
            else
            {
                Mistake(_lines[$"{path}{name}"], $"'{name}' is not known{Spelling.Hint(name, readers.Keys)}");
            }
        }
    }

    private List<(string Name, YamlNode Value)> Entries(YamlNode node, string path)
    {
        var entries = new List<(string, YamlNode)>();
        if (node is YamlMappingNode mapping)
        {
            foreach (var (key, value) in mapping.Children)
            {
                if (key is not YamlScalarNode { Value: { } name })
                {
                    Mistake(key, "a name is expected before ':'; is a template not filled in?");
                    continue;
                }

                _lines[path.Length == 0 ? name : $"{path}/{name}"] = (int)key.Start.Line;
                entries.Add((name, value));
            }
        }
        else if (node is not YamlScalarNode { Value: null or "" })
        {
            Mistake(node, "takes settings of its own, on indented lines below it");
        }

        return entries;
    }

    /// <param name="what">What each text is, for the mistake if one is missing.</param>
    private Dictionary<string, string> Texts(YamlNode node, string path, string what) =>
        Entries(node, path).ToDictionary(static e => e.Name, e => Text(e.Value, what) ?? "", StringComparer.Ordinal);

    /// <param name="read">Converts each item; null if they stay as they are.</param>
    private string[] List(YamlNode node, string path, Func<string, string>? read = null)
    {
        read ??= static item => item;
        string[] items;
        switch (node)
        {
            case YamlSequenceNode sequence when sequence.Children.All(static child => child is YamlScalarNode { Value.Length: > 0 } && !IsNull(child)):
                items = [.. sequence.Children.Select(static child => ((YamlScalarNode)child).Value!).Select(read)];
                for (var i = 0; i < items.Length; i++)
                {
                    _lines[$"{path}/{items[i]}"] = (int)sequence.Children[i].Start.Line;
                }

                return items;
            case YamlScalarNode { Value: { } text } when !IsNull(node):
                return [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(read)];
            default:
                Mistake(node, "takes a list, as [a, b]");
                return [];
        }
    }

    private string? Text(YamlNode node, string what) => node is YamlScalarNode { Value: { Length: > 0 } text } && !IsNull(node) ? text : Mistake<string>(node, $"write {what}");

    private bool IsTrue(YamlNode node)
    {
        var text = Choice.Find((node as YamlScalarNode)?.Value, "true", "false");
        if (text is null)
        {
            Mistake(node, "write true or false");
        }

        return text == "true";
    }

    private T? Mistake<T>(YamlNode node, string what)
    {
        Mistake(node, what);
        return default;
    }

    private void Mistake(YamlNode node, string what) => Mistake((int)node.Start.Line, what);

    private void Mistake(int line, string what) => _mistakes.Add(new(_file, line, what));
}
