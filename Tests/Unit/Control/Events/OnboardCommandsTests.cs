using System.Collections;
using System.Text;
using CsCheck;
using Federation.Control.Events;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Standalone.Run;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;

namespace Tests.Unit.Events;

public sealed class OnboardCommandsTests
{
    private const string Acme = """{"id": "1", "tenant": {"name": "acme", "regions": ["eu"], "plan": "small", "quotas": {"produce": "2MB/s"}, "topics": [{"name": "orders"}]}}""";

    [Fact]
    public async Task A_repeated_command_changes_nothing_and_another_one_does_not_get_the_tenant()
    {
        var ledger = new Ledger();
        Assert.Equal(new("1", "acme", "accepted"), await HandleAsync(ledger, Acme));

        // Another region continues the set-up, and the ledger has forgotten the command's id.
        await ledger.ExecuteAsync(new FederationCommand.StartOnboarding("acme", [], null, [], [], "us"));
        var before = ledger.Image = ledger.Image with { CompletedCommands = [] };
        Assert.Equal("accepted", (await HandleAsync(ledger, Acme.Replace(" ", "", StringComparison.Ordinal))).Status);
        Assert.Equal("conflict", (await HandleAsync(ledger, Acme.Replace("\"1\"", "\"2\"", StringComparison.Ordinal))).Error);
        Assert.Equal("conflict", (await HandleAsync(ledger, Acme.Replace("small", "large", StringComparison.Ordinal))).Error);
        Assert.Same(before, ledger.Image);
    }

