using System.CommandLine;

namespace Federation.Cli;

/// <summary>The option of the commands that delete a log on Apache Kafka.</summary>
internal static class NoWayBack
{
    public static Option<bool> Option { get; } = new("--no-way-back")
    {
        Description = "Also delete a topic on Apache Kafka that could not be copied there again",
    };
}
