using System.Buffers;
using Federation.Control.Quorum;
using Federation.Control.Tenants;
using Federation.Core.Grants;
using Federation.Core.Homes;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.Grants;

/// <summary>Tenant shop has granted its topic orders to billing, which has attached it as input.</summary>
public sealed class GrantRulesTests
{
    private readonly FederationLedger _ledger = new();
    private readonly ControlCodec _codec = new();

    public GrantRulesTests() => Accept(
        new JoinRegion(new("eu")), new JoinRegion(new("us")), new JoinRegion(new("ap")),
        new CreateTenant("shop", [], null), new CreateTenant("billing", [], null),
        Topic("shop", "orders"), new NoteHome("shop", "orders", Guid.NewGuid()),
        new GrantTopic("shop", "orders", "billing"), new AttachTopic("billing", "shop", "orders", "input"));

    private FederationImage Image => _ledger.Image;

    [Fact]
    public void A_reader_has_the_topic_in_the_regions_that_both_may_use()
    {
        Assert.Equal(["eu", "us"], Regions());
        Accept(Rule("shop", "data-regions", "eu"));
        Assert.Equal(["eu"], Regions());
        Accept(new ChangeTenant("billing", ["us", "ap"], null));
        Assert.Empty(Regions());
    }

    [Fact]
    public void An_alias_and_an_own_topic_never_have_one_name()
    {
        Refuse(Topic("billing", "input"), "the name of the shared topic shop/orders");
        Accept(new DetachTopic("billing", "input"), Topic("billing", "input"));
        Refuse(new AttachTopic("billing", "shop", "orders", "input"), "has a topic input");
        Refuse(new AttachTopic("billing", "shop", "orders", "_schemas"), "the log of the schema registry");
    }

    [Fact]
    public void A_deletion_names_the_readers_and_a_new_topic_inherits_nothing()
    {
        Refuse(new DeleteTopic("shop", "orders"), "is read by billing");
        Accept(new DeleteTopic("shop", "orders") { EndsGrants = true }, new ForgetTopic("shop", "orders"), Topic("shop", "orders"));
        Refuse(new AttachTopic("billing", "shop", "orders", "input"), "no topic shop/orders is offered");
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("billing")]
    public void A_grant_ends_with_either_tenant(string tenant)
    {
        Accept(new DeleteTenant(tenant) { WithTopics = true });
        Assert.Empty(Image.Grants);
    }

    [Fact]
    public void A_policy_forbids_sharing_and_ends_none()
    {
        Refuse(Rule("billing", "sharing", "off"), "fed topic detach input");
        Refuse(Rule("shop", "sharing", "off"), "fed topic revoke orders");
        Accept(new DetachTopic("billing", "input"), Rule("billing", "sharing", "off"));
        Refuse(new AttachTopic("billing", "shop", "orders", "input"), "sharing=off");
        Accept(new RevokeTopic("shop", "orders", "billing"), Rule("shop", "sharing", "off"));
        Refuse(new GrantTopic("shop", "orders", "billing"), "sharing=off");
    }

    [Fact]
    public void A_repeated_grant_and_a_snapshot_keep_the_alias()
    {
        var (before, bytes) = (Assert.Single(Image.AllGrants()), new ArrayBufferWriter<byte>());
        Accept(new GrantTopic("shop", "orders", "billing"), new AttachTopic("billing", "shop", "orders", "input"));
        _codec.WriteImage(bytes, Image);
        Assert.Equal(before, _codec.ReadImage(bytes.WrittenSpan).AttachedAs("billing", "input"));
    }

    private static CreateTopic Topic(string tenant, string name) => new(tenant, name, 1, "eu", ["us"], new Dictionary<string, string>());

    private static SetPolicy Rule(string tenant, string name, string value) =>
        PolicyText.Read(tenant, "", new Dictionary<string, string> { [name] = value }).Command!;

    private IEnumerable<string> Regions() => Image.Regions.Keys.Where(region => Image.Serves(Image.AllGrants().Single(), new(region)));

    private void Accept(params FederationCommand[] commands)
    {
        foreach (var (records, reply) in commands.Select(command => _ledger.Decide(command, default)))
        {
            Assert.Null(reply.Message);
            foreach (var record in records)
            {
                var bytes = new ArrayBufferWriter<byte>();
                _codec.WriteRecord(bytes, record);
                _ledger.Apply(_codec.ReadRecord(bytes.WrittenSpan));
            }
        }
    }

    private void Refuse(FederationCommand command, string why)
    {
        var (records, reply) = _ledger.Decide(command, default);
        Assert.Empty(records);
        Assert.Contains(why, reply.Message, StringComparison.Ordinal);
    }
}
