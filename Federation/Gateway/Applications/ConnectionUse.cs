using System.Buffers.Text;
using Federation.Core.Clients;
using Federation.Gateway.Connections;

namespace Federation.Gateway.Applications;

/// <summary>What a client does with a name.</summary>
internal enum NameUse
{
    Read,
    Written,
    Group,
    ShareGroup,
    Transaction,
}

/// <summary>
/// What an application does on one connection. Names stay until it is closed, because a fetch session names its topics only once.
/// Thread-safe. Only reports compete with the connection for its lock, and only a new name allocates.
/// </summary>
internal sealed class ConnectionUse(TenantConnection connection, string principal)
{
    public const int MaxNames = 10_000;
    public const int MaxNameChars = 1_000;
    private const int MaxClientIdChars = 255;
    private const int MaxMembers = 16;
    private const int BytesPerEntry = 80;

    private readonly Lock _gate = new();
    private readonly HashSet<(NameUse Use, string Name, Guid Id)> _names = [];
    private readonly List<(long FromMs, long ToMs)> _writes = [];
    private readonly List<(long FromMs, long ToMs)> _reads = [];
    private readonly List<(string Group, string Id)> _members = [];
    private string? _clientId;
    private long _sinceMs;
    private long _lastMs;
    private long _bytes;
    private bool _lacksIdempotence;
    private bool _hasMoreNames;
    private bool _isClosed;

    /// <summary>Records a request. Call it before <see cref="Add"/>.</summary>
    public void Serve(string clientId, long nowMs)
    {
        lock (_gate)
        {
            _lastMs = nowMs;
            if (_clientId is null && !_isClosed)
            {
                // If this clock is behind the ledger's, a client that a loss has sent would seem to have been here before.
                _sinceMs = Math.Max(nowMs, connection.Route.Place?.Routing.ChangedMs ?? 0);
                _clientId = clientId[..Math.Min(clientId.Length, MaxClientIdChars)];
                connection.Tenant.Applications.Open(this);
            }
        }
    }

    /// <param name="id">The tenant's id of a topic, if the request has that instead of its name.</param>
    public void Add(NameUse use, string? name, Guid id = default)
    {
        lock (_gate)
        {
            if (name is null || _isClosed || _names.Contains((use, name, id)))
            {
                return;
            }

            var bytes = BytesPerEntry + (name.Length * sizeof(char));
            if (name.Length > MaxNameChars || _names.Count >= MaxNames || !connection.Tenant.Applications.TryReserve(bytes))
            {
                _hasMoreNames = true;
                return;
            }

            _bytes += bytes;
            _names.Add((use, name, id));
        }
    }

    /// <summary>Records a member of a group. A member gets a new id when it joins again, so only the last ones stay.</summary>
    public void AddMember(string group, string id)
    {
        static int BytesOf((string Group, string Id) member) => BytesPerEntry + ((member.Group.Length + member.Id.Length) * sizeof(char));
        lock (_gate)
        {
            if (_isClosed || group.Length + id.Length > MaxNameChars || _members.Contains((group, id)))
            {
                return;
            }

            var isFull = _members.Count == MaxMembers;
            var more = BytesOf((group, id)) - (isFull ? BytesOf(_members[0]) : 0);
            if (connection.Tenant.Applications.TryReserve(more))
            {
                _bytes += more;
                _members.RemoveRange(0, isFull ? 1 : 0);
                _members.Add((group, id));
            }
        }
    }

    /// <summary>Records a topic of a Metadata request. The client may fetch it by its id, on another connection.</summary>
    public void Asked(string topic)
    {
        if (connection.OtherNameOf(topic) is { } other && connection.OtherNameOf(other) == topic)
        {
            var isPlain = topic.Length < other.Length;
            connection.Tenant.Applications.NoteName(principal, isPlain ? topic : other, isPlain);
        }
    }

    public void Wrote(long nowMs, bool isIdempotent)
    {
        lock (_gate)
        {
            _lacksIdempotence |= !isIdempotent;
            ApplicationLists.Extend(_writes, nowMs, nowMs);
        }
    }

    public void Fetched(long arrivedMs, long nowMs)
    {
        lock (_gate)
        {
            ApplicationLists.Extend(_reads, arrivedMs, nowMs);
        }
    }

    public void Close()
    {
        lock (_gate)
        {
            var wasServed = _clientId is not null && !_isClosed;
            _isClosed = true;
            if (wasServed)
            {
                connection.Tenant.Applications.Close(this, Describe(), _bytes);
            }
        }
    }

    public ClientApplication Describe()
    {
        (NameUse Use, string Name, Guid Id)[] names;
        ClientApplication application;
        lock (_gate)
        {
            names = [.. _names];
            application = new(connection.TenantName, principal, _clientId!, connection.Software)
            {
                Connections = _isClosed ? 0 : 1,
                Passwords = !_isClosed && connection.Identity is { Credential: { } name } identity ? [new(name, identity.Generation)] : [],
                SinceMs = _sinceMs,
                LastMs = _lastMs,
                LacksIdempotence = _lacksIdempotence,
                HasMoreNames = _hasMoreNames,
                Members = _members.ConvertAll(member => new MemberHost(member.Group, member.Id, connection.Host)),
                Writes = _writes.ConvertAll(static period => new BusyPeriod(period.FromMs, period.ToMs)),
                Reads = _reads.ConvertAll(static period => new BusyPeriod(period.FromMs, period.ToMs)),
            };
        }

        List<string> NamesOf(NameUse use) =>
        [
            .. names.Where(one => one.Use == use).Select(one => one.Id == Guid.Empty ? one.Name : TopicOf(one.Id, use))
                .Distinct().Order(StringComparer.Ordinal),
        ];
        return application with
        {
            Listeners = connection.Software.IsOwn() ? [] : [connection.Tenant.ListenerName],
            ReadTopics = NamesOf(NameUse.Read),
            WrittenTopics = NamesOf(NameUse.Written),
            Groups = NamesOf(NameUse.Group),
            ShareGroups = NamesOf(NameUse.ShareGroup),
            TransactionalIds = NamesOf(NameUse.Transaction),
        };
    }

    /// <summary>A topic that neither this gateway nor the ledger knows is shown by its id, as Kafka's tools print it.</summary>
    private string TopicOf(Guid id, NameUse use)
    {
        var names = connection.View.Names;
        var clusterName = connection.Tenant.NameOf(id) is { } known ? names.Prefix + known
            : connection.Homes.NameOf("", connection.OwnTopics.IdToCluster(id));
        if (!names.Owns(clusterName))
        {
            return Base64Url.EncodeToString(id.ToByteArray(bigEndian: true));
        }

        // Both names of this region's part of an active-active topic have one id. Producers use the plain one, which is shorter.
        var name = names.TopicToTenant(clusterName);
        return connection.OtherNameOf(name) is { } other && other.Length < name.Length && connection.OtherNameOf(other) == name
            && (use == NameUse.Written || connection.Tenant.Applications.UsesPlainName(principal, other)) ? other : name;
    }
}
