using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;
using Federation.Cli.Yaml;
using Kernel;
using YamlDotNet.RepresentationModel;

namespace Federation.Standalone.Run;

/// <summary>A mistake in the configuration.</summary>
/// <param name="Place">The file with its line, or the environment variable.</param>
/// <param name="Message">What is wrong, and what to write instead.</param>
internal sealed record ConfigMistake(string Place, string Message)
{
    /// <summary>Whether `fed run` refuses to start. With other mistakes a region runs, but not as it should; `fed run --check` rejects them too.</summary>
    public bool PreventsStart { get; init; } = true;

    public override string ToString() => $"{Place}: {Message}";
}

/// <summary>
/// A configuration file in YAML with the environment variables that override it. Collects all mistakes instead of stopping at the first one. Every setting
/// has a variable: FED_GATEWAY_LISTENERS_CLIENTS_BIND overrides `gateway.listeners.clients.bind`. An empty variable counts as not set.
/// </summary>
internal sealed partial class ConfigFile
{
    private const int MaxBytes = 1024 * 1024;
    private const string Prefix = "FED_";

    /// <summary>Variables of the command line tool and of the systemd unit. They are not mistakes if a server has them too.</summary>
    private static readonly HashSet<string> Others =
    [
        "FED_URL", "FED_TOKEN", "FED_TOKEN_FILE", "FED_CERTIFICATE", "FED_KEY", "FED_AUTHORITY", "FED_REGISTRY", "FED_REGISTRY_USER",
        "FED_REGISTRY_TOKEN", "FED_CREDENTIAL", "FED_PROFILE", "FED_PROFILE_FILE", "FED_TENANT", ServiceData.Variable,
    ];

    private readonly string _name;
    private readonly Dictionary<string, string> _variables;
    private readonly HashSet<string> _settings = new(StringComparer.Ordinal);
    private readonly List<ConfigNode> _sections = [];
    private readonly List<(int Line, ConfigMistake Mistake)> _mistakes = [];

    private ConfigFile(string name, IDictionary environment, bool isPublic)
    {
        _name = name;
        IsPublic = isPublic;
        Environment = environment;

        // A variable that was filled from a file, as from a Kubernetes Secret, usually ends with a line break.
        _variables = environment.Keys.Cast<string>().Where(static key => key.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(key => (key, Value: ((string?)environment[key] ?? "").TrimEnd('\r', '\n'))).Where(static variable => variable.Value.Length > 0).ToDictionary(StringComparer.Ordinal);
    }

    /// <summary>The top of the file; null if the file has no settings that can be read.</summary>
    public ConfigNode? Root { get; private set; }

    /// <summary>The folder that has the file; null for a text from elsewhere.</summary>
    public string? Folder { get; private set; }

    /// <summary>All environment variables.</summary>
    public IDictionary Environment { get; }

    /// <summary>Whether all users of the machine can read the file.</summary>
    public bool IsPublic { get; }

    /// <summary>The paths of the settings that were looked for so far.</summary>
    public IReadOnlySet<string> Settings => _settings;

    /// <summary>The settings that were read so far, and whose value in the file a variable replaces with another one.</summary>
    public SortedSet<string> Overridden { get; } = new(StringComparer.Ordinal);

    /// <summary>All mistakes so far, by line of the file; those in environment variables last.</summary>
    public IReadOnlyList<ConfigMistake> Mistakes => [.. _mistakes.OrderBy(static m => m.Line).Select(static m => m.Mistake)];

    /// <summary>Reads a file. If it cannot be read or is not YAML, that is a mistake too.</summary>
    public static ConfigFile Read(string path, IDictionary environment)
    {
        var name = Path.GetFileName(path);
        try
        {
            var length = new FileInfo(path).Length;
            if (length > MaxBytes)
            {
                return Failed(name, 0, $"the file has {length} bytes, but a region's configuration has at most {MaxBytes}");
            }

            var file = Parse(name, File.ReadAllText(path), environment, !OperatingSystem.IsWindows() && File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead));
            file.Folder = Path.GetDirectoryName(path);
            return file;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Failed(path, 0, $"the file cannot be read: {e.Message}");
        }
    }

    /// <summary>Only environment variables, for a command that has no file.</summary>
    public static ConfigFile OfVariables(IDictionary environment)
    {
        var file = new ConfigFile("environment", environment, isPublic: false);
        file.Root = file.Section("", null, 0);
        return file;
    }

