using System.Collections;
using Broker.Node;
using Broker.Stores;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;

namespace Tests.Unit.Operations;

public sealed class StoreSettingsTests : IDisposable
{
    private const string Server = "bucket: records, endpoint: 'http://127.0.0.1:8333'";
    private readonly string _folder = Directory.CreateTempSubdirectory("fed-store-").FullName;

    [Fact]
    public void A_bucket_at_Amazon_needs_only_its_name_and_region()
    {
        var tiering = Read("bucket: records, region: eu-west-1, prefix: /prod/eu/, cache: 1GiB").Broker!.Tiering!;
        Assert.Equal(new TieringRole(new BucketLocation("records", "eu-west-1") { Prefix = "prod/eu/" }) { CacheBytes = 1 << 30 }, tiering);
    }

    [Fact]
    public void Keys_come_from_settings_or_from_variables()
    {
        Assert.Equal(("a", "b", null), CredentialOf($"{Server}, access-key: a", new() { ["FED_BROKER_TIERING_SECRET_KEY"] = "b\n" })());
        Assert.Equal(("c", "d", "e"), CredentialOf(Server, new() { ["AWS_ACCESS_KEY_ID"] = "c", ["AWS_SECRET_ACCESS_KEY"] = "d", ["AWS_SESSION_TOKEN"] = "e" })());
    }

    [Theory]
    [InlineData("secret", "utf-8")]
    [InlineData("secret\r\n", "utf-8")]
    [InlineData(" secret \n\n", "utf-16")]
    public void A_key_file_is_read_as_editors_save_it_and_again_when_it_changes(string text, string encoding)
    {
        var file = Path.Combine(_folder, "key");
        File.WriteAllText(file, text, System.Text.Encoding.GetEncoding(encoding));
        var credential = CredentialOf($"{Server}, access-key: a, secret-key-file: {file}", []);
        Assert.Equal("secret", credential().SecretKey);
        File.WriteAllText(file, "newer");
        Assert.Equal("newer", credential().SecretKey);
    }

    [Theory]
    [InlineData("folder: /no/such/folder", "folder is /no/such/folder, which is not a folder")]
    [InlineData("folder: 's3://records'", "folder is a URL")]
    [InlineData("folder: ., bucket: records", "bucket is for a bucket, but `folder` is set")]
    [InlineData("prefix: eu", "bucket is missing")]
    [InlineData("cache: 1GiB", "cache has no effect")]
    [InlineData("folder: ., cache: 256", "cache '256' is not a size from 16MiB")]
    [InlineData("bucket: 's3://records/eu', region: eu-west-1", "bucket is not the name of a bucket")]
    [InlineData("bucket: records", "region is missing")]
    [InlineData("bucket: records, region: eu-west-1, prefix: a/../b", "prefix is not a path")]
    [InlineData("bucket: records, region: eu-west-1, path-style: maybe", "path-style is not possible")]
    [InlineData("bucket: records, endpoint: 'https://me:hunter2@s3.example', access-key: a, secret-key: b", "endpoint is not the address")]
    [InlineData(Server, "access-key is missing")]
    [InlineData(Server + ", secret-key: hunter2", "access-key is missing")]
    [InlineData(Server + ", access-key: a, secret-key: hunter2 hunter2", "secret-key is not a key")]
    [InlineData(Server + ", access-key: a, secret-key-file: /no/such/file", "secret-key-file names /no/such/file, which does not exist")]
    [InlineData("folder: ., buckt: records", "buckt is not known; did you mean bucket?")]
    public void A_mistake_names_its_setting_and_no_secret(string settings, string expected)
    {
        var (broker, mistakes) = Read(settings);
        Assert.Null(broker);
        Assert.StartsWith($"broker.tiering.{expected}", Assert.Single(mistakes).Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", mistakes[0].Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_is_only_a_controller_accepts_tiered_topics_without_a_credential()
    {
        var text = $"region: eu\nroles: [controller]\ncontrol-nodes: {{eu: 127.0.0.1}}\nbroker: {{controllers: ['1@127.0.0.1:19092'], tiering: {{{Server}, secret-key-file: /no/such/file}}}}";
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable()));
        Assert.Empty(mistakes);
        var node = Assert.Single(options!.Regions[0].Brokers);
        Assert.Equal((null, "true"), (node.Tiering, node.Properties["remote.log.storage.system.enable"]));
    }

    [Theory]
    [InlineData("--tiering folder=. --tiering-cache 64", "")]
    [InlineData("--tiering bucket=records --tiering region=eu-west-1", "")]
    [InlineData("--tiering /data/bucket", "--tiering needs NAME=VALUE")]
    [InlineData("--tiering secret-key=hunter2", "--tiering secret-key would be visible")]
    [InlineData("--tiering folder=. --tiering folder=..", "--tiering folder is given twice")]
    [InlineData("--tiering prefix=eu", "--tiering bucket is missing")]
    [InlineData("--tiering-cache 64", "--tiering-cache has no effect")]
    [InlineData("--tiering folder=. --tiering-cache 1GB", "--tiering-cache needs a number from 16")]
    public void The_brokers_command_line_has_the_same_settings(string arguments, string expected)
    {
        Assert.Equal(expected.Length == 0, BrokerCommandLine.TryParse(["--data", _folder, .. arguments.Split(' ')], out var line, out var problem));
        Assert.StartsWith(expected, problem, StringComparison.Ordinal);
        Assert.True(expected.Length > 0 || line.Store is not null);
    }

    [Fact]
    public void Any_settings_name_a_store_or_have_a_mistake()
    {
        var random = new Random(RandomSeed.Choose());
        string[] parts = ["records", "eu-west-1", "http://", "127.0.0.1", ":", "/", "..", "true", " ", "\0", "ü", "@", "%", new('x', 600)];
        for (var i = 0; i < 3000; i++)
        {
            var settings = StoreSettings.Names.Where(_ => random.Next(3) == 0).ToDictionary(name => name, _ => string.Concat(random.GetItems(parts, random.Next(1, 3))));
            var mistakes = 0;
            var store = new StoreSettings(settings, (_, _) => mistakes++, static _ => null).Read();
            Assert.True(store is not null || mistakes > 0 || settings.Count == 0);
        }
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static (BrokerRole? Broker, IReadOnlyList<ConfigMistake> Mistakes) Read(string settings, Hashtable? environment = null)
    {
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", $"region: eu\nbroker: {{tiering: {{{settings}}}}}", environment ?? []));
        return (options?.Regions[0].Brokers[0], mistakes);
    }

    private static Func<(string AccessKey, string SecretKey, string? Token)> CredentialOf(string settings, Hashtable environment) =>
        Assert.IsType<BucketLocation>(Read(settings, environment).Broker!.Tiering!.Store).Credential!;
}
