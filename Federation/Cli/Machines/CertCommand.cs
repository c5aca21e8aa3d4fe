using System.CommandLine;

namespace Federation.Cli.Machines;

/// <summary>`fed cert`: creates a certificate authority, and certificates with which the machines of a federation authenticate each other.</summary>
internal static class CertCommand
{
    private static readonly Option<string> Out = new("--out") { Description = "Folder for the authority, with a folder per machine", DefaultValueFactory = _ => "certs" };

    private static readonly Option<int> Days = new("--days") { Description = "For how many days the certificates are valid", DefaultValueFactory = _ => 365, CustomParser = NumberOption.Read };

    private static readonly Option<string[]> Also = new("--also")
    {
        Description = "Another name or IP address at which clients reach the machines, or a wildcard as *.example. All certificates are valid for it; repeatable",
        DefaultValueFactory = _ => [],
    };

    private static readonly Option<bool> FromNow = new("--from-now")
    {
        Description = "The certificates are valid from now on, not since two hours ago. A tenant that has a deleted tenant's name refuses certificates that are older than itself",
    };

    private static readonly Argument<string[]> Hosts = new("host") { Description = "The machines, each by the host name or IP address at which the others reach it", Arity = ArgumentArity.OneOrMore };

    public static Command Build() =>
        new Command("cert", "Creates certificates for machines. An authority in the same folder signs them; the first command creates it") { Out, Days, FromNow, Also, Hosts }
            .Runs((parsed, _) => Task.FromResult(Create(parsed.GetValue(Out)!, parsed.GetValue(Days), parsed.GetValue(FromNow), parsed.GetValue(Also)!, parsed.GetValue(Hosts)!)));

    private static bool IsWildcard(string name) => name.StartsWith("*.", StringComparison.Ordinal) && Uri.CheckHostName(name[2..]) == UriHostNameType.Dns;

    private static int Create(string folder, int days, bool fromNow, string[] also, string[] hosts)
    {
        var valid = DevelopmentAuthority.ValidityOf(days);
        if (hosts.Concat(also.Where(static name => !IsWildcard(name))).FirstOrDefault(static host => Uri.CheckHostName(host) == UriHostNameType.Unknown) is { } wrong)
        {
            throw new CliException($"'{wrong}' is not a host name or an IP address", ExitCode.Usage);
        }

        try
        {
            using var authority = DevelopmentAuthority.OpenOrCreate(folder);
            if (fromNow)
            {
                authority.Backdating = TimeSpan.Zero;
            }

            foreach (var host in hosts)
            {
                var machine = Path.Combine(folder, host.Replace(':', '_'));
                var until = authority.Issue(machine, host, valid, also);
                Console.Out.WriteLine($"{machine}: certificate.pem, key.pem and authority.pem for {string.Join(", ", also.Prepend(host))}, valid until {until:yyyy-MM-dd}");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or System.Security.Cryptography.CryptographicException)
        {
            throw new CliException($"{folder}: {e.Message}", ExitCode.Error);
        }

        Output.Say($"Copy each machine's folder to that machine alone. Keep {Path.Combine(folder, DevelopmentAuthority.KeyFile)} secret: it lets machines join the federation.");
        return ExitCode.Ok;
    }
}
