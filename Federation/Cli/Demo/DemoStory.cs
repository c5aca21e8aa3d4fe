using System.Globalization;
using Protocol.Contracts.Control;
using SchemaRegistry.Core.Languages;

namespace Federation.Cli.Demo;

/// <summary>A topic of the demonstration, with the applications that write and read it.</summary>
/// <param name="PerSecond">How many records its producer writes.</param>
/// <param name="Record">Makes up the key and the JSON value of a record.</param>
internal sealed record DemoTopic(string Name, int Partitions, int PerSecond, Func<Random, (string Key, string Json)> Record)
{
    /// <summary>Whether its home is the federation's second region, and not the first.</summary>
    public bool IsInSecondRegion { get; init; }

    public bool HasMirrors { get; init; } = true;

    public Dictionary<string, string>? Configs { get; init; }

    public SchemaType SchemaType { get; init; }

    /// <summary>The versions of the schema for its values, the oldest first.</summary>
    public IReadOnlyList<string> Schemas { get; init; } = [];

    /// <summary>Whether its producer has acks=1 and no idempotence.</summary>
    public bool HasCarelessProducer { get; init; }

    /// <summary>The group that reads it; null for none.</summary>
    public string? Group { get; init; }

    public int Members { get; init; } = 1;
}

/// <summary>A tenant of the demonstration.</summary>
internal sealed record DemoTenant(string Name, string Plan, IReadOnlyList<DemoTopic> Topics)
{
    public AclBody[]? Acls { get; init; }
}

/// <summary>What `fed demo` creates: three small companies, each with a mistake or two.</summary>
internal static class DemoStory
{
    /// <summary>The credential and the principal of the applications.</summary>
    public const string Application = "demo-app";

    /// <summary>This tenant has a group that has stopped, and a dead letter.</summary>
    public const string Shop = "demo-shop", StoppedGroup = "invoicing", Orders = "orders";

    private const string OrderFields = """{"name":"id","type":"string"},{"name":"customer","type":"string"},{"name":"item","type":"string"},{"name":"cents","type":"long"}""";

    private const string Payment = """syntax = "proto3"; package bank; message Payment { string account = 1; string payee = 2; int32 cents = 3; string currency = 4; }""";

    private const string Position = """
        {"title":"Position","type":"object","properties":{"truck":{"type":"string"},"lat":{"type":"number"},"lon":{"type":"number"},"kmh":{"type":"integer"}},"required":["truck"]}
        """;

    private static readonly string[] Items = ["espresso machine", "hiking boots", "desk lamp", "rain jacket", "chess set", "headphones", "tea pot", "notebook"];
    private static readonly string[] Names = ["Ada", "Björn", "Chiara", "Dev", "Emeka", "Fatima", "Grace", "Hiro"];
    private static readonly string[] Cities = ["Lisbon", "Oslo", "Chicago", "Zürich", "Austin", "Kraków"];

    /// <summary>The mistakes, as the command lists them.</summary>
    public static IReadOnlyList<string> Mistakes { get; } =
    [
        "demo-shop: the producer of clicks has acks=1 and no idempotence, and one key gets most of its records",
        "demo-shop: the group invoicing has stopped, and has a dead letter",
        "demo-bank: the group printer has more members than statements has partitions",
        "demo-fleet: positions has no mirror",
    ];

    public static IReadOnlyList<DemoTenant> Tenants { get; } =
    [
        new(Shop, "medium",
        [
            new(Orders, 6, PerSecond: 15, Order)
            {
                SchemaType = SchemaType.Avro, Schemas = [OrderSchema(""), OrderSchema(""",{"name":"express","type":"boolean","default":false}""")], Group = "fulfilment", Members = 2,
            },
            new("customers", 3, PerSecond: 2, Customer) { Configs = new() { ["cleanup.policy"] = "compact" } },
            new("clicks", 6, PerSecond: 60, Click) { IsInSecondRegion = true, HasCarelessProducer = true, Group = "analytics", Configs = new() { ["retention.ms"] = "1d" } },
            new("dlq.orders", 1, PerSecond: 0, Order),
        ]),
        new("demo-bank", "small",
        [
            new("payments", 3, PerSecond: 8, Pay) { IsInSecondRegion = true, SchemaType = SchemaType.Protobuf, Schemas = [Payment], Group = "fraud-check" },
            new("statements", 1, PerSecond: 1, Statement) { Group = "printer", Members = 3 },
        ])
        {
            Acls =
            [
                new() { ResourceType = "topic", Name = "*", Principal = Application, Operation = "all" },
                new() { ResourceType = "group", Name = "*", Principal = Application, Operation = "all" },
                new() { ResourceType = "topic", Name = "*", Principal = "operator:anonymous", Operation = "read describeConfigs" },
            ],
        },
        new("demo-fleet", "small",
        [
            new("positions", 4, PerSecond: 25, Drive)
            {
                HasMirrors = false, SchemaType = SchemaType.Json, Schemas = [Position], Group = "dispatch",

                // Only closed segments are uploaded, so they are short.
                Configs = new() { ["remote.storage.enable"] = "true", ["segment.ms"] = "1m", ["local.retention.ms"] = "5m", ["retention.ms"] = "30d" },
            },
        ]),
    ];

    private static string OrderSchema(string more) => $$"""{"type":"record","name":"Order","namespace":"shop","fields":[{{OrderFields}}{{more}}]}""";

    private static (string, string) Order(Random random)
    {
        var (id, express) = ($"o-{random.Next(100_000, 1_000_000)}", random.Next(5) == 0 ? "true" : "false");
        return (id, $$"""{"id":"{{id}}","customer":"c-{{random.Next(500)}}","item":"{{Any(random, Items)}}","cents":{{random.Next(499, 25_000)}},"express":{{express}}}""");
    }

    private static (string, string) Customer(Random random) =>
        ($"c-{random.Next(500)}", $$"""{"name":"{{Any(random, Names)}}","city":"{{Any(random, Cities)}}","orders":{{random.Next(1, 40)}}}""");

    /// <summary>Visitors who are not signed in all have the same key.</summary>
    private static (string, string) Click(Random random) =>
        (random.Next(4) > 0 ? "guest" : $"c-{random.Next(500)}", $$"""{"page":"/items/{{Any(random, Items).Replace(' ', '-')}}","ms":{{random.Next(20, 900)}}}""");

    private static (string, string) Pay(Random random)
    {
        var account = $"a-{random.Next(1000, 10_000)}";
        return (account, $$"""{"account":"{{account}}","payee":"{{Any(random, Names)}}","cents":{{random.Next(100, 90_000)}},"currency":"EUR"}""");
    }

    private static (string, string) Statement(Random random) => ($"a-{random.Next(1000, 10_000)}", $$"""{"pages":{{random.Next(1, 6)}},"city":"{{Any(random, Cities)}}"}""");

    private static (string, string) Drive(Random random)
    {
        var (truck, lat, lon) = ($"truck-{random.Next(400)}", 47 + (5 * random.NextDouble()), 6 + (8 * random.NextDouble()));
        return (truck, string.Create(CultureInfo.InvariantCulture, $$"""{"truck":"{{truck}}","lat":{{lat:F4}},"lon":{{lon:F4}},"kmh":{{random.Next(90)}}}"""));
    }

    private static string Any(Random random, string[] words) => words[random.Next(words.Length)];
}
