using System.Security.Authentication;
using Federation.Cli;
using Protocol.Contracts.Control;

namespace Tests.Unit.Cli;

/// <summary>What `fed` prints for answers of the control API, and if there is none.</summary>
public sealed class ControlApiTests
{
    private const string Json = "application/json";
    private const string Topic = """{"tenant":"demo","name":"flights","partitions":1,"home":"eu","mirrors":[],"fencingEpoch":1,"configs":{},"state":"deleted"}""";

    [Theory]
    [InlineData("topic list", """{"topics":[]}""", "`fed topic create NAME")]
    [InlineData("group list", """{"groups":[],"troubles":[]}""", "No region reports a consumer group.")]
    [InlineData("mirror status", """{"mirrors":[]}""", "`fed topic list`")]
    [InlineData("moves", """{"moves":[]}""", "No home is moving")]
    [InlineData("failover plan --region eu", """{"region":"eu","topics":[],"groups":[],"clients":[],"unknown":[]}""", "No topic has its home in eu")]
    [InlineData("quota show", """{"quotas":[]}""", "`fed quota set TENANT")]
    [InlineData("acl list --tenant acme", """{"acls":[]}""", "Tenant acme has no ACLs")]
    [InlineData("policy show acme", """{"policies":[]}""", "`fed policy set --help`")]
    public async Task An_empty_list_is_explained(string command, string answer, string explanation)
    {
        await using var server = await Fed.ServerAsync(200, Json, answer);
        var run = await Fed.RunAsync([.. command.Split(' '), "--url", $"127.0.0.1:{server.Port}"]);
        Assert.Equal(0, run.Code);
        Assert.Contains(explanation, run.Errors, StringComparison.Ordinal);
        Assert.Equal("", (await Fed.RunAsync([.. command.Split(' '), "-o", "json", "--url", $"{server.Url}"])).Errors);
    }

    [Fact]
    public async Task A_missing_name_is_answered_with_the_command_that_lists_names()
    {
        const string answer = """{"title":"Not Found","status":404,"detail":"tenant demo has no federated topic flihgts"}""";
        await using var server = await Fed.ServerAsync(404, "application/problem+json", answer);
        var run = await Fed.RunAsync("topic", "describe", "flihgts", "--url", $"{server.Url}");
        Assert.Equal((3, "fed: tenant demo has no federated topic flihgts. See `fed topic list`.\n"), (run.Code, run.Errors));
    }

    [Fact]
    public async Task An_unfinished_take_over_ends_with_code_8_and_its_reason()
    {
        const string answer = """{"tenant":"acme","region":"eu","from":"eu-2","to":"eu","state":"switching","number":7,"problem":"late"}""";
        await using var server = await Fed.ServerAsync(202, Json, answer);
        var run = await Fed.RunAsync("tenant", "move", "acme", "--to-cluster", "eu", "--take-over", "--url", $"{server.Url}");
        Assert.Equal((8, "fed: late\n"), (run.Code, run.Errors));
    }

