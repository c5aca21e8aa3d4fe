using System.CommandLine;

namespace Federation.Cli;

/// <summary>The option of the commands that delete a log on Apache Kafka.</summary>
internal static class NoWayBack
{
    public static Option<bool> Option { get; } = new("--no-way-back")
    {
        Description = "Also delete a topic on Apache Kafka that could not be copied there again",
    };

    /// <summary>A path of the API, which may have parameters, with the option's parameter if it is set.</summary>
    public static string AddTo(string path, ParseResult parsed)
    {
        var separator = path.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        return parsed.GetValue(Option) ? $"{path}{separator}noWayBack=true" : path;
    }
}
