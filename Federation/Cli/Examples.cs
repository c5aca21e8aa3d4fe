using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Federation.Cli;

/// <summary>Examples in the help. The help of a command shows those that begin with its name.</summary>
internal static class Examples
{
    public static IReadOnlyList<string> All { get; } =
    [
        "fed demo --duration 1h",
        "fed demo stop us",
        "fed demo start us",
        "fed topic create flights --partitions 6 --home eu --mirror us",
        "fed topic create payments --home eu --mirror us,ap --config retention.ms=86400000 --config rpo.max=5s",
        "fed topic create orders --partitions 6 --active-active eu,us",
        "fed topic create history --config remote.storage.enable=true --config local.retention.ms=6h --config retention.ms=365d",
        "fed topic create clicks --home eu --mirror us --adopt",
        "fed topic create \"orders-*,payments\" --tenant legacy --mirror us --adopt --dry-run",
        "fed topic alter flights --config retention.ms=30d --delete-config retention.bytes",
        "fed topic alter flights --partitions 12",
        "fed topic alter flights --failover auto",
        "fed topic alter flights --mirror ap",
        "fed topic move flights --to us",
        "fed topic move \"flights-*\" --to us",
        "fed topic reassign flights --brokers 1,2,3 --replicas 3 --dry-run",
        "fed topic delete flights --yes",
        "fed topic delete-records flights --before-time 30d --dry-run",
        "fed topic delete-records flights --partition 0 --before-offset 1200",
        "fed topic settings flights --region us",
        "fed topic list --sort size",
        "fed topic grant orders --tenant shop --to billing",
        "fed topic attach shop/orders --tenant billing --as shop-orders",
        "fed topic detach shop-orders --tenant billing",
        "fed topic revoke orders --tenant shop --from billing",
        "fed topic grants --tenant shop --topic orders",
        "fed clients switch --tenant acme --to us --dry-run",
        "fed clients switch --tenant acme --principal billing --to us",
        "fed clients switch --tenant acme --back",
        "fed clients standby us --tenant acme --region eu",
        "fed clients follow on --tenant acme",
        "fed drill --tenant acme --lose eu --dry-run",
        "fed drill --tenant acme --lose eu --to us --duration 10m",
        "fed drill show 3 --tenant acme -o json",
        "fed drill end --tenant acme",
        "fed restore --list",
        "fed restore --dry-run",
        "fed restore flights --take-over",
        "fed produce flights --key-separator :",
        "fed produce flights flights.json --key-field origin",
        "fed produce zipcodes zipcodes.csv --key-field zip_code --numbers latitude,longitude --dry-run",
        "fed produce flights flights.json --schema flight.avsc",
        "fed produce orders orders.jsonl --schema latest --credential app.json --region us",
        "fed consume flights --region us",
        "fed consume flights --from end",
        "fed consume flights --from -10 --follow",
        "fed consume flights --from 15m --format value",
        "fed consume flights --partition 3 --from 1200 --count 1",
        "fed consume flights --group billing --format \"%k %v\\n\"",
        "fed consume flights --from 2026-12-29 --where \"value.delay > 60 and value.origin = SFO\"",
        "fed consume orders --all-regions --tenant acme --reason \"ticket 4711\"",
        "fed consume flights > flights.jsonl",
        "fed bundle create billing --prefix billing- --topic orders --home eu --mirror us",
        "fed bundle alter billing --topic refunds --mirror ap",
        "fed bundle move billing --to us",
        "fed mirror status --topic flights --partitions",
        "fed mirror processes --topic flights",
        "fed mirror limit 50MB/s --from eu --to us",
        "fed mirror verify flights",
        "fed mirror verify --max-mb 1000 --max-seconds 60",
        "fed mirror remove flights --region ap --dry-run",
        "fed topic remove-region orders --region us",
        "fed group describe billing --tenant acme",
        "fed group limits billing --records 50000 --seconds 5m",
        "fed group reset billing --to-time 2h --dry-run",
        "fed group reset billing --topic orders:0,1 --shift-by -100",
        "fed group delete billing --yes",
        "fed group park billing orders:0:42",
        "fed group park billing orders:0:42 --earlier skip --dlq dlq.billing",
        "fed dlq list dlq.orders --group billing",
        "fed dlq show dlq.orders 0:0",
        "fed dlq replay dlq.orders 0:0 0:1",
        "fed dlq replay dlq.orders --all --to orders-retry --dry-run",
        "fed region drain eu",
        "fed region forget eu eu-gateway-1",
        "fed region remove ap --dry-run",
        "fed region remove ap --accept-loss --yes",
        "fed region add ap",
        "fed failover plan --region eu",
        "fed failover --region eu --accept-loss",
        "fed failback --region eu --dry-run",
        "fed failback --region eu",
        "fed moves reconcile orders.fork-3-5e0c2b9d-eu",
        "fed moves discard orders.fork-3-5e0c2b9d-eu",
        "fed moves close orders --region eu",
        "fed cluster add eu-2",
        "fed cluster add eu-kafka --region eu --bootstrap kafka-1:9092 --drain",
        "fed cluster settings 1 --region us",
        "fed cluster drain eu-2",
        "fed cluster drain eu-2 --move",
        "fed cluster balance --replicas 3 --min-insync-replicas 2",
        "fed cluster balance --without 3 --dry-run",
        "fed tenant create acme --plan small --regions eu,us --topic orders:6 --client java > client.properties",
        "fed tenant create acme --acl \"principal: billing, operation: read, topic: orders\"",
        "fed tenant import legacy --region eu --cluster eu-kafka --dry-run",
        "fed tenant import legacy --region eu --cluster eu-kafka --super-user User:admin --credentials secrets",
        "fed tenant add-region acme --region ap",
        "fed tenant remove-region acme --region ap",
        "fed tenant move acme --to-cluster eu-2",
        "fed tenant move acme --cancel",
        "fed tenant clean-up legacy --cluster old",
        "fed tenant delete acme",
        "fed credential create app --tenant acme -o json > app.json",
        "fed credential rotate app --tenant acme --overlap 3600",
        "fed credential import --tenant legacy --file passwords.txt",
        "fed credential import billing shop --tenant legacy --from-cluster",
        "fed client-config --for java --region us app.json > client.properties",
        "fed client-config --for librdkafka --region eu --standby us app.json",
        "fed clients list --tenant acme --to us",
        "fed acl add --tenant acme --principal app --operation read --topic orders- --prefixed",
        "fed acl add --tenant acme --principal app --operation read --group billing",
        "fed acl remove --tenant acme --principal app --operation read --group billing",
        "fed acl default deny --tenant acme",
        "fed policy set acme acks=all max-retention=30d \"topic-names=orders-*,billing-*\"",
        "fed policy set acme topic-names=none",
        "fed policy set acme/orders value-schema=registered",
        "fed quota set acme produce=10MB/s fetch=50MB/s requests=1000",
        "fed quota set acme/billing produce=1MB/s",
        "fed quota set \"acme/*\" requests=100",
        "fed quota set acme fetch=none",
        "fed quota capacity produce=500MB/s",
        "fed quota why acme",
        "fed apply --file tenants --dry-run",
        "fed apply --file tenants --credentials secrets",
        "fed export --out tenants",
        "fed export --tenant acme > acme.yaml",
        "fed schema list --prefix orders",
        "fed schema show orders-value --version 2 --raw",
        "fed schema diff orders-value orders-value.avsc",
        "fed schema check --dir schemas",
        "fed schema check orders-value orders-value.avsc --level FULL",
        "fed schema register orders-value orders-value.avsc",
        "fed schema register orders-value orders-value.avsc --credential app.json",
        "fed schema compatibility orders-value --level FULL --tenant acme",
        "fed schema delete orders-value --version 2",
        "fed schema undelete orders-value --version 2",
        "fed schema export --out schemas.jsonl",
        "fed schema import schemas.jsonl --dry-run",
        "fed capacity --rate 1M --size 1kB --retention 1d",
        "fed capacity --rate 10M --compression 4 --groups 3 --regions 3 --mirrors 1 --retention 30d --local-retention 2h",
        "fed init --region eu-west=eu-1.example,eu-2.example,eu-3.example",
        "fed init --region eu-west=eu.example --region us-east=us.example --witness witness.example",
        "fed init --region eu=m1,m2,m3 --zone az1=m1,10.0.1.0/24 --zone az2=m2,10.0.2.0/24 --zone az3=m3,10.0.3.0/24",
        "fed profile create prod --url https://eu.example:8443 --authority authority.pem --token-file token --tenant acme",
        "fed profile set prod --region eu=https://eu.example:8443 --region us=https://us.example:8443",
        "fed profile use prod",
        "fed cert --out certs eu-west.example us-east.example",
        "fed operator alice --role admin --file operators",
        "fed operator bob --role admin --tenant acme --file operators",
        "fed login --url https://eu.example.com",
        "fed login --provider company --browser",
        "fed sign-in rule set platform --claim groups=platform --role admin --federation",
        "fed sign-in rule set acme-team --provider company --claim groups=team-acme --role admin --tenants acme,acme-test",
        "fed sign-in rule delete acme-team",
        "fed sign-in list --search alice",
        "fed sign-in end company:alice@example.com",
        "fed audit --tenant acme --since 7d",
        "fed audit --operator alice --search DELETE",
        "fed status --ready",
        "fed status --check",
        "fed doctor",
        "fed doctor --tenant acme --check",
        "fed doctor --credential app.json",
        "fed traffic --tenant acme",
        "fed traffic flights",
        "fed usage --month 2026-12 --total",
        "fed usage --month 2026-12 --regions --csv > usage.csv",
        "fed completion bash > ~/.local/share/bash-completion/completions/fed",
    ];

    /// <summary>The examples for a command or for a group of commands.</summary>
    public static IEnumerable<string> For(Command command) => All.Where(example => example.StartsWith($"{CommandTree.PathOf(command)} ", StringComparison.Ordinal));
}

/// <summary>Prints the help of a command, and its examples. The help of `fed` itself has none, because it would show all.</summary>
internal sealed class HelpWithExamples : SynchronousCommandLineAction
{
    private readonly HelpAction _help = new();

    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        var command = parseResult.CommandResult.Command;
        if (!command.Parents.Any())
        {
            return CommandGroups.WriteHelp(_help, parseResult);
        }

        var code = _help.Invoke(parseResult);
        var examples = Examples.For(command).ToList();
        if (examples.Count > 0)
        {
            parseResult.InvocationConfiguration.Output.WriteLine($"Examples:\n  {string.Join("\n  ", examples)}\n");
        }

        return code;
    }
}