    [Fact]
    public async Task Another_server_at_the_address_is_recognized()
    {
        await using var server = await Fed.ServerAsync(404, "text/html", "<html>");
        var run = await Fed.RunAsync("status", "--url", $"{server.Url}");
        Assert.Contains("404 Not Found. Is it the HTTP address of a region? Another address: --url", run.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status", 200, "text/html; charset=windows-1252")]
    [InlineData("status --ready", 500, "application/problem+json")]
    public async Task An_answer_that_is_not_JSON_is_an_error_in_one_line(string command, int status, string type)
    {
        await using var server = await Fed.ServerAsync(status, type, "<html>");
        var run = await Fed.RunAsync([.. command.Split(' '), "--url", $"{server.Url}"]);
        Assert.Equal(1, run.Code);
        Assert.Matches("^fed: [^\n]+ Is it the HTTP address of a region\\? [^\n]+\n$", run.Errors);
    }

    [Theory]
    [InlineData("topic list", "topics")]
    [InlineData("status", "seenFrom")]
    public async Task JSON_of_another_server_is_an_error_in_one_line(string command, string missing)
    {
        await using var server = await Fed.ServerAsync(200, Json, "{}");
        var run = await Fed.RunAsync([.. command.Split(' '), "--url", $"{server.Url}"]);
        Assert.Equal((1, $"fed: the answer of {server.Url} cannot be read. Is it the HTTP address of a region? {missing} is missing\n"), (run.Code, run.Errors));
    }

    [Theory]
    [InlineData(200, 0, "")]
    [InlineData(503, 7, " cannot serve clients yet\n")]
    public async Task Whether_a_region_is_ready_is_an_exit_code(int status, int code, string message)
    {
        await using var server = await Fed.ServerAsync(status, "text/plain", "");
        var run = await Fed.RunAsync("status", "--ready", "--url", $"{server.Url}");
        Assert.Equal(("/health/ready", code, ""), (Assert.Single(server.Requests).Target, run.Code, run.Output));
        Assert.EndsWith(message, run.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("topic delete flights --yes", Topic, "\"name\": \"flights\"")]
    [InlineData("topic move flights --cancel", """{"moves":[]}""", "\"moves\": []")]
    [InlineData("region forget eu eu-2", """{"nodes":[]}""", "\"nodes\": []")]
    public async Task Commands_that_delete_print_JSON_too(string command, string answer, string expected)
    {
        await using var server = await Fed.ServerAsync(200, Json, answer);
        var run = await Fed.RunAsync([.. command.Split(' '), "-o", "json", "--url", $"{server.Url}"]);
        Assert.Equal(0, run.Code);
        Assert.Contains(expected, run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_move_that_cannot_be_cancelled_is_named_and_the_next_one_is_tried()
    {
        await using var server = await Fed.ServerAsync(409, "application/problem+json", """{"status":409,"detail":"too late"}""");
        var run = await Fed.RunAsync("topic", "move", "a", "b", "--cancel", "--url", $"{server.Url}");
        Assert.Equal((5, "fed: a: too late\nfed: b: too late\n"), (run.Code, run.Errors));
    }

    [Fact]
    public async Task The_loss_report_names_the_evidence_for_each_partition()
    {
        const string answer = """
            {"moves":[{"tenant":"demo","topic":"orders","from":"eu","to":"us","state":"done","loss":"possible","silentMs":70,"unknown":["the gateways of ap could not be asked"],"atRisk":[
            {"partition":0,"from":30,"to":30},{"partition":1,"from":39,"to":40,"evidence":"heartbeat"},{"partition":2,"from":5,"to":8,"evidence":"acknowledgement"},
            {"partition":3,"from":8,"to":10,"evidence":"sequences"}]}]}
            """;
        await using var server = await Fed.ServerAsync(200, Json, answer);
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", "moves", "--tenant", "demo", "--url", $"{server.Url}");
        Assert.Equal("/v1/moves?evidence=true&tenant=demo", Assert.Single(server.Requests).Target);
        Assert.EndsWith(
            """
              partition 0: from 30
              partition 1: from 39; it had at least 1 more, according to its last message
              partition 2: from 5; it had at least 3 more, according to its acknowledgements to gateways of other regions
              partition 3: from 8; it had at least 2 more, according to gaps in the sequences of producers that continue in the new home
              Not known: the gateways of ap could not be asked

            """.ReplaceLineEndings("\n"),
            run.Errors.ReplaceLineEndings("\n"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failover_names_the_topics_that_stay()
    {
        await using var server = await Fed.ServerAsync(200, Json, """{"moves":[],"staying":[{"tenant":"acme","topic":"audit"}]}""");
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", "failover", "--no-clients", "--region", "eu", "--url", $"{server.Url}");
        Assert.Equal(["/v1/differences?from=eu&failover=true", "/v1/moves?evidence=true&staying=true"], server.Requests.Select(static request => request.Target));
        Assert.Contains("acme.audit: stays in eu, because it has no mirror", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_of_an_earlier_failover_are_named_after_the_topic_has_moved_again()
    {
        const string answer = """
            {"moves":[],"forks":[{"tenant":"demo","topic":"orders","fork":"orders.fork-2-11111111","region":"eu","state":"kept","records":12,"appended":0,"present":0,
            "partitions":1,"partitionsDone":0}]}
            """;
        await using var server = await Fed.ServerAsync(200, Json, answer);
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", "moves", "--url", $"{server.Url}");
        Assert.EndsWith(
            "demo.orders: eu still keeps 12 records that the home lacks as fork orders.fork-2-11111111\n", run.Errors.ReplaceLineEndings("\n"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_proxy_is_not_used_for_this_machine()
    {
        await using var server = await Fed.ServerAsync(200, Json, """{"topics":[]}""");
        var run = await Fed.RunProgramAsync("http_proxy", $"http://127.0.0.1:{Ports.Free()}", "topic", "list", "--url", $"{server.Url}");
        Assert.Equal((0, "TENANT\tNAME\tPARTITIONS\tHOME\tMIRRORS\tSTATE\n"), (run.Code, run.Output.ReplaceLineEndings("\n")));
    }

    [Fact]
    public async Task A_token_of_several_lines_is_refused()
    {
        var run = await Fed.RunProgramAsync("FED_TOKEN", "alice admin 1\nbob admin 2", "status");
        Assert.Equal(2, run.Code);
        Assert.StartsWith("fed: the operator's token has several lines", run.Errors, StringComparison.Ordinal);
    }

    /// <summary>If the region's address has `security: mtls`, schema clients need a certificate too.</summary>
    [Fact]
    public async Task Schema_commands_use_the_operators_certificate()
    {
        var run = await Fed.RunProgramAsync("FED_CERTIFICATE", "missing.pem", "schema", "list");
        Assert.Equal(2, run.Code);
        Assert.StartsWith("fed: FED_CERTIFICATE names missing.pem", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void The_reason_is_that_of_the_inner_exception()
    {
        var reason = new AuthenticationException("The remote certificate is invalid.");
        Assert.Equal("The remote certificate is invalid", HttpFailure.ReasonOf(new HttpRequestException("See inner exception.", reason)));
        Assert.Contains("FED_AUTHORITY", HttpFailure.AdviceFor(new HttpRequestException("", reason)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_cannot_be_written_is_an_error_in_one_line()
    {
        var folder = Directory.CreateTempSubdirectory("fed-");
        try
        {
            var credential = Path.Combine(folder.FullName, "app.json");
            await File.WriteAllTextAsync(
                credential,
                """
                {"tenant":"acme","name":"app","principal":"app","bootstrap":{"eu":"eu:9093"},"securityProtocol":"SASL_SSL","mechanism":"SCRAM-SHA-512",
                 "username":"acme.app","password":"p","ca":"PEM"}
                """);
            var run = await Fed.RunAsync("client-config", "--for", "librdkafka", "--ca-file", Path.Combine(folder.FullName, "none", "ca.pem"), credential);
            Assert.Equal(1, run.Code);
            Assert.Matches("^fed: [^\n]+\n$", run.Errors);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("flights", true, "")]
    [InlineData("flihgts", false, "fed: nothing was deleted, because you did not type flights\n")]
    [InlineData(null, false, "fed: nothing was deleted, because you did not type flights\n")]
    public void A_wrong_confirmation_is_reported(string? typed, bool isConfirmed, string message)
    {
        using var to = new StringWriter { NewLine = "\n" };
        Assert.Equal((isConfirmed, message), (TopicCommands.IsConfirmed("flights", typed, to), to.ToString()));
    }
}
