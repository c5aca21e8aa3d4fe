using System.Collections;
using System.Net;
using Federation.Cli.Machines;
using Federation.Standalone;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;

namespace Tests.Unit.Cli;

/// <summary>What `fed init` writes, and what it refuses.</summary>
public sealed class InitCommandTests : IDisposable
{
    private readonly DirectoryInfo _temporary = Directory.CreateTempSubdirectory("init-");

    private string Folder => Path.Combine(_temporary.FullName, "it's new");

    /// <summary>RUNS sets the number of federations.</summary>
    [Fact]
    public async Task Every_machine_passes_the_check_and_has_no_open_listener_for_other_machines()
    {
        var random = new Random(RandomSeed.Choose());
        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
        for (var run = 0; run < TestSettings.Number("RUNS", 8); run++)
        {
            var (count, isLoopback) = (0, random.Next(4) == 0);
            string NewHost() => isLoopback ? (++count == 1 ? OneOf("localhost", "::1", "127.0.0.1") : $"127.0.0.{count}")
                : OneOf($"m{++count}", $"M{count}.Example", $"10.0.0.{count}", $"fd00::{count}", $"{count}.{new string('a', 63)}.example");
            string[] names = ["eu-west", "null", "true", "region", "a", new('z', FederationLayout.MaxNameChars), "operators"];
            random.Shuffle(names);
            var regions = names[..OneOf(1, 1, 2, 2, 3, 3, 4, 6)];
            var usual = OneOf(1, 3);
            string[] args =
            [
                .. regions.SelectMany(name => (string[])["--region", $"{name}={string.Join(',', Enumerable.Range(0, OneOf(usual, usual, usual, 1, 4)).Select(_ => NewHost()))}"]),
                .. regions.Length == 2 ? (string[])["--witness", NewHost()] : [],
                "--port-offset", $"{OneOf(0, random.Next(MachineConfig.MaxPortOffset), MachineConfig.MaxPortOffset)}",
                "--also", "kafka.example",
            ];
            var made = await InitAsync(args);
            Assert.True(made.Code == 0, $"{string.Join(' ', args)}: {made.Errors}");

            var machines = Directory.GetDirectories(Folder).Select(Check).ToList();
            Assert.Equal(count, machines.Count);
            var voters = machines[0].ControlQuorum.Select(voter => machines.Single(machine => machine.ControlName == voter.Key && machine.Node == voter.Key)).ToList();
            Assert.Equal(count > 1, voters.Count >= 3);
            Assert.True(regions.Length == 1 || voters.CountBy(static voter => voter.Regions[0].Region).All(region => region.Value * 2 < voters.Count), "a region has most votes");
            Directory.Delete(Folder, recursive: true);
        }
    }

