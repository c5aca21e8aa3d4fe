using System.Globalization;
using Federation.Cli.Yaml;
using Kernel;
using QuotaService.Core.Quotas;
using YamlDotNet.RepresentationModel;

namespace Federation.Standalone.Run;

/// <summary>
/// A section of a configuration file. If the file lacks it, its settings can still come from environment variables. Settings that are never read are mistakes.
/// </summary>
internal sealed class ConfigNode(ConfigFile file, string path, YamlMappingNode? yaml, int line)
{
    private readonly HashSet<string> _read = new(StringComparer.Ordinal);

    /// <summary>The section's place in the file, as `gateway.listeners`; empty for the top.</summary>
    public string Place => path;

    /// <summary>Names of the section's settings in the file.</summary>
    public IReadOnlyList<string> Names => yaml is null ? [] : [.. yaml.Children.Keys.OfType<YamlScalarNode>().Select(static key => key.Value ?? "")];

    /// <summary>A setting's text; null if neither the file nor an environment variable has it.</summary>
    public string? Text(string name)
    {
        _read.Add(name);
        if (Variable(name) is { } variable)
        {
            return variable;
        }

        switch (Find(name))
        {
            case null:
                return null;
            case YamlScalarNode { Value: { Length: > 0 } value } scalar when !YamlText.IsNull(scalar):
                return value;
            case YamlScalarNode:
                Mistake(name, "has no value; write one, or remove the line");
                return null;
            default:
                Mistake(name, "takes one value, not several");
                return null;
        }
    }

    /// <summary>A setting that only this process may know. It is a mistake if the file has it and all users of the machine can read the file.</summary>
    /// <param name="isSecret">Returns whether a value is secret; null if every value is.</param>
    public string? Secret(string name, Func<string, bool>? isSecret = null)
    {
        // A block scalar of YAML ends with a line break.
        var text = Text(name)?.TrimEnd('\r', '\n');
        if (text is not null && (string.IsNullOrWhiteSpace(text) || text.AsSpan().ContainsAny('\r', '\n')))
        {
            Mistake(name, "is blank or has several lines; write only the secret");
        }

        if (text is not null && file.IsPublic && file.Variable(PathOf(name)) is null && isSecret?.Invoke(text) != false)
        {
            Mistake(
                name,
                $"is a secret, but all users of this machine can read the file; run `chmod o-r` on it, or set {ConfigFile.VariableOf(PathOf(name))} instead",
                preventsStart: false);
        }

        return text;
    }

    /// <summary>An environment variable that belongs to no setting, such as one of a library; null if it is not set.</summary>
    public string? OtherVariable(string name) => file.Environment[name] as string is { Length: > 0 } value ? value : null;

    /// <summary>Whether the file has a text or a list for a setting, and no section.</summary>
    public bool HasValue(string name) => Find(name) is YamlScalarNode { Value.Length: > 0 } or YamlSequenceNode;

    /// <summary>Whether the file or an environment variable has a text for a setting. It has none for a section or a list.</summary>
    public bool HasText(string name) => file.Variable(PathOf(name)) is not null || Find(name) is YamlScalarNode { Value.Length: > 0 };

    /// <summary>Whether a setting with this name belongs to this section. Valid when the settings of the section have been read.</summary>
    public bool Has(string name) => _read.Contains(name);

    /// <summary>
    /// The full path of a file in the working directory, or else beside the configuration; null if the setting is missing. It is a mistake if the file does not exist or cannot be used.
    /// </summary>
    /// <param name="open">Reads the file. Throws <see cref="InvalidDataException"/> or <see cref="IOException"/> with the reason if that is not possible.</param>
    public string? ExistingFile(string name, Action<string>? open = null)
    {
        if (Text(name) is not { } named)
        {
            return null;
        }

        if (!File.Exists(named) && file.Folder is { } folder && File.Exists(Path.Combine(folder, named)))
        {
            named = Path.Combine(folder, named);
        }

        if (!File.Exists(named))
        {
            Mistake(name, $"names {named}, which does not exist");
            return Path.GetFullPath(named);
        }

        try
        {
            open?.Invoke(named);
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            Mistake(name, $"names {named}, which cannot be used: {e.Message}");
        }

        return Path.GetFullPath(named);
    }

    /// <summary>The value for a setting's text; the default if the setting is missing. A text that is not allowed is a mistake.</summary>
    public T Choice<T>(string name, T otherwise, params (string Text, T Value)[] choices)
    {
        if (Text(name) is not { } text)
        {
            return otherwise;
        }

        if (Kernel.Choice.Find(text, choices.Select(static choice => choice.Text)) is { } word)
        {
            return Array.Find(choices, choice => choice.Text == word).Value;
        }

        Mistake(name, $"'{text}' is not possible; write {string.Join(" or ", choices.Select(static choice => choice.Text))}");
        return otherwise;
    }

    /// <summary>A whole number within bounds.</summary>
    public int Number(string name, int otherwise, int min, int max)
    {
        if (Text(name) is not { } text)
        {
            return otherwise;
        }

        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max)
        {
            return number;
        }

