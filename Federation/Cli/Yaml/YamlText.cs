using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Federation.Cli.Yaml;

/// <summary>Parses the YAML that people write: tenants' files, and the configuration of servers. Pure.</summary>
internal static class YamlText
{
    /// <summary>The top of each document; null if the text is not YAML.</summary>
    /// <param name="report">Gets the line of each mistake, and what to write instead.</param>
    public static List<YamlNode>? Parse(string text, Action<int, string> report)
    {
        var parser = new UniqueSettings(new StringReader(text), report);
        try
        {
            var yaml = new YamlStream();
            yaml.Load(parser);
            return [.. yaml.Documents.Select(static document => document.RootNode)];
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException { ParamName: "parser" })
        {
            // For some brackets that are not closed, the library throws InvalidOperationException.
            var end = (int)((e as YamlException)?.End.Line ?? parser.Current?.End.Line ?? 1);
            var general = $"not valid YAML: {e.InnerException?.Message ?? e.Message} "
                + "Check the indentation, and put texts with ':', '#' or '*' in quotes.";

            // JSON is YAML too, and may be indented with tabs.
            var reasons = text.TrimStart().StartsWith('{') ? [] : YamlMistakes.Find(text);
            foreach (var (line, message) in reasons.DefaultIfEmpty((end, general)))
            {
                report(line, message);
            }

            return null;
        }
    }

    /// <summary>Whether a value is the null of YAML and JSON, which tools write for a missing value. It must not become a name.</summary>
    public static bool IsNull(YamlNode node) =>
        node is YamlScalarNode { Style: ScalarStyle.Plain, Value: "null" or "Null" or "NULL" or "~" };
}
