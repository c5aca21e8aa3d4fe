using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Hosting;
using Tests.Unit.Cli;

namespace Tests.Unit.Control;

/// <summary>Changes of a topic after which Apache Kafka could store records twice.</summary>
public sealed class AcceptedDuplicatesTests
{
    [Theory]
    [InlineData("--failover auto", "would fail over to Apache Kafka")]
    [InlineData("--partitions 1", "has got idempotency keys")]
    public async Task They_are_refused_without_consent(string change, string reason)
    {
        await using var api = await ControlApi.StartAsync();
        api.Regions["us"] = new FakeRegion("us") { IsKafka = true };
        await api.Ledger.ExecuteAsync(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>()));
        await api.Ledger.ExecuteAsync(new FederationCommand.NoteUses(UseRules.DayOf(Clock.System.WallMs), [new("demo", UseKind.Key, "t")]));
        var before = api.Ledger.Image.Topics["demo.t"];
        Assert.Contains(reason, (await api.FedAsync($"topic alter t {change}")).Errors, StringComparison.Ordinal);
        Assert.Same(before, api.Ledger.Image.Topics["demo.t"]);

        // Only the later checks remain.
        Assert.DoesNotContain(reason, (await api.FedAsync($"topic alter t {change} --accept-duplicates")).Errors, StringComparison.Ordinal);
    }
}
