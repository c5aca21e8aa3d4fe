using Xunit;

namespace Tests.World.Harness;

/// <summary>Programs that begin with a configuration that `fed client-config` printed, and write a record. They fail if it is not acknowledged.</summary>
internal static class PastedConfig
{
    /// <param name="config">Called only if this machine has the client; otherwise the test is skipped.</param>
    public static async Task WriteWithPythonAsync(string topic, Func<Task<string>> config)
    {
        var python = RealParts.PythonWith("confluent_kafka");
        var use = $$"""

            from confluent_kafka import Producer
            import sys
            written, errors = [], []
            p = Producer({**config, "error_cb": lambda e: errors.append(str(e))})
            p.produce("{{topic}}", b"x", on_delivery=lambda e, m: errors.append(str(e)) if e else written.append(m))
            p.flush(300)
            sys.exit(0 if written else f"errors {errors}")
            """;
        await Run.AsyncOk(python, ["-c", await config() + use]);
    }

    /// <inheritdoc cref="WriteWithPythonAsync"/>
    public static async Task WriteWithDotnetAsync(string topic, Func<Task<string>> config)
    {
        var folder = Directory.CreateTempSubdirectory("pasted-").FullName;
        try
        {
            // The versions of packages.
            File.Copy(Path.Combine(SourceTree.Root, "Directory.Packages.props"), Path.Combine(folder, "Directory.Packages.props"));
            var file = Path.Combine(folder, "app.cs");
            await File.WriteAllTextAsync(file, $$"""
                #:package Confluent.Kafka
                #:property PublishAot=false

                {{await config()}}
                using var producer = new Confluent.Kafka.ProducerBuilder<Confluent.Kafka.Null, string>(config).Build();
                Console.WriteLine((await producer.ProduceAsync("{{topic}}", new() { Value = "x" })).Status);
                """);
            await FileApp.BuildAsync(file);
            var ended = await FileApp.RunAsync(file);
            Assert.True(ended.ExitCode == 0, $"{ended}");
            Assert.Equal("Persisted", ended.Output.Trim());
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <inheritdoc cref="WriteWithPythonAsync"/>
    public static async Task WriteWithKafkajsAsync(string topic, Func<Task<string>> config)
    {
        var modules = Path.Combine(ScriptClient.Folder, "node_modules");
        var node = KafkaClients.NodeWithKafkajs();
        var use = $$"""

            (async () => {
              await producer.connect();
              await producer.send({ topic: '{{topic}}', messages: [{ value: 'x' }] });
              console.log('acknowledged');
              await producer.disconnect();
            })().catch(e => { console.error(e); process.exit(1); });
            """;
        var output = await Run.AsyncOk(node, ["-e", await config() + use], input: null, new Dictionary<string, string> { ["NODE_PATH"] = modules });
        Assert.Contains("acknowledged", output, StringComparison.Ordinal);
    }
}
