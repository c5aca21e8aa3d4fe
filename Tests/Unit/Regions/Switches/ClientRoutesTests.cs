using Federation.Core.Clients;
using Federation.Core.Connections;

namespace Tests.Unit.Switches;

/// <summary>Where wishes send clients. Results name the answers of the gateways in eu, us and ap.</summary>
public sealed class ClientRoutesTests
{
    private static readonly string[] Regions = ["eu", "us", "ap"];
    private ClientRoutes _routes = ClientRoutes.None;

    [Theory]
    [InlineData("eu", "eu eu ap")]
    [InlineData("ap", "eu eu eu")]
    public void Back_also_empties_the_region_of_a_switch_that_a_later_one_has_replaced(string second, string expected)
    {
        Do(new ClientWish.Switch(null, null, "us"), Client("shop", "eu"));
        Do(new ClientWish.Switch(null, null, second));
        Do(new ClientWish.Back(null, null));
        Assert.Equal(expected, Of("shop"));
    }

    [Fact]
    public void Back_sends_each_principal_to_where_it_was_and_then_ends()
    {
        Do(new ClientWish.Switch(null, null, "us"), Client("shop", "eu"), Client("billing", "us"), Client("search", "ap"));
        Assert.Equal("us us us", Of("shop"));
        Assert.Equal((true, false), (_routes.IsGuest("shop", "us"), _routes.IsGuest("billing", "us")));

        Do(new ClientWish.Back(null, null));
        Assert.Equal(["eu eu ap", "eu us ap", "eu ap ap", "eu eu ap"], [Of("shop"), Of("billing"), Of("search"), Of("new")]);
        Assert.Empty(_routes.WithoutReturns().Switches);
        Assert.Empty(_routes.Origins);
    }

    [Fact]
    public void One_principal_comes_back_before_the_others()
    {
        Do(new ClientWish.Switch(null, "eu", "us"), Client("shop", "eu"), Client("billing", "eu"));
        Do(new ClientWish.Back("shop", null));
        Assert.Equal(["eu eu ap", "us us ap"], [Of("shop"), Of("billing")]);
    }

    [Fact]
    public void A_principal_stays_on_its_way_back_from_a_region_whose_loss_moves_others()
    {
        Do(new ClientWish.Switch(null, "eu", "us"), Client("shop", "eu"), Client("billing", "eu"));
        Do(new ClientWish.Back("shop", null));
        _routes = ClientRules.AfterLoss(_routes, [.. Regions], lost: "us", home: "ap");
        Assert.Equal(["eu eu ap", "ap ap ap"], [Of("shop"), Of("billing")]);
    }

    [Fact]
    public void A_principal_on_its_way_back_to_a_lost_region_goes_on_to_its_standby()
    {
        Do(new ClientWish.Standby("shop", "eu", "us"));
        Do(new ClientWish.Switch(null, "eu", "ap"), Client("shop", "eu"), Client("billing", "eu"));
        Do(new ClientWish.Back(null, null));
        _routes = ClientRules.AfterLoss(_routes, [.. Regions], lost: "eu", home: "us");
        Assert.Equal(["us us us", "eu us ap"], [Of("shop"), Of("billing")]);
    }

    [Fact]
    public void A_rule_for_one_principal_leaves_the_others_on_their_way_back()
    {
        Do(new ClientWish.Switch(null, "eu", "us"), Client("shop", "eu"));
        Do(new ClientWish.Back(null, null));
        Do(new ClientWish.Switch("billing", "eu", "us"));
        Do(new ClientWish.Standby("search", "us", "ap"));
        Assert.Equal(["eu eu ap", "eu eu ap", "us us ap", "eu us us"], [Of("shop"), Of("new"), Of("billing"), Of("search")]);

        Do(new ClientWish.Switch(null, "eu", "us") { Except = ["new"] });
        Assert.Equal(["us us ap", "eu eu ap"], [Of("shop"), Of("new")]);
    }

    [Fact]
    public void A_principal_with_groups_in_two_regions_stays_in_one_until_a_second_back()
    {
        Do(new ClientWish.Switch(null, null, "us"), Client("shop", "eu", "a"), Client("shop", "us", "b"));
        Do(new ClientWish.Back(null, null));
        _routes = _routes.WithoutReturns();
        Assert.Equal("eu eu eu", Of("shop"));
        Do(new ClientWish.Back(null, null));
        Assert.Equal("eu us ap", Of("shop"));
    }

    [Fact]
    public void A_standby_names_the_usual_region_and_a_switch_swaps_the_two()
    {
        Do(new ClientWish.Standby(null, null, "us"), Client("shop", "eu"));
        Assert.Equal(("eu eu ap", "us", null), (Of("shop"), _routes.SpareOf("shop", "eu"), _routes.SpareOf("shop", "ap")));
        Do(new ClientWish.Switch(null, "eu", "us"), Client("shop", "eu"));
        Assert.Equal(("us us ap", "eu"), (Of("shop"), _routes.SpareOf("shop", "us")));
        Do(new ClientWish.Back(null, null));
        Assert.Equal("eu eu ap", Of("shop"));
        Assert.Empty(_routes.Switches);
    }

    [Fact]
    public void After_any_wishes_the_region_that_a_gateway_names_serves_the_client()
    {
        var random = new Random(59);
        string?[] principals = [null, "a", "b"];
        T Any<T>(params T[] values) => values[random.Next(values.Length)];
        for (var step = 0; step < 3000; step++)
        {
            _routes = step % 12 == 0 ? ClientRoutes.None : _routes;
            var (who, to) = (Any(principals), Any(Regions));
            var other = Any([.. Regions.Except([to])]);
            var from = Any(other, null);
            var wish = Any<ClientWish>(
                new ClientWish.Switch(who, from, to), new ClientWish.Back(who, from), new ClientWish.Standby(who, other, Any(to, null)));
            Do(wish, Client("a", Any(Regions), "g"), Client("a", Any(Regions), "h"), Client("b", Any(Regions)));
            Assert.All(principals, one => Assert.All(Regions, region => Assert.True(_routes.Serves(one, _routes.RegionOf(one, region)))));
            Assert.False(wish is ClientWish.Switch && _routes.Serves(who, other), $"step {step}");

            var lost = ClientRules.AfterLoss(_routes, [.. Regions], lost: other, home: to);
            Assert.All(principals, one => Assert.All(Regions, region => Assert.True(lost.Serves(one, lost.RegionOf(one, region)))));
            Assert.All(
                principals, one => Assert.DoesNotContain(Regions, region => region != other && lost.RegionOf(one, region) == other));
            foreach (var one in principals.Where(one => _routes.Serves(one, other) && !lost.Serves(one, other)))
            {
                var sent = Regions.Where(region => _routes.RegionOf(one, region) == other);
                Assert.Single(sent.Select(region => lost.RegionOf(one, region)).Distinct());
            }
        }
    }

    internal static PlacedClient Client(string principal, string region, params string[] groups) =>
        new(region, new("demo", principal, "app", ClientSoftware.Unknown) { Connections = 1, Groups = groups, ReadTopics = ["orders"] });

    private void Do(ClientWish wish, params PlacedClient[] clients) => _routes = wish.ApplyTo(_routes, clients, Regions);

    private string Of(string principal) => string.Join(' ', Regions.Select(region => _routes.RegionOf(principal, region)));
}
