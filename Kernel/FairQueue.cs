namespace Kernel;

/// <summary>
/// Decides whose work runs next: that of the tenant which has used the least time. So tenants that have work get equal time, however many pieces each one has. A
/// tenant saves no time while it has no work. Its pieces run in their order, one at a time. The caller measures the time, in any unit. Not thread-safe.
/// </summary>
/// <remarks>This is start-time fair queueing, which needs the cost of a piece only after it has run (docs/decisions/0013-floods.md).</remarks>
public sealed class FairQueue<T>
{
    /// <summary>Tenants without work are removed when there are at least this many tenants.</summary>
    private const int FewTenants = 1024;

    private readonly Dictionary<string, Account> _accounts = [];

    // Each tenant that has work and is not running, once. Of those that have used the same time, the one that came first is next.
    private readonly PriorityQueue<Account, (long Used, long Number)> _next = new();
    private long _lastNumber;
    private int _removeAt = FewTenants;

    // The time that the tenant of the latest turn had used before it. A tenant that gets work begins here at the earliest.
    private long _present;

    /// <summary>How many pieces wait.</summary>
    public int Count { get; private set; }

    /// <summary>How many tenants it remembers.</summary>
    public int TenantCount => _accounts.Count;

    /// <summary>Adds a piece of work behind the tenant's other pieces.</summary>
    public void Add(string tenant, T work)
    {
        if (!_accounts.TryGetValue(tenant, out var account))
        {
            RemoveIdleTenants();
            _accounts[tenant] = account = new(tenant);
        }

        if (account.IsIdle)
        {
            account.Used = Math.Max(account.Used, _present);
            LineUp(account);
        }

        account.Work.Enqueue(work);
        Count++;
    }

    /// <summary>Takes the piece that runs next. Its tenant gets no other turn before <see cref="End"/>. False if no tenant can have a turn.</summary>
    public bool TryBegin(out Turn turn)
    {
        if (!_next.TryDequeue(out var account, out _))
        {
            turn = default;
            return false;
        }

        _present = Math.Max(_present, account.Used);
        account.IsRunning = true;
        Count--;
        turn = new(account, account.Work.Dequeue());
        return true;
    }

    /// <summary>Ends a turn.</summary>
    /// <param name="cost">How long it took. Each turn costs at least 1, so that tenants also take turns if the clock is coarse.</param>
    public void End(Turn turn, long cost)
    {
        var account = turn.Account;
        account.Used += Math.Max(1, cost);
        account.IsRunning = false;
        if (account.Work.Count > 0)
        {
            LineUp(account);
        }
    }

    private void LineUp(Account account) => _next.Enqueue(account, (account.Used, ++_lastNumber));

    private void RemoveIdleTenants()
    {
        if (_accounts.Count < _removeAt)
        {
            return;
        }

        foreach (var (tenant, account) in _accounts)
        {
            if (account.IsIdle)
            {
                _accounts.Remove(tenant);
            }
        }

        _removeAt = Math.Max(FewTenants, 2 * _accounts.Count);
    }

    /// <summary>A piece of work that may run now.</summary>
    public readonly struct Turn
    {
        internal Turn(Account account, T work) => (Account, Work) = (account, work);

        /// <summary>Whose work it is.</summary>
        public string Tenant => Account.Tenant;

        /// <summary>The piece.</summary>
        public T Work { get; }

        internal Account Account { get; }
    }

    internal sealed class Account(string tenant)
    {
        public string Tenant => tenant;

        public Queue<T> Work { get; } = new();

        public long Used { get; set; }

        public bool IsRunning { get; set; }

        public bool IsIdle => Work.Count == 0 && !IsRunning;
    }
}
