using System.Diagnostics;
using StackExchange.Redis;

namespace QuotaService.Service.Store;

/// <summary>
/// Runs a script that writes, on the server that is the primary now. The Redis client learns the servers' roles with INFO, which a user with `-@dangerous` may not
/// send. After a failover it then keeps choosing the old primary. So if the client's choice fails, this class tries each server: replicas refuse the write. The script
/// must be safe to repeat. Thread-safe.
/// </summary>
internal sealed class PrimaryScript(ConnectionMultiplexer redis, string script)
{
    /// <summary>How long a server that was found by trying is used before the client may choose again.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromSeconds(2);

    private readonly IDatabase _database = redis.GetDatabase();
    private volatile Found? _found;

    /// <summary>Throws the Redis client's exceptions.</summary>
    public async Task<RedisResult> RunAsync(RedisKey[] keys, RedisValue[] values)
    {
        var found = _found is { } last && Stopwatch.GetElapsedTime(last.At) < Remembered ? last : null;
        try
        {
            return await (found is null ? _database.ScriptEvaluateAsync(script, keys, values) : RunAsync(found.Server, found.Hash, keys, values)).ConfigureAwait(false);
        }
        catch (Exception e) when (IsRefusal(e) && redis.GetServers() is { Length: > 1 } servers)
        {
            // In a cluster, the servers themselves redirect the client.
            foreach (var server in servers.Where(static server => server is { IsConnected: true, ServerType: ServerType.Standalone }))
            {
                try
                {
                    var hash = (string)(await server.ExecuteAsync("SCRIPT", "LOAD", script).ConfigureAwait(false))!;
                    var result = await RunAsync(server, hash, keys, values).ConfigureAwait(false);
                    _found = new(server, hash, Stopwatch.GetTimestamp());
                    return result;
                }
                catch (Exception other) when (IsRefusal(other) || other is TimeoutException)
                {
                    // Not the primary.
                }
            }

            throw;
        }
    }

    private static bool IsRefusal(Exception e) => e is RedisException or RedisCommandException;

    private Task<RedisResult> RunAsync(IServer server, string hash, RedisKey[] keys, RedisValue[] values) =>
        server.ExecuteAsync(_database.Database, "EVALSHA", [hash, keys.Length, .. keys.Cast<object>(), .. values.Cast<object>()]);

    private sealed record Found(IServer Server, string Hash, long At);
}
