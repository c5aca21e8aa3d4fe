using System.Collections.Concurrent;
using Federation.Core.Clients;

namespace Federation.Gateway.Applications;

/// <summary>The applications that a gateway serves, for all its listeners. Thread-safe.</summary>
internal sealed class GatewayApplications(GatewayOptions options)
{
    private readonly ConcurrentDictionary<(string Tenant, int Incarnation), TenantApplications> _tenants = new();

    public TenantApplications Of(string tenant, int incarnation) => _tenants.GetOrAdd((tenant, incarnation), _ => new(options.Clock));

    /// <summary>The tenants whose applications have changed since the last call.</summary>
    public List<string> TakeNews() =>
        [.. _tenants.Where(static one => one.Value.TakeNews()).Select(static one => one.Key.Tenant).Order(StringComparer.Ordinal)];

    /// <param name="tenants">Null for all.</param>
    public List<ClientApplication> Read(IEnumerable<string>? tenants)
    {
        var (directory, asked) = (options.Directory?.Image.Tenants, tenants?.ToHashSet());
        List<ClientApplication> all = [];
        foreach (var (key, applications) in _tenants.Where(one => asked?.Contains(one.Key.Tenant) != false))
        {
            var account = directory?.Find(key.Tenant);
            if (account?.Incarnation > key.Incarnation)
            {
                _tenants.TryRemove(key, out _);
                continue;
            }

            var routes = account?.Clients?.Routes;
            bool IsServed(ClientApplication one) => one.Software.IsOwn() || routes?.Serves(one.Principal, options.Region.Name) != false;
            all.AddRange(ApplicationLists.Merge(applications.Read()).Select(one => IsServed(one) ? one : one with { Connections = 0 }));
        }

        return all;
    }
}