    [Fact]
    public async Task Secrets_are_private_and_a_second_run_changes_nothing()
    {
        Assert.Equal(0, (await InitAsync("--region", "eu=a,b,c")).Code);
        string[] files = [.. Directory.GetFiles(Folder, "*", SearchOption.AllDirectories).Order()];
        var before = Array.ConvertAll(files, File.ReadAllText);
        var token = (await File.ReadAllTextAsync(Path.Combine(Folder, "operator.token"))).Trim();
        Assert.Single(before, text => text.Contains(token, StringComparison.Ordinal));
        Assert.Equal(await File.ReadAllTextAsync(Path.Combine(SourceTree.Root, "deploy", "federation.service")), await File.ReadAllTextAsync(Path.Combine(Folder, "eu-3", "federation.service")));
        foreach (var file in files.Where(static file => Path.GetFileName(file) is not ("authority.pem" or "certificate.pem" or "federation.service" or "README.txt")))
        {
            Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite), file);
        }

        Assert.Equal(5, (await InitAsync("--region", "us=d")).Code);
        Assert.Equal(before, Directory.GetFiles(Folder, "*", SearchOption.AllDirectories).Order().Select(File.ReadAllText));
    }

    [Fact]
    public async Task The_variables_replace_the_token_of_another_federation()
    {
        Assert.Equal(0, (await InitAsync("--region", "eu=a")).Code);
        Assert.Contains("unset FED_TOKEN", await File.ReadAllLinesAsync(Path.Combine(Folder, "operator.env")));
    }

    [Fact]
    public async Task The_variables_choose_a_profile_with_all_regions()
    {
        Assert.Equal(0, (await InitAsync("--region", "eu=a", "--region", "us=b", "--region", "ap=c")).Code);
        var variables = await File.ReadAllLinesAsync(Path.Combine(Folder, "operator.env"));
        Assert.DoesNotContain(variables, static line => line.StartsWith("export FED_URL", StringComparison.Ordinal));
        Assert.Matches("export FED_PROFILE_FILE=.*operator.profiles.json'", string.Join('\n', variables));
        var profiles = new Federation.Cli.Profiles.ProfileStore(Path.Combine(Folder, "operator.profiles.json")).Read();
        Assert.Equal(
            ["eu (https://a:8443)", "us (https://b:8443)", "ap (https://c:8443)"],
            profiles.Find(profiles.Current!).Regions.Select(static region => $"{region}"));
    }

    [Fact]
    public async Task A_region_on_Apache_Kafka_gets_the_settings_of_a_client_and_no_broker()
    {
        var (eu, us) = (Path.Combine(_temporary.FullName, "eu.properties"), Path.Combine(_temporary.FullName, "us.properties"));
        Assert.Equal(0, (await Fed.RunAsync(["cert", "--out", _temporary.FullName, "kafka"])).Code);
        await File.WriteAllTextAsync(us, "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM");
        await File.WriteAllTextAsync(eu, $"""
            bootstrap.servers=k1:9093,[fd00::1]:9093
            security.protocol=SASL_SSL
            ssl.ca.location={_temporary}/authority.pem
            https.ca.location={_temporary}/authority.pem
            sasl.mechanism=OAUTHBEARER
            sasl.oauthbearer.token.endpoint.url=https://login.example/token
            sasl.oauthbearer.client.id=null
            sasl.oauthbearer.client.secret=it's: #"ä"
            """);
        var made = await InitAsync(
            "--region", "eu=a,b,c,d", "--region", "us=e", "--region", "ap=f", "--command-config", $"eu={eu}",
            "--command-config", $"us={us}", "--kafka", "us=b-1.x.c2.kafka.us-east-1.amazonaws.com:9098");
        Assert.True(made.Code == 0, made.Errors);

        var machines = Directory.GetDirectories(Folder).Select(Check).ToDictionary(static one => one.Node!, static one => one.Regions[0]);
        Assert.Equal("ap", Assert.Single(machines, static machine => machine.Value.Brokers.Count > 0).Key);
        var access = machines["eu-4"].Access!;
        Assert.Equal(("null", "it's: #\"ä\"", "kafka-authority.pem"), (access.User, access.Password, Path.GetFileName(access.Authority)));
        Assert.NotNull(access.Tokens!.Authority);
        Assert.Equal("us-east-1", machines["us"].Access!.Tokens!.AwsRegion);
    }

    [Fact]
    public async Task Machines_get_their_zones_and_the_networks_of_their_own_region()
    {
        const string Zones = "--zone A=a,b,10.1.0.0/16 --zone null=c,FD00::/8 --zone 1=d,10.1.0.0/16 --zone far=10.2.0.0/16";
        var made = await InitAsync($"--region eu=a,b,c --region us=d --region ap=e {Zones}".Split(' '));
        Assert.True(made.Code == 0, made.Errors);
        Assert.Contains("eu may not survive the loss of A", made.Errors, StringComparison.Ordinal);
        string[] clients = ["10.1.0.1", "fd00::1", "10.2.0.1"];
        Assert.Equal(
            ["ap   ,,", "eu A A A,null,far", "eu-2 A A A,null,far", "eu-3 null null A,null,far", "us 1 1 1,,far"],
            from machine in Directory.GetDirectories(Folder).Order(StringComparer.Ordinal).Select(Check)
            let region = machine.Regions[0]
            let found = clients.Select(client => region.Gateways[0].ClientZones.Find(IPAddress.Parse(client)))
            select $"{machine.Node} {region.Zone} {region.Brokers[0].Rack} {string.Join(',', found)}");
    }

    [Theory]
    [InlineData("--region eu=a --zone x", "write the zone's name")]
    [InlineData("--region eu=a --zone x\"=a", "is not a zone's name")]
    [InlineData("--region eu=a --zone x=b", "neither a host")]
    [InlineData("--region eu=a --zone x=a --zone y=a", "a is already in zone x")]
    [InlineData("--region eu=a,b,c --zone x=a,b", "c is in no zone")]
    [InlineData("--region eu=a --zone x=10.0.0.0/8", "a is in no zone")]
    [InlineData("--region eu=a --zone x=a,10.0.0.1/8", "is not a network")]
    [InlineData("--region eu=a --zone x=a,10.0.0.0/8 --zone y=10.0.0.0/8", "already in zone x")]
    [InlineData("--region eu=a --kafka k", "name its brokers")]
    [InlineData("--region eu=a --kafka us=k:1", "write REGION=")]
    [InlineData("--region eu=a --kafka eu=k:1 --kafka eu=k:2", "at most once")]
    [InlineData("--region eu=a --command-config missing.properties", "missing.properties")]
    [InlineData("--region eu", "write the name and the hosts")]
    [InlineData("--region eu=", "not 0")]
    [InlineData("--region eu=a,b", "two would stop")]
    [InlineData("--region ../eu=a", "is not a region's name")]
    [InlineData("--region eu=a:9092", "without a port")]
    [InlineData("--region eu=10.1", "is not a machine's host")]
    [InlineData("--region eu=0.0.0.0", "is not a machine's host")]
    [InlineData("--region eu=a\"b", "is not a machine's host")]
    [InlineData("--region eu=a,b,A", "a is named twice")]
    [InlineData("--region eu=localhost,127.0.0.1,127.0.0.2", "127.0.0.1 is named twice")]
    [InlineData("--region eu=a,b,localhost", "cannot reach localhost")]
    [InlineData("--region eu=a --region us=b", "--witness")]
    [InlineData("--region eu=a --region us=b --witness a", "a is named twice")]
    [InlineData("--region eu=a --region eu=b --witness c", "region eu is named twice")]
    [InlineData("--region eu=a,b,c --region eu-2=d --witness e", "eu-2 is the name of a region")]
    [InlineData("--region witness=a", "another name")]
    [InlineData("--region eu=a --witness b", "only two regions")]
    [InlineData("--witness b", "name the regions")]
    [InlineData("--region eu=a --also a/b", "is not a machine's host")]
    [InlineData("--region eu=a --days 0", "--days")]
    [InlineData("--region eu=a --port-offset 50000", "--port-offset")]
    [InlineData("--region eu=a --operator #a", "operator's name")]
    public async Task Invalid_options_are_refused_before_anything_is_written(string options, string reason)
    {
        var run = await InitAsync(options.Split(' '));
        Assert.Equal(2, run.Code);
        Assert.Contains(reason, run.Errors, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Folder));
    }

    [Fact]
    public void A_question_is_repeated_after_an_invalid_answer()
    {
        using var questions = new StringWriter();
        var layout = new InitQuestions(new StringReader("\nEU, us\na b\na b c\nd,e,f\nw x\nw\n"), questions).Ask();
        Assert.Equal("eu=a eu-2=b eu-3=c us=d us-2=e us-3=f witness=w", string.Join(' ', layout.ControlNodes.Select(static node => $"{node.Name}={node.Host}")));
        Assert.Contains("two would stop", questions.ToString(), StringComparison.Ordinal);
        Assert.Throws<InvalidDataException>(() => new InitQuestions(new StringReader("eu\n"), questions).Ask());
    }

    public void Dispose() => _temporary.Delete(recursive: true);

    /// <summary>Reads a machine's configuration as `fed run --check` does.</summary>
    private static FederationOptions Check(string folder)
    {
        var file = Path.Combine(folder, "region.yaml");
        var (options, mistakes) = RegionFile.Read(file, new Hashtable());
        Assert.True(mistakes.Count == 0, $"{string.Join('\n', mistakes)}\n{File.ReadAllText(file)}");
        var region = options!.Regions[0];
        Assert.DoesNotContain(region.Listeners, static used => used.Listener.Security == ListenerSecurity.Open && !IPAddress.IsLoopback(used.Listener.Bind.Address));

        // Tenants get this address for their schema clients.
        Assert.True(region.Http is null || HttpPart.AddressesOf(region).Http == (IPAddress.IsLoopback(region.Http.Https!.Bind.Address) ? region.Http.Listener : region.Http.Https).Url);
        Assert.Equal(region.Http?.Https!.Url.OriginalString, HttpPart.AddressesOf(region).ToDictionary().GetValueOrDefault("https"));
        return options;
    }

    private Task<FedRun> InitAsync(params string[] options) => Fed.RunAsync(["init", "--out", Folder, .. options]);
}
