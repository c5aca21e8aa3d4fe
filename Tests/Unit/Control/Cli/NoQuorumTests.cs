using System.Net;
using System.Net.Http.Json;
using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Tests.Unit.Cli;

public sealed class NoQuorumTests
{
    [Fact]
    public async Task A_failover_is_answered_as_unavailable()
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "t", 1, "us", ["eu"], new Dictionary<string, string>()));
        api.Ledger.Fails = static _ => true;
        using var http = new HttpClient();
        var body = new MoveBody { Topics = ["t"], From = "us", Failover = true, AcceptLoss = true };
        using var answer = await http.PostAsJsonAsync(new Uri(api.Url, "/v1/moves"), body, MoveJson.Default.MoveBody);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
        Assert.Contains("no quorum", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }
}
