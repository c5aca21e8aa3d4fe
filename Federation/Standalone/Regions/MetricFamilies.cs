namespace Federation.Standalone.Regions;

/// <summary>Puts the samples of each metric together. Each cluster writes all its metrics, but Prometheus' text format allows a metric only once.</summary>
internal static class MetricFamilies
{
    private const string Help = "# HELP ";

    /// <param name="text">Metrics as <see cref="Hosting.MetricWriter"/> writes them: a line with the help, one with the type, and the samples.</param>
    public static void Write(string text, TextWriter to)
    {
        var metrics = $"\n{text}".Split($"\n{Help}").Skip(1).Select(static metric => metric.TrimEnd('\n').Split('\n'));
        foreach (var same in metrics.GroupBy(static lines => lines[1]))
        {
            to.Write($"{Help}{same.First()[0]}\n{same.Key}\n{string.Concat(same.SelectMany(static lines => lines.Skip(2)).Select(static sample => $"{sample}\n"))}");
        }
    }
}
