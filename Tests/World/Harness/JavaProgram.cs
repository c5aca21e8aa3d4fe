namespace Tests.World.Harness;

/// <summary>Programs with Apache Kafka's Java client.</summary>
internal static class JavaProgram
{
    private const string NoLog = "-Dlog4j2.level=off";

    private static string Libraries => Path.Combine(RealParts.SharedFile("peers/kafka/libs"), "*");

    /// <summary>The command line that compiles a source file and runs it.</summary>
    public static string[] CommandOf(string source) => Java("-cp", Libraries, source);

    /// <summary>Compiles a source file into a folder, for a program that is started many times. Returns its command line.</summary>
    /// <param name="jars">Patterns for the libraries that it needs; none for the client alone.</param>
    public static async Task<string[]> CompileAsync(string source, string folder, params string[] jars)
    {
        var files = jars.DefaultIfEmpty("kafka-clients-*.jar")
            .SelectMany(static jar => Directory.GetFiles(Path.GetDirectoryName(Libraries)!, jar));
        var client = string.Join(Path.PathSeparator, files);
        await RunAsync(Java("-m", "jdk.compiler/com.sun.tools.javac.Main", "-proc:none", "-cp", client, "-d", folder, source));
        return Java("-cp", $"{Libraries}{Path.PathSeparator}{folder}", Path.GetFileNameWithoutExtension(source));
    }

    /// <summary>The same command line for a program that prints the client's log.</summary>
    public static string[] WithLog(string[] command) => [.. command.Select(static word => word == NoLog ? "-Dlog4j2.level=info" : word)];

    /// <summary>Returns the output; fails on a non-zero exit.</summary>
    public static Task<string> RunAsync(params string[] command) => Run.AsyncOk(command[0], command[1..]);

    private static string[] Java(params string[] arguments) =>
        [RealParts.Program("java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", NoLog, .. arguments];
}
