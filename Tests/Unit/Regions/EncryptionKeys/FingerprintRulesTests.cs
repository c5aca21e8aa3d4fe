using System.Collections.Immutable;
using Federation.Core.Homes;

namespace Tests.Unit.EncryptionKeys;

public class FingerprintRulesTests
{
    private static readonly FederatedTopic Log = new(
        new("acme"), "_schemas", 1, new("eu"), [new("us"), new("ap")], FencingEpoch: 2, ImmutableSortedDictionary<string, string>.Empty);

    private FederationImage _image = FederationImage.Empty.WithTopic(Log);

    [Fact]
    public void A_key_has_to_be_in_all_regions_of_the_present_home()
    {
        Assert.Contains("not arrived in ap", Confirm("a", "eu us"), StringComparison.Ordinal);
        Assert.Contains("has changed", Confirm("a", "eu us ap", epoch: 1), StringComparison.Ordinal);
        Assert.Empty(_image.KeyFingerprints);
    }

    [Fact]
    public void An_id_keeps_its_key_until_that_is_deleted()
    {
        Assert.Null(Confirm("a", "eu us ap"));
        Assert.Null(Confirm("a", "eu us ap"));
        Assert.Contains("another key", Confirm("b", "eu us ap"), StringComparison.Ordinal);
        Assert.Null(Execute(new FederationCommand.ForgetKeys("acme", ["id"])));
        Assert.Null(Confirm("b", "eu us ap"));
    }

    [Theory]
    [InlineData("_schemas")]
    [InlineData("orders")]
    public void Only_the_region_that_a_failover_gave_up_is_not_needed_until_it_returns(string topic)
    {
        var failedOver = Log with { Name = topic, LastMove = new(new("ap"), new("eu"), IsFailover: true, TookMs: 0, AtRisk: null) };
        _image = _image.WithTopic(failedOver with { Cuts = [new(new("us"), 2, [0]), new(new("ap"), 2, [0])] });
        Assert.Contains("not arrived in us,", Confirm("a", "eu"), StringComparison.Ordinal);
        Assert.Null(Confirm("a", "eu us"));

        _image = _image.WithTopic(failedOver);
        Assert.Contains("not arrived in ap,", Confirm("a", "eu us"), StringComparison.Ordinal);
    }

    private string? Confirm(string fingerprint, string regions, long epoch = 2) =>
        Execute(new FederationCommand.ConfirmKey("acme", "id", fingerprint, epoch, regions.Split(' ')));

    private string? Execute(FederationCommand command)
    {
        (var reply, _image) = FederationLedger.Simulate(_image, command, default);
        return reply.Message;
    }
}
