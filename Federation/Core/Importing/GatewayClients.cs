using Federation.Core.Measurements;
using Kernel.Machines;

namespace Federation.Core.Importing;

/// <summary>
/// Remembers the group members, transactional ids and written topics of imported tenants that a region's gateways have reported. Brokers
/// cannot tell these from clients that bypass the gateways. Pure; not thread-safe.
/// </summary>
internal sealed class GatewayClients(Instant started)
{
    private const int MaxPerTenant = 50_000;
    private static readonly TimeSpan RememberFor = DirectClients.Window * 1.5;

    private readonly Dictionary<string, Dictionary<string, Instant>> _tenants = [];

    public static string OfMember(string id) => $"member {id}";

    public static string OfTransaction(string id) => $"transaction {id}";

    public static string OfTopic(string name, Guid id) => $"topic {(id == Guid.Empty ? name : id)}";

    public void Add(TrafficReport report, IReadOnlySet<string?> imported, Instant now)
    {
        foreach (var (tenant, keys) in _tenants)
        {
            keys.Where(key => now - key.Value > RememberFor).ToList().ForEach(key => keys.Remove(key.Key));
            if (keys.Count == 0)
            {
                _tenants.Remove(tenant);
            }
        }

        var written = report.Partitions.Where(counted => counted.Traffic.BytesIn > 0 && imported.Contains(counted.Topic.Tenant))
            .Select(static counted => new PassedClient(counted.Topic.Tenant, OfTopic(counted.Topic.Name, counted.Topic.Id)));
        foreach (var (tenant, key) in report.Passed.Concat(written))
        {
            _tenants.TryAdd(tenant, []);
            if (_tenants[tenant] is var keys && (keys.Count < MaxPerTenant || keys.ContainsKey(key)))
            {
                keys[key] = now;
            }
        }
    }

    public PassedClients Of(string tenant, Instant now) => new(
        [.. (_tenants.GetValueOrDefault(tenant) ?? []).Where(key => now - key.Value <= RememberFor).Select(static key => key.Key)],
        (long)(now - started).TotalMilliseconds);
}

/// <summary>The clients of a tenant that have used gateways lately. It is sent to other regions as JSON.</summary>
/// <param name="Keys">See <see cref="PassedClient.Key"/>.</param>
/// <param name="KnownMs">Nothing is known about clients that were active longer ago.</param>
public sealed record PassedClients(IReadOnlyList<string> Keys, long KnownMs);