    [Fact]
    public async Task A_command_that_arrives_again_after_its_tenant_was_deleted_is_refused()
    {
        var ledger = new Ledger();
        await HandleAsync(ledger, Acme);
        await ledger.ExecuteAsync(new FederationCommand.DeleteTenant("acme", WithTopics: true));
        Assert.Contains("was deleted since", (await HandleAsync(ledger, Acme)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", null, "it is not valid JSON at line 1, byte 1")]
    [InlineData("{\n\"id\": x}", null, "it is not valid JSON at line 2, byte 7")]
    [InlineData("[]", null, "it has the wrong JSON type")]
    [InlineData("""{"id": 7}""", null, "`id` has the wrong JSON type: it takes a string")]
    [InlineData("""{"id": "7", "tenant": {"topics": [{"partitions": 1.5}]}}""", "7", "`tenant.topics[0].partitions` has a value in the wrong format")]
    [InlineData("null", null, "needs an `id`")]
    [InlineData("""{"tenant": {"name": "acme"}}""", null, "needs an `id`")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "pln": "small"}}""", "7", "`tenant.pln` is not a known member")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "topics": [{"name": "a"}, {"name": "a", "partitions": 2}]}}""", "7", "topic a is named twice")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "regions": ["eu"], "topics": [{"name": "a", "home": "mars"}]}}""", "7", "'mars' is not a region")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "quotas": {"topics": "1"}, "topics": [{"name": "a"}, {"name": "b"}]}}""", "7", "topic b: Tenant acme has 1 topic(s)")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "plan": "small", "topics": [{"name": "a", "partitions": 600}, {"name": "b", "partitions": 401}]}}""", "7", "quota is 1000")]
    [InlineData("""{"id": "7", "tenant": {"name": "A B"}}""", "7", "not a tenant's name")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "regions": ["mars"]}}""", "7", "'mars' is not a region")]
    [InlineData("""{"id": "7", "tenant": {"name": "acme", "regions": [null], "topics": [null], "quotas": {"produce": null}}}""", "7", "")]
    public async Task An_invalid_command_is_answered_with_the_reason(string command, string? id, string reason)
    {
        var answer = await HandleAsync(new Ledger(), command);
        Assert.Equal((id, "refused", "invalid"), (answer.Id, answer.Status, answer.Error));
        Assert.Contains(reason, answer.Message, StringComparison.Ordinal);
    }

    /// <summary>Release 0.2.0 accepts this.</summary>
    [Fact]
    public async Task A_home_outside_the_regions_of_the_tenant_is_accepted_as_in_a_file()
    {
        var ledger = new Ledger();
        Assert.Equal("accepted", (await HandleAsync(ledger, """{"id": "7", "tenant": {"name": "acme", "regions": ["eu"], "topics": [{"name": "a", "home": "us"}]}}""")).Status);
        var topic = Assert.Single(ledger.Image.Onboardings["acme"].Topics);
        Assert.Equal(("us", "eu"), (topic.Home, Assert.Single(topic.Mirrors)));

        var planned = Onboarding.TenantPlannerTests.Plan(Tenancy.Accounts.Ledger(), new TenantWish { Name = "acme", Regions = ["eu"], Topics = [new() { Name = "a", Home = "us" }] });
        Assert.Empty(planned.Problems);
    }

    [Fact]
    public async Task A_byte_order_mark_is_ignored_and_other_encodings_are_refused()
    {
        var ledger = new Ledger();
        Assert.Equal(new("1", "acme", "accepted"), await HandleAsync(ledger, $"\uFEFF{Acme}"));
        Assert.Equal("a command is JSON in UTF-8", (await Commands(ledger, null).HandleAsync(Encoding.Unicode.GetBytes($"\uFEFF{Acme}"), null, default)).Message);
    }

    [Fact]
    public async Task The_answer_says_why_a_set_up_is_stuck() =>
        Assert.Equal(new("1", "acme", "accepted", null, "eu is away"), await Commands(new Ledger(), null, "eu is away").HandleAsync(Encoding.UTF8.GetBytes(Acme), null, default));

    [Theory]
    [InlineData("portal", null)]
    [InlineData("other", "forbidden")]
    [InlineData(null, "forbidden")]
    public async Task Only_listed_users_can_create_tenants(string? sender, string? error)
    {
        var ledger = new Ledger();
        Assert.Equal(error, (await Commands(ledger, ["portal"]).HandleAsync(Encoding.UTF8.GetBytes(Acme), sender, default)).Error);
        Assert.Equal(error is null, ledger.Image.Tenants.Find("acme") is not null);
    }

    [Fact]
    public Task Any_bytes_get_an_answer_and_a_refusal_changes_nothing() => Gen.Select(Gen.Int[0, Acme.Length - 1], Gen.Byte).Array[1, 3].SampleAsync(async changes =>
    {
        var (ledger, body) = (new Ledger(), Encoding.UTF8.GetBytes(Acme));
        var before = ledger.Image;
        foreach (var (at, value) in changes)
        {
            body[at] = value;
        }

        var answer = await Commands(ledger, null).HandleAsync(body, null, default);
        Assert.Equal(answer.Status == "refused", ReferenceEquals(before, ledger.Image));
        Assert.DoesNotMatch(@"\.NET|System\.|Federation\.|Protocol\.|cannot be checked", answer.Message ?? "");
    });

    [Theory]
    [InlineData("amqp://fed:a%2Fb@rabbit", "rabbit 5672 False / fed a/b")]
    [InlineData("amqps://fed:a:b@rabbit/%2F", "rabbit 5671 True / fed a:b")]
    [InlineData("amqps://fed:b@rabbit:7/portal", "rabbit 7 True portal fed b")]
    [InlineData("amqp://rabbit", null)]
    [InlineData("amqp://fed:b@rabbit/a/b", null)]
    [InlineData("amqps://fed:b@rabbit?verify=verify_none", null)]
    public void The_setting_is_an_AMQP_URL_with_a_user(string url, string? expected)
    {
        var (options, _) = RegionFile.Read(ConfigFile.Parse("region.yaml", "region: eu", new Hashtable { ["FED_EVENTS_RABBITMQ"] = url }));
        Assert.Equal(expected, options?.Regions[0].Control!.Events is { } read ? $"{read.Host} {read.Port} {read.HasTls} {read.VirtualHost} {read.User} {read.Password}" : null);
    }

    [Fact]
    public void No_URL_makes_the_parser_throw() => Gen.String[Gen.Char["a1:/@%[]?#. é"], 0, 16].Sample(static rest => RabbitMqOptions.Parse($"amqp://u:{rest}") is null or { Port: > 0, Host.Length: > 0 });

    private static OnboardCommands Commands(Ledger ledger, string[]? senders, string? problem = null) =>
        new(ledger, (start, cancel) => ledger.ExecuteAsync(start with { Coordinator = "eu" }, cancel).AsTask(), senders, Clock.System, NullLogger.Instance) { ProblemOf = _ => problem };

    private static Task<CommandAnswer> HandleAsync(Ledger ledger, string command) => Commands(ledger, null).HandleAsync(Encoding.UTF8.GetBytes(command), null, default);

    /// <summary>The ledger's rules without a disk.</summary>
    private sealed class Ledger : IControlLedger
    {
        public FederationImage Image { get; set; } = ((string[])["eu", "us"]).Aggregate(
            FederationImage.Empty, static (image, region) => FederationLedger.Simulate(image, new FederationCommand.JoinRegion(new(region)), default).After);

        public event Action? Changed;

        public ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
        {
            (var reply, Image) = FederationLedger.Simulate(Image, command, default);
            Changed?.Invoke();
            return new(reply);
        }
    }
}
