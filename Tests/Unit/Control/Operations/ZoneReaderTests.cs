using System.Collections;
using System.Net;
using Federation.Standalone;
using Federation.Standalone.Run;
using Kernel;

namespace Tests.Unit.Operations;

/// <summary>The settings `zone` and `gateway.client-zones`.</summary>
public sealed class ZoneReaderTests
{
    private const string Table = "zone: a\ngateway:\n  client-zones:\n";

    [Theory]
    [InlineData("zone: a", "a", "a")]
    [InlineData("zone: a\nbroker: {rack: a}", "a", "a")]
    [InlineData("broker: {rack: /any rack}", null, "/any rack")]
    public void The_zone_is_the_rack_but_a_rack_is_no_zone(string text, string? zone, string rack)
    {
        var region = Read(text).Options!.Regions[0];
        Assert.Equal((zone, rack), (region.Zone, region.Brokers[0].Rack));
    }

    [Theory]
    [InlineData("zone: a,b", 2, "is not a zone's name")]
    [InlineData("zone: a\nbroker: {rack: b}", 3, "but `zone` is a")]
    [InlineData(Table + "    a b: [10.0.0.0/8]", 5, "is not a zone's name")]
    [InlineData(Table + "    a: []", 5, "is empty")]
    [InlineData(Table + "    a: 10.0.0.0/8", 5, "takes a list")]
    [InlineData(Table + "    a: [10.0.0.0/33]", 5, "is not a network")]
    [InlineData(Table + "    a: [10/8]", 5, "is not a network")]
    [InlineData(Table + "    a: ['::ffff:10.0.0.0/104']", 5, "as an IPv4 network")]
    [InlineData(Table + "    a:\n    - 10.0.0.0/16\n    - 10.1.0.1/16", 7, "its first address")]
    [InlineData(Table + "    a: [fd00::/16]\n    b: [FD00:0::/16]", 6, "already in zone a")]
    public void A_mistake_prevents_the_start_and_has_its_line(string text, int line, string reason)
    {
        var (options, mistakes) = Read(text);
        Assert.Null(options);
        Assert.Equal($"region.yaml:{line}", Assert.Single(mistakes).Place);
        Assert.Contains(reason, mistakes[0].Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_colon_before_a_name_is_a_mistake() => Assert.NotEmpty(Read("gateway:\n : client-zones:\n    a: [10.0.0.0/8]\n").Mistakes);

    [Fact]
    public void A_table_without_a_zone_is_a_warning() =>
        Assert.False(Assert.Single(Read("gateway: {client-zones: {a: [10.0.0.0/8]}}").Mistakes).PreventsStart);

    [Fact]
    public void Too_many_networks_are_one_mistake()
    {
        static string With(int count) =>
            $"{Table}    a:\n{string.Concat(Enumerable.Range(0, count).Select(static i => $"    - 10.{i / 256}.{i % 256}.0/24\n"))}";
        Assert.Empty(Read(With(ZoneNetworks.MaxNetworks)).Mistakes);
        Assert.Equal($"region.yaml:{ZoneNetworks.MaxNetworks + 6}", Assert.Single(Read(With(ZoneNetworks.MaxNetworks + 9)).Mistakes).Place);
    }

    [Fact]
    public void Random_tables_find_the_longest_prefix_and_damaged_ones_are_read_or_refused()
    {
        const string Damage = "/:.,[]{}%-#&*?! \n\"0f";
        var random = new Random(RandomSeed.Choose());
        IPAddress Address() => IPAddress.Parse(random.Next(2) == 0 ? $"10.{random.Next(256)}.0.1" : $"fd{random.Next(256):x2}::1");
        for (var run = 0; run < TestSettings.Number("RUNS", 200); run++)
        {
            var networks = Enumerable.Range(0, 12).Select(_ => new IPNetwork(Address(), random.Next(7, 17))).Distinct()
                .ToDictionary(static network => network, _ => $"z{random.Next(3)}");
            var text = Table + string.Concat(networks.GroupBy(static one => one.Value, static one => one.Key)
                .Select(static zone => $"    {zone.Key}: [{string.Join(", ", zone)}]\n"));
            var client = Address();
            var best = networks.Where(one => one.Key.Contains(client)).OrderBy(static one => one.Key.PrefixLength).LastOrDefault();
            Assert.Equal(best.Value, Read(text).Options!.Regions[0].Gateways[0].ClientZones.Find(client));

            var (options, mistakes) = Read(text.Insert(random.Next(text.Length), $"{Damage[random.Next(Damage.Length)]}"));
            Assert.True(options is not null || mistakes.Count > 0);
            Assert.All(mistakes, static mistake => Assert.Matches(@"^region\.yaml:\d+$", mistake.Place));
        }
    }

    private static (FederationOptions? Options, IReadOnlyList<ConfigMistake> Mistakes) Read(string text) =>
        RegionFile.Read(ConfigFile.Parse("region.yaml", $"region: eu\n{text}", new Hashtable()));
}
