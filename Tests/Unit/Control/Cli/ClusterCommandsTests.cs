using Microsoft.AspNetCore.Http;

namespace Tests.Unit.Cli;

/// <summary>What `fed cluster status` and `fed topic reassign` print.</summary>
public sealed class ClusterCommandsTests
{
    private const string Json = "application/json";
    private const string None = """{"count":0,"first":[]}""";
    private const string TwoMoves = """
        {"moves":[{"topic":"orders","partition":0,"replicas":[1,2],"adding":[2],"removing":[3]},{"topic":"orders","partition":1,"replicas":[2,1],"adding":[1,2],"removing":[]}]}
        """;
    private const string TwoRows = "PARTITION\tREPLICAS\tADDED\tREMOVED\norders-0\t1,2\t2\t3\norders-1\t2,1\t1,2\t\n";

    [Fact]
    public async Task Status_shows_the_brokers_and_what_is_wrong_with_partitions()
    {
        var answer = Cluster(
            """{"count":1,"first":["orders-2"]}""",
            """{"count":2,"first":["orders-1","orders-2"]}""",
            """{"count":3,"first":["orders-0","orders-1"]}""",
            ""","moves":[{"topic":"orders","partition":0,"replicas":[1],"adding":[1],"removing":[2],"leftBytes":1234500000}]""");
        await using var server = await Fed.ServerAsync(200, Json, answer);
        Assert.Equal(
            (0,
            "BROKER\tADDRESS\tRACK\tSTATE\tCONTROLLER\tLEADS\tREPLICAS\n1\tb1:9092\ta\trunning\tyes\t2\t3\n2\tb2:9092\t\tfenced\t\t0\t3\n",
            """
            cluster c: 1 topics, 3 partitions
            offline: 1 (orders-2)
            below min.insync.replicas: 2 (orders-1, orders-2)
            under-replicated: 3 (orders-0, orders-1, …)
            moving to other brokers: 1 partitions, 1,234.5 MB left

            """.ReplaceLineEndings("\n")),
            await RunAsync("cluster status", server.Url));
    }

    [Fact]
    public async Task Status_fails_if_the_cluster_has_no_controller()
    {
        await using var server = await Fed.ServerAsync(200, Json, Cluster().Replace("\"controller\":1", "\"controller\":-1", StringComparison.Ordinal));
        var (code, _, errors) = await RunAsync("cluster status", server.Url);
        Assert.Equal(7, code);
        Assert.Contains("the cluster has no controller", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_of_a_healthy_cluster_has_no_more_than_its_size()
    {
        await using var server = await Fed.ServerAsync(200, Json, Cluster());
        Assert.Equal("cluster c: 1 topics, 3 partitions\n", (await RunAsync("cluster status", server.Url)).Errors);
    }

    [Theory]
    [InlineData("--dry-run", "POST /v1/cluster/moves?atMost=1000", "")]
    [InlineData("--cancel", "DELETE /v1/cluster/moves?topic=orders", "2 moves are cancelled\n")]
    public async Task Reassign_shows_the_moves(string option, string request, string message)
    {
        await using var server = await Fed.ServerAsync(200, Json, TwoMoves);
        Assert.Equal((0, TwoRows, message), await RunAsync($"topic reassign orders {option}", server.Url));
        Assert.Equal([request], server.Requests.Select(static each => $"{each.Method} {each.Target}"));
    }

    [Fact]
    public async Task Reassign_shows_the_progress_until_the_replicas_have_moved()
    {
        await using var server = await Fed.ServerAsync(200, Json, "");
        server.Handler = http =>
        {
            http.Response.ContentType = Json;
            var isFirstLook = http.Request.Method == "GET" && server.Requests.Count(static each => each.Method == "GET") == 1;
            return http.Response.WriteAsync(
                http.Request.Path == "/v1/cluster/moves" ? TwoMoves
                : isFirstLook ? Cluster(more: ""","moves":[{"topic":"orders","partition":1,"replicas":[2,1],"adding":[1,2],"removing":[],"leftBytes":2500000}]""")
                : Cluster());
        };
        Assert.Equal(
            (0,
            TwoRows,
            """
            The cluster moves the replicas. Ctrl+C ends only this display; `fed cluster status` shows the progress.
            1 of 2 partitions have moved, 2.5 MB left
            Replicas and leaders are evenly spread.

            """.ReplaceLineEndings("\n")),
            await RunAsync("topic reassign orders --brokers 1,2", server.Url));
        Assert.Equal("/v1/cluster/leaders?topic=orders", server.Requests.Last().Target);
    }

    [Theory]
    [InlineData("--replicas 3 --min-insync-replicas 2", 0, "/v1/cluster/min-insync-replicas?value=2")]
    [InlineData("--replicas 3 --min-insync-replicas 2 --dry-run", 0, "/v1/cluster/moves?atMost=1000")]
    [InlineData("--replicas 3 --min-insync-replicas 4", 2, null)]
    [InlineData("--min-insync-replicas 2", 2, null)]
    public async Task Balance_raises_the_minimum_of_replicas_in_sync_at_the_end(string options, int code, string? last)
    {
        await using var server = await Fed.ServerAsync(200, Json, "");
        server.Handler = http =>
        {
            http.Response.ContentType = Json;
            return http.Response.WriteAsync(http.Request.Path == "/v1/cluster/moves" ? TwoMoves : Cluster());
        };
        var run = await Fed.RunAsync(["cluster", "balance", .. options.Split(' '), "--url", $"{server.Url}"]);
        Assert.Equal((code, last), (run.Code, server.Requests.Select(static request => request.Target).LastOrDefault()));
    }

    /// <summary>An answer of `GET /v1/cluster`.</summary>
    /// <param name="more">Further members of the object.</param>
    private static string Cluster(string offline = None, string underMinIsr = None, string underReplicated = None, string more = "") =>
        $$"""
        {"clusterId":"c","controller":1,"topics":1,"partitions":3,"offline":{{offline}},"underMinIsr":{{underMinIsr}},"underReplicated":{{underReplicated}},
        "brokers":[{"id":1,"address":"b1:9092","rack":"a","state":"running","leads":2,"replicas":3},{"id":2,"address":"b2:9092","state":"fenced","leads":0,"replicas":3}]{{more}}}
        """;

    private static async Task<(int Code, string Output, string Errors)> RunAsync(string command, Uri region)
    {
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", [.. command.Split(' '), "--url", $"{region}"]);
        return (run.Code, run.Output.ReplaceLineEndings("\n"), run.Errors.ReplaceLineEndings("\n"));
    }
}
