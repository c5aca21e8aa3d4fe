using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Garnet;
using Microsoft.Extensions.Logging;
using QuotaService.Core.Leases;
using StackExchange.Redis;

namespace QuotaService.Service.Store;

/// <summary>
/// A store inside this process, for a region with one instance of the service. It is Garnet, which runs the same script as Redis. It listens on a free loopback
/// port with a random password, and keeps everything in memory. After a restart, the holders report what they know.
/// </summary>
internal sealed class EmbeddedStore : ILeaseStore
{
    private readonly GarnetServer _server;
    private readonly RedisLeaseStore _store;

    private EmbeddedStore(GarnetServer server, RedisLeaseStore store)
    {
        _server = server;
        _store = store;
    }

    /// <summary>Starts the server, which takes about a second and 70 MB.</summary>
    public static async Task<EmbeddedStore> StartAsync(LeaseTimes times, ILogger log)
    {
        var password = Convert.ToHexString(RandomNumberGenerator.GetBytes(16));
        var (server, port) = await Task.Run(() => Start(password)).ConfigureAwait(false);
        try
        {
            var options = new ConfigurationOptions { Password = password };
            options.EndPoints.Add(IPAddress.Loopback, port);
            return new EmbeddedStore(server, await RedisLeaseStore.ConnectAsync(options, times, log, mayBeSharded: false).ConfigureAwait(false));
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks) => _store.TakeAsync(asks);

    internal Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks, long now) => _store.TakeAsync(asks, now);

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync().ConfigureAwait(false);
        _server.Dispose();
    }

    private static (GarnetServer Server, int Port) Start(string password)
    {
        const int Attempts = 5;
        for (var attempt = 1; ; attempt++)
        {
            var port = FreePort();
            try
            {
                var server = new GarnetServer([
                    "--port", port.ToString(CultureInfo.InvariantCulture), "--bind", "127.0.0.1", "--auth", "Password", "--password", password,
                    "--lua", "--lua-transaction-mode", "--memory", "16m", "--page", "1m", "--segment", "4m", "--index", "1m",
                    "-q", "--disable-console-logger"]);
                server.Start();
                return (server, port);
            }
            catch (SocketException) when (attempt < Attempts)
            {
                // Another process took the port in between.
            }
        }
    }

    private static int FreePort()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }
}
