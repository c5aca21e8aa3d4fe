using System.Text.Json.Nodes;
using Xunit.Sdk;

namespace Tests.World.Harness;

/// <summary>
/// A network for the brokers 1 to 3 of a cluster. Each broker has a network namespace and an address of its own, and a bridge joins them and the test. Packets between
/// the brokers can be dropped, in each direction on its own. Clients still reach all brokers. Needs root. Dispose removes the network.
/// </summary>
internal sealed class BrokerNetwork : IAsyncDisposable
{
    private const int MaxNetworks = 250;
    private readonly string _subnet;

    // The name of the bridge's namespace, and of the test's interface.
    private readonly string _name;

    private BrokerNetwork(int number) => (_subnet, _name) = ($"10.99.{number}", NameOf(number));

    /// <summary>Creates the network. Skips the test if this machine does not allow it.</summary>
    public static async Task<BrokerNetwork> CreateAsync()
    {
        RealParts.Need(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "root on Linux");
        RealParts.Program("ip");
        RealParts.Program("nft");
        RealParts.Program("nsenter");
        for (var number = 1; ; number++)
        {
            // The command fails if the namespace exists, so test processes that run at the same time get different numbers.
            var taken = await Run.AsyncToEnd("ip", ["netns", "add", NameOf(number)], Wait.Limit);
            if (taken.ExitCode == 0)
            {
                var network = new BrokerNetwork(number);
                try
                {
                    await network.JoinAsync();
                }
                catch (XunitException e)
                {
                    await network.DisposeAsync();
                    RealParts.Need(false, $"a bridge between network namespaces ({e.Message.Trim()})");
                }

                return network;
            }

            RealParts.Need(
                taken.Errors.Contains("File exists", StringComparison.Ordinal) && number < MaxNetworks, $"a network namespace ({taken.Errors.Trim()})");
        }
    }

    public string AddressOf(int broker) => $"{_subnet}.{broker}";

    /// <summary>The beginning of a command line that runs a program in a broker's namespace. The program gets the process id of nsenter.</summary>
    public string[] Enter(int broker) => ["nsenter", $"--net=/var/run/netns/{_name}-{broker}"];

    /// <summary>Drops packets between a broker and the two other brokers.</summary>
    /// <param name="outgoing">Packets from the broker.</param>
    /// <param name="incoming">Packets to the broker.</param>
    public Task CutOffAsync(int broker, bool outgoing, bool incoming)
    {
        var others = Enumerable.Range(1, 3).Where(other => other != broker).ToList();
        List<string> cut =
        [
            .. others.Where(_ => outgoing).Select(other => $"{AddressOf(broker)} . {AddressOf(other)}"),
            .. others.Where(_ => incoming).Select(other => $"{AddressOf(other)} . {AddressOf(broker)}"),
        ];
        return FilterAsync($"add element bridge faults cut {{ {string.Join(", ", cut)} }}");
    }

    /// <summary>Ends <see cref="CutOffAsync"/>.</summary>
    public Task HealAsync() => FilterAsync("flush set bridge faults cut");

    /// <summary>The bytes of all IP packets that have passed between the brokers' namespaces.</summary>
    public async Task<long> CountBytesAsync() =>
        (long)JsonNode.Parse(await FilterAsync("list counter bridge faults passed"))!["nftables"]![1]!["counter"]!["bytes"]!;

    public async ValueTask DisposeAsync()
    {
        await Run.AsyncToEnd("ip", ["link", "del", _name], Wait.Limit);
        foreach (var name in (string[])[$"{_name}-1", $"{_name}-2", $"{_name}-3", _name])
        {
            await Run.AsyncToEnd("ip", ["netns", "del", name], Wait.Limit);
        }
    }

    private static string NameOf(int number) => $"brokers{number}";

    private Task<string> FilterAsync(string command) => Run.AsyncOk("ip", ["netns", "exec", _name, "nft", "--json", command]);

    private Task JoinAsync() => Run.AsyncOk("sh", ["-ec", $$"""
        ip -n {{_name}} link add bridge type bridge
        ip -n {{_name}} link set bridge up
        for id in 1 2 3; do
          ip netns add {{_name}}-$id
          ip -n {{_name}} link add port$id type veth peer name eth0 netns {{_name}}-$id
          ip -n {{_name}} link set port$id master bridge up
          ip -n {{_name}}-$id addr add {{_subnet}}.$id/24 dev eth0
          ip -n {{_name}}-$id link set eth0 up
          ip -n {{_name}}-$id link set lo up
        done
        ip link add {{_name}} type veth peer name test netns {{_name}}
        ip -n {{_name}} link set test master bridge up
        ip addr add {{_subnet}}.254/24 dev {{_name}}
        ip link set {{_name}} up
        ip netns exec {{_name}} nft -f - <<'END'
        table bridge faults {
          set cut {
            type ipv4_addr . ipv4_addr
          }
          counter passed {
          }
          chain forwarded {
            type filter hook forward priority 0
            ip saddr . ip daddr @cut drop
            iifname "port*" oifname "port*" counter name passed
          }
        }
        END
        """]);
}
