using Federation.Control.Tenants;

namespace Tests.Unit.Control;

/// <summary>Policies as operators write them.</summary>
public sealed class PolicyTextTests
{
    [Fact]
    public void What_is_shown_can_be_set_again()
    {
        var rules = new Dictionary<string, string>
        {
            ["acks"] = "all", ["idempotence"] = "any", ["max-batch"] = "1MB", ["max-record"] = "100kB", ["max-retention"] = "36h", ["topic-names"] = "orders-*", ["key-schema"] = "any", ["value-schema"] = "registered",
        };
        var (command, why) = PolicyText.Read("acme", "", rules);
        Assert.Null(why);
        Assert.Equal((true, false, 1_000_000L, 36 * 3_600_000L), (command!.Rules.AllAcks, command.Rules.Idempotence, command.Rules.MaxBatchBytes, command.Rules.MaxRetentionMs));
        Assert.Equal((false, true), (command.Rules.KeySchema, command.Rules.ValueSchema));
        Assert.Equal(rules, PolicyText.Describe(command.Rules));
        Assert.Equal("any", PolicyText.Describe(PolicyText.Read("acme", "orders", new Dictionary<string, string> { ["max-retention"] = "any" }).Command!.Rules)["max-retention"]);
        Assert.Equal(["acks"], PolicyText.Read("acme", "", new Dictionary<string, string> { ["acks"] = "none" }).Command!.Removed);
    }

    [Theory]
    [InlineData("ack", "all", "did you mean acks?")]
    [InlineData("acks", "1", "write all or any, or none to remove the rule")]
    [InlineData("idempotence", "yes", "write required or any")]
    [InlineData("value-schema", "yes", "write registered or any")]
    [InlineData("max-batch", "big", "write an amount, as 1MB")]
    [InlineData("max-retention", "7", "write a time, as 7d or 12h")]
    [InlineData("max-retention", "d", "write a time, as 7d or 12h")]
    public void A_mistake_is_explained(string rule, string value, string says) =>
        Assert.Contains(says, PolicyText.Read("acme", "", new Dictionary<string, string> { [rule] = value }).Why, StringComparison.Ordinal);

    [Fact]
    public void Words_may_be_in_capitals_and_times_in_any_unit()
    {
        var (command, _) = PolicyText.Read("acme", "", new Dictionary<string, string> { ["ACKS"] = "ALL", ["max_retention"] = "90 min", ["idempotence"] = "None" });
        Assert.Equal(new Dictionary<string, string> { ["acks"] = "all", ["max-retention"] = "90m" }, PolicyText.Describe(command!.Rules));
        Assert.Equal(["idempotence"], command.Removed);
    }
}
