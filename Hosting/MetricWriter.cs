using System.Globalization;

namespace Hosting;

/// <summary>Writes metrics in Prometheus' text format: first <see cref="Begin"/>, then the metric's samples.</summary>
/// <param name="labels">Put into every sample, as `region="eu"`; empty for none.</param>
public sealed class MetricWriter(TextWriter writer, string labels = "")
{
    private string _name = "";

    /// <summary>Writes a metric with one sample.</summary>
    /// <param name="type">`counter` or `gauge`.</param>
    public void Write(string name, string type, string help, double value)
    {
        Begin(name, type, help);
        Sample(value);
    }

    /// <summary>Begins a metric.</summary>
    /// <param name="type">`counter`, `gauge`, `summary` or `histogram`.</param>
    public void Begin(string name, string type, string help)
    {
        _name = name;
        writer.Write($"# HELP {name} {help}\n# TYPE {name} {type}\n");
    }

    /// <summary>Writes a sample of the metric.</summary>
    /// <param name="own">The sample's own labels.</param>
    public void Sample(double value, params ReadOnlySpan<(string Name, string Value)> own) => Sample(_name, value, own);

    /// <summary>Writes a sample that is not named as its metric: the count or the sum of a summary.</summary>
    public void Sample(string name, double value, params ReadOnlySpan<(string Name, string Value)> own)
    {
        writer.Write(name);
        var separator = '{';
        if (labels.Length > 0)
        {
            writer.Write($"{{{labels}");
            separator = ',';
        }

        foreach (var (label, text) in own)
        {
            writer.Write($"{separator}{label}=\"{Escape(text)}\"");
            separator = ',';
        }

        writer.Write(separator == '{' ? " " : "} ");
        writer.Write(value.ToString(CultureInfo.InvariantCulture));
        writer.Write('\n');
    }

    private static string Escape(string value) =>
        value.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);
}
