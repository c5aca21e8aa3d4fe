using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Microsoft.Extensions.Logging;

namespace Federation.Gateway;

/// <summary>
/// Writes to the control ledger on which day each principal and consumer group last used its tenant. Operators see that before they delete a tenant or revoke a
/// credential. The gateway owns this. Thread-safe.
/// </summary>
internal sealed class LastUses(GatewayOptions options) : IAsyncDisposable
{
    /// <summary>Uses that wait for the ledger. Further ones are not noted on this day, unless the client connects again.</summary>
    private const int MaxWaiting = 100_000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly HashSet<(int Day, TenantUse Use)> _waiting = [];
    private readonly Lock _gate = new();
    private volatile int _today;
    private Task _loop = Task.CompletedTask;

    /// <summary>
    /// The present day, as <see cref="UseRules.DayOf"/> counts; 0 if the gateway cannot change the ledger. Connections compare it with every request, so this does not
    /// read the clock. It may be late by some seconds.
    /// </summary>
    public int Today => _today;

    /// <summary>Starts writing, if the gateway can change the ledger.</summary>
    public void Start()
    {
        if (options is { Directory: not null, Execute: { } execute })
        {
            _today = UseRules.DayOf(options.Clock.WallMs);
            _loop = Task.Run(() => RunAsync(execute));
        }
    }

    /// <summary>Notes a use of today. Does nothing if the ledger has it.</summary>
    public void Note(TenantUse use)
    {
        var today = _today;
        if (today == 0 || use.Name.Length is 0 or > TenantLimits.MaxUserNameChars || !UseRules.IsNew(options.Directory!.Image, use, today))
        {
            return;
        }

        lock (_gate)
        {
            if (_waiting.Count < MaxWaiting)
            {
                _waiting.Add((today, use));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task RunAsync(Func<FederationCommand, ValueTask<FederationReply>> execute)
    {
        while (true)
        {
            try
            {
                await Task.Delay(Interval, options.Clock.Provider, _stopping.Token).ConfigureAwait(false);
                _today = UseRules.DayOf(options.Clock.WallMs);
                while (Next() is { Count: > 0 } uses)
                {
                    await execute(new FederationCommand.NoteUses(uses[0].Day, uses.ConvertAll(static waiting => waiting.Use))).AsTask().WaitAsync(_stopping.Token).ConfigureAwait(false);
                    Remove(uses);
                }
            }
            catch (Exception) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // The ledger is unreachable. The uses wait for the next attempt.
                options.Logger.LogDebug("the last uses of tenants cannot be noted now: {Problem}", e.Message);
            }
        }
    }

    /// <summary>Some uses of one day. While the ledger cannot be changed, those of several days may be waiting.</summary>
    private List<(int Day, TenantUse Use)> Next()
    {
        lock (_gate)
        {
            var day = _waiting.FirstOrDefault().Day;
            return [.. _waiting.Where(waiting => waiting.Day == day).Take(TenantLimits.MaxUsesPerCommand)];
        }
    }

    private void Remove(List<(int Day, TenantUse Use)> uses)
    {
        lock (_gate)
        {
            _waiting.ExceptWith(uses);
        }
    }
}