        Mistake(name, $"'{text}' is not a number from {min} to {max}");
        return otherwise;
    }

    /// <summary>A duration in whole seconds, which a number without a unit means too; zero if the setting is missing.</summary>
    public TimeSpan Seconds(string name)
    {
        if (Durations.TryParse(Text(name) ?? "0", unitMs: 1000, out var seconds, out var why) && seconds <= int.MaxValue)
        {
            return TimeSpan.FromSeconds(seconds);
        }

        Mistake(name, why.Length > 0 ? why : $"is longer than {int.MaxValue} seconds");
        return TimeSpan.Zero;
    }

    /// <summary>Bytes per second, as `20MiB/s`; null if the setting is absent or wrong.</summary>
    public long? ByteRate(string name, int minMebibytes)
    {
        if (Text(name) is not { } text)
        {
            return null;
        }

        if (Quantity.TryParse(text, isBytes: true, isRate: true, out var rate, out _) && rate >= minMebibytes << 20 && rate <= 1 << 30)
        {
            return rate;
        }

        Mistake(name, $"'{text}' is not a rate from {minMebibytes}MiB/s to 1GiB/s");
        return null;
    }

    /// <summary>A number per second, as `500` or `2k/s`, from 1.</summary>
    public int Rate(string name, int otherwise)
    {
        if (Text(name) is not { } text)
        {
            return otherwise;
        }

        if (Quantity.TryParse(text, isBytes: false, isRate: true, out var rate, out _) && rate is >= 1 and <= int.MaxValue)
        {
            return (int)rate;
        }

        Mistake(name, $"'{text}' is not a number from 1 to {int.MaxValue}");
        return otherwise;
    }

    /// <summary>A list, separated by commas in an environment variable; null if it is missing.</summary>
    public IReadOnlyList<string>? List(string name)
    {
        _read.Add(name);
        if (Variable(name) is { } variable)
        {
            return variable.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        }

        switch (Find(name))
        {
            case null:
                return null;
            case YamlSequenceNode sequence when sequence.Children.All(static child => child is YamlScalarNode { Value.Length: > 0 }):
                return [.. sequence.Children.Select(static child => ((YamlScalarNode)child).Value!)];
            default:
                Mistake(name, $"takes a list, as `{name}: [a, b]`");
                return null;
        }
    }

    /// <summary>A section within this one.</summary>
    public ConfigNode Section(string name)
    {
        _read.Add(name);
        var node = Find(name);
        if (node is not (null or YamlMappingNode) && node is not YamlScalarNode { Value: null or "" })
        {
            Mistake(name, "takes settings of its own, on indented lines below it");
        }

        return file.Section(PathOf(name), node as YamlMappingNode, node is null ? line : (int)node.Start.Line);
    }

    /// <summary>A list of sections. Null if it is missing; empty after a mistake.</summary>
    /// <param name="example">Entries of such a list, for the message.</param>
    public IReadOnlyList<ConfigNode>? Sections(string name, string example)
    {
        _read.Add(name);
        switch (Find(name))
        {
            case null:
                return null;
            case YamlSequenceNode { Children.Count: > 0 } list when list.Children.All(static child => child is YamlMappingNode):
                return [.. list.Children.Select((child, i) => file.Section($"{PathOf(name)}[{i}]", (YamlMappingNode)child, (int)child.Start.Line))];
            default:
                Mistake(name, $"takes a list, as `{name}: [{example}]`");
                return [];
        }
    }

    /// <summary>
    /// Adds a mistake in a setting: at the variable that overrides it, else at its line, or at the line of the section if the file does not have the setting.
    /// </summary>
    /// <param name="preventsStart">See <see cref="ConfigMistake.PreventsStart"/>.</param>
    public void Mistake(string name, string message, bool preventsStart = true) => file.Add(PathOf(name), LineOf(name), message, preventsStart);

    /// <summary>Adds a mistake in an entry of a <see cref="List"/>, at the entry's own line.</summary>
    public void MistakeInEntry(string name, int index, string message)
    {
        var entry = (Find(name) as YamlSequenceNode)?.Children.ElementAtOrDefault(index);
        file.Add(PathOf(name), (int?)entry?.Start.Line ?? LineOf(name), message, preventsStart: true);
    }

    /// <summary>Adds one mistake for a section that has no effect, if the file has it, instead of one for each of its settings.</summary>
    public void Refuse(string name, string message)
    {
        if (Names.Contains(name))
        {
            _read.Add(name);
            Mistake(name, message);
        }
    }

    /// <summary>Adds a mistake for every setting that was not read, with the name or the section that was probably meant.</summary>
    public void CheckRest()
    {
        string? above = null;
        foreach (var name in Names)
        {
            if (!_read.Contains(name))
            {
                Mistake(name, $"is not known{HintFor(name, above)}");
            }

            above = PathOf(name);
        }
    }

    private string? Variable(string name)
    {
        var value = file.Variable(PathOf(name));
        if (value is not null && HasValue(name) && (Find(name) as YamlScalarNode)?.Value != value)
        {
            file.Overridden.Add(PathOf(name));
        }

        return value;
    }

    private string HintFor(string name, string? above) =>
        file.OwnerOf(name, above) is { } owner ? $" here, but {(owner.Place.Length == 0 ? "at the top level" : $"in {owner.Place}")}; check the indentation"
        : Spelling.Nearest(name, _read) is { } nearest ? $"; did you mean {nearest}?"
        : $"; possible are {string.Join(", ", _read.Order(StringComparer.Ordinal))}";

    private int LineOf(string name) => yaml?.Children.Keys.OfType<YamlScalarNode>().FirstOrDefault(key => key.Value == name) is { } key ? (int)key.Start.Line : line;

    private string PathOf(string name) => path.Length == 0 ? name : $"{path}.{name}";

    private YamlNode? Find(string name) =>
        yaml is not null && yaml.Children.TryGetValue(new YamlScalarNode(name), out var node) ? node : null;
}
