using System.Collections;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Broker.Node;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Standalone.Run;
using Kernel;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Protocol.Wire;
using Xunit.Sdk;

namespace Tests.Unit.Manual;

/// <summary>The generated pages of docs/reference agree with the code. UPDATE_REFERENCE=1 writes them.</summary>
public sealed partial class ManualReferenceTests : IDisposable
{
    private static readonly string[] Products = ["Broker", "Federation", "Hosting", "Protocol", "QuotaService", "SchemaRegistry"];

    /// <summary>Together, these files make `fed run` look for each of its settings.</summary>
    private static readonly string[] Configurations =
    [
        "{ region: eu, gateway: { listeners: { clients: { security: mtls } } }, http: { listeners: { https: {}, grpc: {} } } }",
        "{ region: eu, cluster: kafka, kafka: { bootstrap: ['127.0.0.1:9092'] } }",
        "{ region: eu, control: { sign-on: { providers: { NAME: {} } } } }",
    ];

    /// <summary>Settings that take a map or a list of maps, and so have no single variable.</summary>
    private static readonly string[] Collections =
        ["control-nodes", "broker.properties", "gateway.client-zones", "LISTENER.certificates", "LISTENER.tenant-hosts"];

    private readonly string _folder = Directory.CreateTempSubdirectory("reference-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void The_commands_are_current()
    {
        var page = ReferencePage.Named("commands");
        page.Check(CommandReference.Write(page));
    }

    [Fact]
    public void The_settings_are_current()
    {
        var names = new SortedSet<string>(Collections, StringComparer.OrdinalIgnoreCase);
        foreach (var text in Configurations)
        {
            var file = ConfigFile.Parse("region.yaml", text, new Hashtable());
            _ = RegionFile.Read(file);
            foreach (var path in file.Settings)
            {
                var listener = ListenerPath().Match(path);
                names.UnionWith(listener.Success ? [listener.Value, $"LISTENER{path[listener.Length..]}"] : [path]);
            }
        }

        var rows = names.Where(static name => !Collections.Any(map => name.StartsWith($"{map}.", StringComparison.Ordinal)));
        Check("settings", ["setting", "default", "meaning"], rows.Select(static name => new[] { $"`{name}`", null, null }));
    }

    [Fact]
    public void The_findings_are_current() => Check(
        "findings",
        ["code", "severity", "observed", "runbook and notes", "usual remedy"],
        from field in typeof(FindingKind).GetFields()
        let kind = (FindingKind)field.GetValue(null)!
        let severity = kind.Severity.ToString().ToLowerInvariant() + (kind.IsLikely ? ", likely" : "")
        select new[] { $"`{kind.Code}`", severity, null, null, kind.Remedy });

    [Fact]
    public void The_limits_are_current()
    {
        var source = File.ReadAllText(Path.Combine(SourceTree.Root, "Kernel", "Limits.cs"));
        var rows =
            from declaration in SyntaxFactory.ParseCompilationUnit(source).DescendantNodes().OfType<FieldDeclarationSyntax>()
            from variable in declaration.Declaration.Variables
            let field = typeof(Limits).GetField(variable.Identifier.Text)
            where field is not null
            select new[] { $"`{field.Name}`", ValueOf(field.Name, field.GetValue(null)), SummaryOf(declaration) };
        Check("limits", ["limit", "value", "meaning"], rows);
    }

    /// <summary>Reads the source, because a running process has only the metrics of the features that are in use.</summary>
    [Fact]
    public void The_metrics_are_current()
    {
        var metrics = Products
            .SelectMany(static product => Directory.GetFiles(Path.Combine(SourceTree.Root, product), "*.cs", SearchOption.AllDirectories))
            .Order(StringComparer.Ordinal).SelectMany(static path => Metric().Matches(File.ReadAllText(path)))
            .ToLookup(static match => match.Groups["name"].Value, static match => match.Groups["help"].Value);
        var rows = metrics.OrderBy(static metric => metric.Key, StringComparer.Ordinal)
            .Select(static metric => new[] { $"`{metric.Key}`", metric.FirstOrDefault(static help => help.Length > 0) });
        Check("metrics", ["metric", "meaning"], rows);
    }

    [Fact]
    public async Task The_APIs_of_Kafka_are_current()
    {
        await using var node = await BrokerNode.StartAsync(new BrokerOptions
        {
            DataDirectory = _folder, Listeners = [new("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "127.0.0.1", 0)],
        });
        var broker = node.Apis.Public.ToDictionary(static api => api.Key, static api => $"{api.Versions}");
        var gateway = ApiVersionTable.Known.Shown(signsIn: true)
            .ToDictionary(static api => (ApiKey)api.ApiKey, static api => $"{new VersionRange(api.MinVersion, api.MaxVersion)}");
        var rows =
            from key in broker.Keys.Union(gateway.Keys).Order()
            let reason = ServedApis.All.FirstOrDefault(api => api.Key == key).Reason ?? ""
            select new[] { $"{(int)key}", $"{key}", gateway.GetValueOrDefault(key, "no"), broker.GetValueOrDefault(key, "no"), reason };
        Check("kafka-apis", ["key", "API", "gateway", "broker", "at a gateway"], rows);
    }

    [Fact]
    public void An_old_page_fails_and_an_update_keeps_what_was_written()
    {
        var path = Path.Combine(_folder, "page.md");
        var start = $"# Title\n{ReferencePage.Marker}\n| a | b | c |\n|---|---|---|\n";
        File.WriteAllText(path, $"{start}| kept | 1 | x\\|y |\n| removed | 1 | z |\n");

        Assert.Contains("out of date", Assert.Throws<TrueException>(() => Run("kept", false)).Message, StringComparison.Ordinal);
        Run("kept", isUpdated: true);
        Assert.Equal($"{start}| kept | 2 | x\\|y |\n", File.ReadAllText(path));
        Run("kept", isUpdated: false);
        Assert.Contains("Fill in", Assert.Throws<TrueException>(() => Run("new", true)).Message, StringComparison.Ordinal);

        void Run(string key, bool isUpdated)
        {
            var page = new ReferencePage(path, isUpdated);
            page.Check(page.Table(["a", "b", "c"], [[key, "2", null]]));
        }
    }

    private static void Check(string name, string[] columns, IEnumerable<string?[]> rows)
    {
        var page = ReferencePage.Named(name);
        page.Check(page.Table(columns, rows));
    }

    private static string ValueOf(string name, object? value)
    {
        const int MiB = 1024 * 1024;
        if (value is not (int or long))
        {
            return FormattableString.Invariant($"{value}");
        }

        var number = Convert.ToInt64(value, CultureInfo.InvariantCulture);
        var isMiB = name.Contains("Bytes", StringComparison.Ordinal) && number % MiB == 0;
        return isMiB ? $"{number / MiB} MiB" : number.ToString("N0", CultureInfo.InvariantCulture);
    }

    private static string SummaryOf(FieldDeclarationSyntax declaration)
    {
        var lines = declaration.GetLeadingTrivia().ToFullString().Split('\n', StringSplitOptions.TrimEntries)
            .Where(static line => line.StartsWith("///", StringComparison.Ordinal)).Select(static line => line[3..]);
        var comment = XElement.Parse($"<comment>{string.Concat(lines)}</comment>");
        foreach (var reference in comment.Descendants("see").ToList())
        {
            reference.Value = $"`{reference.FirstAttribute?.Value}`";
        }

        return comment.Value;
    }

    [GeneratedRegex(@"^\w+\.listeners\.\w+")]
    private static partial Regex ListenerPath();

    // A metric's name, and its help if that is the next argument, or follows the type.
    [GeneratedRegex("""
        "(?<name>(broker|dotnet|fed|federation|process|schema_registry)_[a-z0-9_]+)"(,\s*("[a-z]+",\s*)?"(?<help>[A-Z0-9][^"]*)")?
        """)]
    private static partial Regex Metric();
}