    /// <summary>Reads the text of a file. If it is not YAML, that is a mistake too.</summary>
    /// <param name="name">The file's name, for messages.</param>
    /// <param name="isPublic">Whether all users of the machine can read the file.</param>
    public static ConfigFile Parse(string name, string text, IDictionary environment, bool isPublic = false)
    {
        var file = new ConfigFile(name, environment, isPublic);
        if (YamlText.Parse(text, (line, message) => file.Add(line, message)) is not { } documents)
        {
            return file;
        }

        if (documents is [_, var second, ..])
        {
            file.Add((int)second.Start.Line, "a second document begins here; one file describes one process");
        }

        var root = documents.FirstOrDefault();
        if (root is YamlMappingNode or null or YamlScalarNode { Value: null or "" })
        {
            file.Root = file.Section("", root as YamlMappingNode, 1);
        }
        else
        {
            file.Add((int)root.Start.Line, "settings are expected, as `region: eu-west`");
        }

        return file;
    }

    /// <summary>Adds a mistake for every setting that no section has read, and for every FED_ variable that does not belong to a setting.</summary>
    public void CheckRest()
    {
        foreach (var section in _sections)
        {
            section.CheckRest();
        }

        var known = _settings.Select(VariableOf).ToHashSet(StringComparer.Ordinal);
        var unknown = _variables.Keys.Except(known).Except(Others).Where(name => !IsOfKubernetes(name, _variables[name]));
        foreach (var name in unknown.Order(StringComparer.Ordinal))
        {
            var nearest = Spelling.Nearest(name, known);
            _mistakes.Add((int.MaxValue, new(name, $"this variable sets nothing{(nearest is null ? "; remove it" : $"; did you mean {nearest}?")}")));
        }
    }

    internal ConfigNode Section(string path, YamlMappingNode? yaml, int line)
    {
        var section = new ConfigNode(this, path, yaml, line);
        _sections.Add(section);
        return section;
    }

    /// <summary>Finds the section to which a misplaced setting belongs: the one just above it, or else the only one that has such a setting. Null if there is none.</summary>
    /// <param name="above">The path of the setting above it.</param>
    internal ConfigNode? OwnerOf(string name, string? above)
    {
        var owners = _sections.Where(section => section.Has(name)).ToList();
        return owners.Find(section => section.Place == above) ?? (owners.Count == 1 ? owners[0] : null);
    }

    internal string? Variable(string path)
    {
        _settings.Add(path);
        return _variables.GetValueOrDefault(VariableOf(path));
    }

    /// <summary>Adds a mistake in a setting: at its variable if that overrides the file, else at a line.</summary>
    internal void Add(string path, int line, string message, bool preventsStart)
    {
        var variable = VariableOf(path);
        if (_variables.ContainsKey(variable))
        {
            _mistakes.Add((int.MaxValue, new(variable, $"{path} {message}") { PreventsStart = preventsStart }));
        }
        else
        {
            Add(line, $"{path} {message}", preventsStart);
        }
    }

    /// <summary>The variable of a setting, as FED_A_B_0_C for `a.b[0].c`.</summary>
    internal static string VariableOf(string path) =>
        Prefix + path.Replace('.', '_').Replace('-', '_').Replace('[', '_').Replace("]", "", StringComparison.Ordinal).ToUpperInvariant();

    /// <summary>
    /// Whether Kubernetes has set a variable. For a service named fed or fed-gateway, it sets FED_SERVICE_HOST, FED_GATEWAY_PORT=tcp://10.0.0.1:9092 and others in
    /// all containers of the namespace.
    /// </summary>
    private static bool IsOfKubernetes(string name, string value) =>
        OfService().IsMatch(name) || (name.EndsWith("_PORT", StringComparison.Ordinal) && value.Contains("://", StringComparison.Ordinal));

    [GeneratedRegex("_SERVICE_HOST$|_SERVICE_PORT(_[A-Z0-9_]+)?$|_PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$", RegexOptions.NonBacktracking)]
    private static partial Regex OfService();

    private void Add(int line, string message, bool preventsStart = true) => _mistakes.Add(
        (line, new(line > 0 ? string.Create(CultureInfo.InvariantCulture, $"{_name}:{line}") : _name, message) { PreventsStart = preventsStart }));

    private static ConfigFile Failed(string name, int line, string message)
    {
        var file = new ConfigFile(name, new Hashtable(), isPublic: false);
        file.Add(line, message);
        return file;
    }
}
