using Federation.Cli;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.Registry.Cli;

/// <summary>Tables in a terminal of 80 columns, the usual width.</summary>
public class TableTests
{
    private const int Width = 80;

    [Fact]
    public void Mirrors_are_a_line_per_topic_and_region_with_the_worst_first()
    {
        List<MirrorResource> mirrors =
        [
            .. Enumerable.Range(0, 6).Select(p => Mirror("orders", p, "us", "following", lag: 0)),
            .. Enumerable.Range(0, 6).Select(p => Mirror("orders", p, "ap", p == 4 ? "failed" : "following", lag: p, error: p == 4 ? "the mirror's broker refuses the settings of the topic" : null)),
            .. Enumerable.Range(0, 3).Select(p => Mirror("payments-of-the-european-subsidiaries", p, "us", "catching-up", lag: 1_000_000)),
            Mirror("new", 0, "us", "connecting", lag: -1),
        ];
        var lines = Output.ForTerminal(MirrorTable.TopicColumns, MirrorTable.ByTopic(mirrors), Width);
        Assert.Equal(
            """
            TOPIC                                  FROM  TO  STATE        LAG      LAG MS
            orders                                 eu    ap  failed 1/6   15       50
            new                                    eu    us  connecting   ?        ?
            payments-of-the-european-subsidiaries  eu    us  catching-up  3000000  10000000
            orders                                 eu    us  following    0        0
            orders ap: partition 4: the mirror's broker refuses the settings of the topic
            """.ReplaceLineEndings(), string.Join(Environment.NewLine, lines));
    }

    [Fact]
    public void Tables_that_are_too_wide_wrap_and_lose_nothing()
    {
        string[] columns = ["TENANT", "NAME", "STATE"];
        string[][] rows = [["acme", new string('x', 120), "failed: a reason of many words that no terminal has room for in one line"], ["demo", "t", "ready"]];
        var lines = Output.ForTerminal(columns, rows, Width);
        Assert.All(lines, line => Assert.True(line.Length <= Width, line));
        Assert.Equal(120, lines.Sum(line => line.Count(c => c == 'x')));
        Assert.All(rows[0][2].Split(' '), word => Assert.Contains(lines, line => line.Contains(word, StringComparison.Ordinal)));
    }

    [Fact]
    public void Words_wrap_before_an_address_or_a_list_item_is_broken()
    {
        string[] columns = ["REGION", "STATE", "RUNS", "KAFKA", "HTTP"];
        string[][] rows = [["eu-west", "ready", "broker controller eu-west,us-east", "eu-west.example:9092", "https://eu-west.example:8443"]];
        Assert.Equal(
            [
                "REGION   STATE  RUNS          KAFKA                 HTTP",
                "eu-west  ready  broker        eu-west.example:9092  https://eu-west.example:8443",
                "                controller",
                "                eu-west,",
                "                us-east",
            ],
            Output.ForTerminal(columns, rows, Width));
    }

    private static MirrorResource Mirror(string topic, int partition, string region, string state, long lag, string? error = null) => new()
    {
        Tenant = "demo", Topic = topic, Partition = partition, Source = "eu", Region = region, State = state,
        SourceLogEnd = 100, CopyLogEnd = 100 - lag, LagRecords = lag, LagMs = lag < 0 ? -1 : lag * 10, Error = error,
    };
}
