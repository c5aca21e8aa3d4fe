namespace Tests.World.Harness;

/// <summary>A program of clients/following with the settings of its group.</summary>
/// <param name="Name">Also its client id and its group.</param>
internal sealed record FollowingLibrary(string Name, string Program, params string[] Settings)
{
    public static readonly FollowingLibrary Librdkafka = new("librdkafka", "librdkafka", "session.timeout.ms=10000");

    private static readonly string Sources = Path.Combine(ScriptClient.Folder, "following");

    /// <summary>The folder that .ci/clients prints. Without it, librdkafka is the machine's own.</summary>
    private static readonly string? Installed = Environment.GetEnvironmentVariable("FEDERATION_CLIENTS");

    /// <summary>A Python with librdkafka.</summary>
    public static string Python => Installed is null ? RealParts.PythonWith("confluent_kafka") : $"{Installed}/bin/python";

    /// <summary>All, or those that LIBRARIES names. Skips or fails the test if they are not installed.</summary>
    public static FollowingLibrary[] All()
    {
        RealParts.Need(Directory.Exists(Installed), "FEDERATION_CLIENTS=$(.ci/clients)");
        var chosen = Environment.GetEnvironmentVariable("LIBRARIES")?.Split(',');
        FollowingLibrary[] all =
        [
            new("java", "java"),
            new("java-consumer", "java", "group.protocol=consumer"),
            Librdkafka,
            new("librdkafka-sticky", "librdkafka", [.. Librdkafka.Settings, "partition.assignment.strategy=cooperative-sticky"]),
            new("librdkafka-consumer", "librdkafka", "group.protocol=consumer"),
            new("sarama", "sarama"),
            new("kafka-python", "kafka-python"),
        ];
        return Array.FindAll(all, library => chosen?.Contains(library.Name) != false);
    }

    /// <summary>Builds a program into a folder if it needs that, and returns its command line.</summary>
    public static async Task<string[]> BuildAsync(string program, string folder) => program switch
    {
        "java" => JavaProgram.WithLog(await JavaProgram.CompileAsync(Path.Combine(Sources, "Following.java"), folder)),
        "sarama" => [await Sarama.BuildAsync("following/sarama.go", folder, $"{Installed}/bin/go", $"{Installed}/gocode")],
        _ => [Python, $"{Sources}/following.py", program],
    };
}
