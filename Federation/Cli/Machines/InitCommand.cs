using System.CommandLine;
using System.Security.Cryptography;

namespace Federation.Cli.Machines;

/// <summary>`fed init`: writes everything that the machines of a new federation need.</summary>
internal static class InitCommand
{
    private static readonly Option<string[]> Regions = new("--region")
    {
        Description = "A region with one machine, or with three or more, as NAME=HOST,HOST,HOST; repeatable. Without this option, the command asks",
        DefaultValueFactory = _ => [],
    };

    private static readonly Option<string?> Witness = new("--witness") { Description = "For two regions: the host of a small machine in a third place, which gives them a third vote" };

    private static readonly Option<string[]> Zones = new("--zone")
    {
        Description = "An availability zone with its machines and the networks of its clients, as NAME=HOST,10.0.1.0/24; repeatable",
        DefaultValueFactory = _ => [],
    };

    private static readonly Option<string[]> Kafka = new("--kafka")
    {
        Description = "A region that uses Apache Kafka and runs no brokers of its own, as REGION=HOST:PORT,HOST:PORT; repeatable",
        DefaultValueFactory = _ => [],
    };

    private static readonly Option<string[]> CommandConfig = new("--command-config")
    {
        Description = "A Kafka client's properties file with the settings for TLS and SASL at that cluster, as REGION=FILE; repeatable",
        DefaultValueFactory = _ => [],
    };

    private static readonly Option<string> Out = new("--out") { Description = "A new or empty folder for all files", DefaultValueFactory = _ => "machines" };

    private static readonly Option<string> Operator = new("--operator") { Description = "The name of the first operator, who is an admin", DefaultValueFactory = _ => "admin" };

    private static readonly Option<string[]> Also = new("--also")
    {
        Description = "Another name or IP address at which clients reach the machines, such as that of a load balancer; repeatable",
        DefaultValueFactory = _ => [],
    };

    private static readonly Option<int> Days = new("--days") { Description = "For how many days the certificates are valid", DefaultValueFactory = _ => 365, CustomParser = NumberOption.Read };

    private static readonly Option<int> PortOffset = new("--port-offset") { Description = "Is added to all ports", DefaultValueFactory = _ => 0, CustomParser = NumberOption.Read };

    public static Command Build() =>
        new Command("init", "Writes configurations, certificates, an operator's token and systemd units for the machines of a new federation")
        {
            Regions, Zones, Witness, Kafka, CommandConfig, Out, Operator, Also, Days, PortOffset,
        }.Runs(static (parsed, _) => Task.FromResult(Run(parsed)));

    private static int Run(ParseResult parsed)
    {
        var (folder, name, offset) = (parsed.GetValue(Out)!, parsed.GetValue(Operator)!, parsed.GetValue(PortOffset));
        string[] also = [.. parsed.GetValue(Also)!.SelectMany(FederationLayout.Split)];
        var valid = DevelopmentAuthority.ValidityOf(parsed.GetValue(Days));
        OperatorCommand.CheckName(name);
        var why = string.IsNullOrWhiteSpace(folder) ? "--out needs the name of a folder"
            : offset is < 0 or > MachineConfig.MaxPortOffset ? $"--port-offset takes 0 to {MachineConfig.MaxPortOffset}"
            : also.Select(FederationLayout.WhyNoHost).FirstOrDefault(static why => why is not null);
        if (why is not null)
        {
            throw new CliException(why, ExitCode.Usage);
        }

        // Before the questions, so that no answer is in vain, and after them, because they take time.
        InitFolder.CheckEmpty(folder);
        var layout = LayoutOf(parsed);
        void Warn(string warning) => parsed.InvocationConfiguration.Error.WriteLine($"fed: {warning}");
        var zones = new MachineZones(layout, parsed.GetValue(Zones)!);
        var kafka = KafkaSection.Read(layout, parsed.GetValue(Kafka)!, parsed.GetValue(CommandConfig)!, Warn);
        zones.Warnings().ToList().ForEach(Warn);
        InitFolder.CheckEmpty(folder);
        try
        {
            parsed.InvocationConfiguration.Output.Write(new InitFolder(folder, layout, offset, kafka, zones).Write(name, valid, also));
            return ExitCode.Ok;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new CliException($"{folder} is not complete, so delete it if it exists: {e.Message}", ExitCode.Error);
        }
    }

    private static FederationLayout LayoutOf(ParseResult parsed)
    {
        var (regions, witness) = (parsed.GetValue(Regions)!, parsed.GetValue(Witness));
        return regions.Length > 0 ? new([.. regions.Select(RegionOf)], witness?.ToLowerInvariant())
            : witness is null && !Console.IsInputRedirected ? new InitQuestions(Console.In, parsed.InvocationConfiguration.Error).Ask()
            : throw new CliException("name the regions and their machines, as --region eu-west=eu-1.example,eu-2.example,eu-3.example", ExitCode.Usage);
    }

    private static RegionHosts RegionOf(string text) => text.Split('=', 2) is [var name, var hosts]
        ? new(name.ToLowerInvariant(), FederationLayout.Split(hosts))
        : throw new CliException($"--region {text}: write the name and the hosts, as eu-west=eu-1.example,eu-2.example,eu-3.example", ExitCode.Usage);
}
