using System.Text.Json;
using Federation.Cli.Profiles;
using static Federation.Cli.Machines.MachineConfig;

namespace Federation.Cli.Machines;

/// <summary>The folder that `fed init` writes: the authority, the operator's token, and a folder for each machine.</summary>
/// <param name="portOffset">Is added to all ports.</param>
/// <param name="kafka">For each region on Apache Kafka.</param>
internal sealed class InitFolder(
    string folder, FederationLayout layout, int portOffset, Dictionary<string, KafkaSection> kafka, MachineZones zones)
{
    // These names have a dot, which the names of the machines' folders cannot have.
    private const string TokenFile = "operator.token";
    private const string VariablesFile = "operator.env";
    private const string ProfilesFile = "operator.profiles.json";
    private const string ProfileName = "operator";
    private const string StepsFile = "README.txt";
    private const string UnitFile = "federation.service";

    /// <summary>Throws <see cref="CliException"/> if a folder has anything that could be overwritten.</summary>
    public static void CheckEmpty(string folder)
    {
        if (File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any()))
        {
            throw new CliException($"{folder} exists and is not an empty folder; nothing was written. Name another one with --out", ExitCode.Conflict);
        }
    }

    /// <summary>Writes all files, and returns the next steps for the operator.</summary>
    /// <param name="valid">For how long the machines' certificates are valid.</param>
    /// <param name="also">Further names for which they are valid.</param>
    public string Write(string operatorName, TimeSpan valid, string[] also)
    {
        CreatePrivate(folder);
        using var authority = DevelopmentAuthority.OpenOrCreate(folder);
        var token = OperatorCommand.NewToken();
        SecretFile.Write(Path.Combine(folder, TokenFile), token + "\n");
        SecretFile.Write(Path.Combine(folder, VariablesFile), Variables());
        SecretFile.Write(Path.Combine(folder, ProfilesFile), ProfileText());
        var until = DateTimeOffset.MaxValue;
        foreach (var machine in layout.Machines)
        {
            var own = Path.Combine(folder, machine.Name);
            CreatePrivate(own);
            until = authority.Issue(own, machine.Host, valid, also);

            var cluster = kafka.GetValueOrDefault(machine.Region.Name);
            foreach (var (name, text) in cluster?.Files ?? [])
            {
                SecretFile.Write(Path.Combine(own, name), text);
            }

            // The operator may add the password of Redis.
            SecretFile.Write(Path.Combine(own, FileName), new MachineConfig(layout, machine, portOffset, cluster, zones).ToString());
            if (machine.HasAllRoles)
            {
                SecretFile.Write(Path.Combine(own, OperatorsFile), OperatorCommand.LineOf(operatorName, "admin", token));
                SecretFile.Write(Path.Combine(own, RegistryTenantsFile), RegistryTenants);
            }

            using var unit = File.Create(Path.Combine(own, UnitFile));
            using var source = typeof(InitFolder).Assembly.GetManifestResourceStream(UnitFile)!;
            source.CopyTo(unit);
        }

        var steps = Steps(until, also);
        File.WriteAllText(Path.Combine(folder, StepsFile), steps);
        return steps;
    }

    private static void CreatePrivate(string path) =>
        _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

    /// <summary>The full path of a file in the folder, as one word of a shell.</summary>
    private string Quoted(string file) => $"'{Path.GetFullPath(Path.Combine(folder, file)).Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>A profile with the control nodes of all regions, so that `fed` works when one of them is lost.</summary>
    private string ProfileText()
    {
        var addresses = layout.Machines.Where(static machine => machine.HasAllRoles)
            .Select(machine => new ProfileRegion(machine.Region.Name, $"https://{machine.At(HttpsPort + portOffset)}"));
        var profiles = new ProfileFile([]).With(ProfileName, new() { Regions = [.. addresses] });
        return JsonSerializer.Serialize(profiles, ProfileJson.Default.ProfileFile) + "\n";
    }

    /// <summary>FED_TOKEN and FED_URL take precedence over the files, and a shell may still have them from another federation.</summary>
    private string Variables() => $"""
        unset FED_TOKEN
        unset FED_URL FED_PROFILE
        export FED_PROFILE_FILE={Quoted(ProfilesFile)}
        export FED_TOKEN_FILE={Quoted(TokenFile)}
        export FED_AUTHORITY={Quoted("authority.pem")}

        """.ReplaceLineEndings("\n");

    private string Steps(DateTimeOffset until, string[] also)
    {
        var width = layout.Machines.Max(static machine => machine.Name.Length);
        var machines = layout.Machines.Select(machine => $"  {machine.Name.PadRight(width)}  {machine.Host}{(layout.ControlNodes.Contains(machine) ? ", control node" : "")}");
        int[] brokers = kafka.Count < layout.Regions.Count ? [BrokerPort] : [];
        var tenant = kafka.Count == 0 ? "fed tenant create acme --topic orders"
            : $"fed tenant import acme --cluster {string.Join(" --mirror-cluster ", kafka.Keys)} --dry-run\n"
                + "   If no application uses Kafka yet, instead: fed tenant create acme --topic orders";
        var start = FederationLayout.LoopbackOf(layout.Machines[0].Host) is null
            ? $"""
                1. Install Federation on each machine: the top of {UnitFile} has the
                   commands. Copy the machine's folder to /etc/federation there, and start it:
                     chown -R federation /etc/federation
                     cp /etc/federation/{UnitFile} /etc/systemd/system/
                     systemctl enable --now federation
                   The order does not matter. Open these ports:
                     {Ports(TenantsPort, HttpsPort)} to clients and to all machines of the federation
                     {Ports(GrpcPort)} to clients
                     {Ports(LinkPort, PeersPort)} to all machines of the federation
                     {Ports([.. brokers, RegistryPort, ApiPort, QuotaPort])} to the machines of the same region
                """
            : """
                1. Start each machine in its folder, in any order:
                     fed run
                """;
        var redis = layout.Regions.Where(static region => region.Hosts.Count > 1).Select(static region => region.Name).ToList() is { Count: > 0 } several
            ? $"3. Before you set quotas, give each of these regions a Redis, and name it as\n   quota.store in {FileName} on all its machines: {string.Join(", ", several)}\n"
            : "";
        return $"""
            {folder} has a folder for each machine:
            {string.Join('\n', machines)}

            {start}
            2. Check the federation, and add a tenant:
                 . {Quoted(VariablesFile)}
                 fed status
                 {tenant}
            {redis}
            Keep {DevelopmentAuthority.KeyFile} and {TokenFile} secret, and copy them to no machine.
            The certificates are valid until {until:yyyy-MM-dd}. To renew one, run
              fed cert --out {Quoted("")} {string.Concat(also.Select(static name => $"--also {name} "))}HOST
            and copy the files of the folder that it names to the machine.

            """.ReplaceLineEndings("\n");
    }

    private string Ports(params int[] ports) => string.Join(", ", ports.Select(port => port + portOffset));
}
