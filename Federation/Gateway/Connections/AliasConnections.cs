namespace Federation.Gateway.Connections;

/// <summary>
/// Decides which connections of a tenant's clients count as those to this gateway's aliases, which list no transactions. Java's admin
/// client asks each broker on a connection of its own, and concatenates the answers. No request says which broker it means.
/// <para>
/// So the first connection of a client counts as that to the gateway, and one further connection for each alias counts as that to the
/// alias. A client has one connection more than there are aliases. So if two clients look the same, one may get a transaction twice,
/// but both get it. Thread-safe.
/// </para>
/// </summary>
internal sealed class AliasConnections
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TenantConnection, (Client Client, bool IsAlias)> _connections = [];

    /// <summary>The result for a connection stays the same as long as the gateway has the same number of aliases.</summary>
    public bool IsAlias(GatewayRequest r)
    {
        var connection = r.Connection;
        var client = new Client(connection.AclPrincipal, connection.Host, r.Header.ClientId, r.Brokers.CountOwnAliases(r.ListedBrokers));
        bool isAlias, isKnown;
        lock (_gate)
        {
            isKnown = _connections.TryGetValue(connection, out var known);
            if (client.Aliases == 0 || known.Client == client)
            {
                return client.Aliases > 0 && known.IsAlias;
            }

            var others = _connections.Values.Where(other => other.Client == client).ToList();
            isAlias = others.Exists(static other => !other.IsAlias) && others.Count(static other => other.IsAlias) < client.Aliases;
            _connections[connection] = (client, isAlias);
        }

        if (!isKnown)
        {
            r.Closed.Register(() => Forget(connection));
        }

        return isAlias;
    }

    private void Forget(TenantConnection connection)
    {
        lock (_gate)
        {
            _connections.Remove(connection);
        }
    }

    private sealed record Client(string Principal, string Host, string? ClientId, int Aliases);
}
