using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using Xunit;

namespace Tests.World;

/// <summary>
/// A portal that knows only AMQP and docs/reference/events.md uses a federation of three regions through a real RabbitMQ.
/// RABBITMQ_RESTART=1 also kills RabbitMQ.
/// </summary>
public sealed class EventsTests : IDisposable
{
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };
    private readonly string _folder = Directory.CreateTempSubdirectory("events-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task No_event_is_missing_after_RabbitMQ_was_down_and_the_control_leader_was_killed_and_commands_are_answered()
    {
        await Run.AsyncOk("dotnet", [Run.Fed, "cert", "--out", _folder, "127.0.0.1"]);
        var certificates = Path.Combine(_folder, "127.0.0.1");
        await using var rabbitMq = new RabbitMqServer(certificates);
        await using var federation = new TestFederation([.. ((string[])["ap", "eu", "us"]).Select(static name => new RegionPlan(name, "broker gateway control link http"))]) { HasTls = false };
        foreach (var machine in federation.Machines)
        {
            machine.Variables["FED_EVENTS_RABBITMQ"] = rabbitMq.TlsUrl;
            machine.Variables["FED_EVENTS_SENDERS"] = RabbitMqServer.User;

            // Region us does not trust RabbitMQ's certificate.
            machine.Variables["FED_EVENTS_AUTHORITY"] = machine.Region == "us" ? "" : Path.Combine(certificates, "authority.pem");
        }

        // RabbitMQ does not run yet.
        await federation.StartAsync();
        await federation.UntilAllVoteAsync();
        var leader = (await Http.GetFromJsonAsync<JsonElement>($"{federation.Url("eu")}/v1/control")).GetProperty("leader").GetString()!;
        var survivor = leader == "eu" ? "ap" : "eu";
        await UntilFindingAsync(federation, survivor, "RabbitMQ 127.0.0.1");
        await ChangeAsync(federation, survivor, HttpMethod.Post, "tenants", new { name = "before" });
        await federation[leader].KillAsync();
        await ChangeAsync(federation, survivor, HttpMethod.Post, "tenants", new { name = "after" });
        await rabbitMq.StartAsync();
        var portal = new Portal(rabbitMq.Url, () => federation.Output);
        await portal.UntilEventsAsync("tenant.ready before", "tenant.ready after", $"finding.raised region-unreachable {leader}");
        await (leader == "us" ? Task.CompletedTask : UntilFindingAsync(federation, "us", "not signed by an authority"));

        var acme = $$$"""{"id": "1", "tenant": {"name": "acme", "regions": ["{{{survivor}}}"], "topics": [{"name": "orders"}]}}""";
        Assert.Equal("""{"id":"1","tenant":"acme","status":"accepted"}""", await portal.AskAsync(acme));
        await portal.UntilEventsAsync("tenant.ready acme");
        Assert.Equal("""{"id":"1","tenant":"acme","status":"ready"}""", await portal.AskAsync(acme));
        Assert.Contains("\"error\":\"invalid\"", await portal.AskAsync("no JSON"), StringComparison.Ordinal);
        Assert.Equal("no JSON", await portal.TakeAsync("federation.refused"));
        Assert.Contains("\"error\":\"forbidden\"", await portal.AskAsync("""{"id": "2", "tenant": {"name": "other"}}""", user: null), StringComparison.Ordinal);

        var restarts = Environment.GetEnvironmentVariable("RABBITMQ_RESTART") == "1";
        await (restarts ? rabbitMq.KillAsync() : Task.CompletedTask);
        await ChangeAsync(federation, survivor, HttpMethod.Delete, "tenants/before");
        await (restarts ? rabbitMq.StartAsync() : Task.CompletedTask);
        await portal.UntilEventsAsync("tenant.deleted before");
        Assert.Contains("\"status\":\"accepted\"", await portal.AskAsync("""{"id": "3", "tenant": {"name": "later"}}""", id: "3"), StringComparison.Ordinal);

        // Repetitions are equal, and without them the numbers have no gap.
        var events = portal.Events.Distinct().Select(static text => JsonElement.Parse(text)).ToList();
        Assert.Equal(Enumerable.Range(1, events.Count), events.Select(static each => each.GetProperty("sequence").GetInt32()));
        Assert.Equal(0, await federation[survivor][1].StopAsync());
        Assert.Contains("RabbitMQ user \"portal\": onboard id=\"1\" tenant=\"acme\" answered accepted", federation.Output, StringComparison.Ordinal);
        Assert.DoesNotMatch("se(/|%2F)cret", federation.Output);
    }

    private static Task UntilFindingAsync(TestFederation federation, string region, string evidence) => Wait.UntilAsync(
        async () => (await Http.GetFromJsonAsync<JsonElement>($"{federation.Url(region)}/v1/status")).GetProperty("findings").EnumerateArray().Any(finding =>
            finding.GetProperty("code").GetString() == "events-not-published" && finding.GetProperty("region").GetString() == region
            && finding.GetProperty("evidence").GetString()!.Contains(evidence, StringComparison.Ordinal)),
        () => federation.Output);

    /// <summary>Repeats a request while the ledger has no leader. The events show whether it has worked.</summary>
    private static Task ChangeAsync(TestFederation federation, string region, HttpMethod method, string path, object? body = null) => Wait.UntilAsync(
        async () =>
        {
            using var request = new HttpRequestMessage(method, $"{federation.Url(region)}/v1/{path}") { Content = body is null ? null : JsonContent.Create(body) };
            using var answer = await Http.SendAsync(request);
            return (int)answer.StatusCode < 500;
        },
        () => federation.Output);

    private sealed class Portal(string url, Func<string> output)
    {
        private readonly ConnectionFactory _connections = new() { Uri = new(url), AutomaticRecoveryEnabled = false };

        public List<string> Events { get; } = [];

        /// <summary>Sends a command, and returns the next answer.</summary>
        /// <param name="id">Skips the answers to other commands, which a killed RabbitMQ delivers again.</param>
        public async Task<string> AskAsync(string command, string? user = RabbitMqServer.User, string? id = null)
        {
            await UntilAsync(async channel =>
            {
                await channel.QueueDeclarePassiveAsync("federation.onboard");
                await channel.BasicPublishAsync("", "federation.onboard", mandatory: true, new BasicProperties { UserId = user, Persistent = true }, Encoding.UTF8.GetBytes(command));
                return true;
            });
            while (true)
            {
                var answer = await TakeAsync("federation.answers");
                if (id is null || answer.Contains($"\"id\":\"{id}\"", StringComparison.Ordinal))
                {
                    return answer;
                }
            }
        }

        public async Task<string> TakeAsync(string queue)
        {
            string? text = null;
            await UntilAsync(async channel => (text = await channel.BasicGetAsync(queue, autoAck: true) is { } message ? Encoding.UTF8.GetString(message.Body.Span) : null) is not null);
            return text!;
        }

        /// <summary>Reads events until these have arrived, each given by its type and what it is about.</summary>
        public Task UntilEventsAsync(params string[] expected) => UntilAsync(async channel =>
        {
            while (await channel.BasicGetAsync("federation.events", autoAck: true) is { } message)
            {
                Events.Add(Encoding.UTF8.GetString(message.Body.Span));
                var json = JsonElement.Parse(Events[^1]);
                Assert.Equal(
                    (json.GetProperty("type").GetString(), json.GetProperty("id").GetString(), "application/json", true),
                    (message.RoutingKey, message.BasicProperties.MessageId, message.BasicProperties.ContentType, message.BasicProperties.Persistent));
            }

            return !expected.Except(Events.Select(static text => Summarize(JsonElement.Parse(text)))).Any();
        });

        private static string Summarize(JsonElement each) => each.TryGetProperty("finding", out var finding)
            ? $"{each.GetProperty("type")} {finding.GetProperty("code")} {finding.GetProperty("subject").GetProperty("name")}"
            : $"{each.GetProperty("type")} {each.GetProperty("tenant")}";

        private async Task UntilAsync(Func<IChannel, Task<bool>> condition)
        {
            var connection = await _connections.CreateConnectionAsync();
            try
            {
                await Wait.UntilAsync(TryAsync, () => $"{string.Join('\n', Events)}\n{output()}");
            }
            finally
            {
                await connection.DisposeAsync();
            }

            async Task<bool> TryAsync()
            {
                try
                {
                    await using var channel = await connection.CreateChannelAsync(new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true));
                    return await condition(channel);
                }
                catch (OperationInterruptedException e) when (e.ShutdownReason?.ReplyCode == Constants.NotFound)
                {
                    // Control has not declared the queue yet.
                    return false;
                }
                catch (OperationInterruptedException e) when (e.ShutdownReason is { ReplyCode: Constants.InternalError } why && why.ReplyText.EndsWith("noproc", StringComparison.Ordinal))
                {
                    // RabbitMQ knows a quorum queue before it has started the queue's process. It closes a connection that reads in between.
                    await connection.DisposeAsync();
                    connection = await _connections.CreateConnectionAsync();
                    return false;
                }
            }
        }
    }
}
