using System.Net;
using Federation.Bridge;
using Federation.Gateway;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Tests.Unit.Gateway;

namespace Tests.Unit.Bridge;

/// <summary>A further gateway of the tenant demo, with a bridge whose options the test chooses.</summary>
internal sealed class OwnBridge(GatewayNode gateway, BridgeNode bridge, WebApplication server) : IAsyncDisposable
{
    public Caller Client { get; } = new(server.Urls.First(), bridge.GrpcUrl!.AbsoluteUri);

    public GatewayNode Gateway => gateway;

    public BridgeNode Node => bridge;

    /// <summary>The memory that its requests have reserved.</summary>
    public long UsedBytes
    {
        get
        {
            using var metrics = new StringWriter();
            bridge.WriteMetrics(metrics);
            return (long)double.Parse(metrics.ToString().Split('\n').Single(static line => line.StartsWith("federation_bridge_memory_bytes", StringComparison.Ordinal)).Split(' ')[^1]);
        }
    }

    public static async Task<OwnBridge> StartAsync(int brokerPort, Func<BridgeOptions, BridgeOptions> change)
    {
        var any = new IPEndPoint(IPAddress.Loopback, 0);
        var gateway = await GatewayNode.StartAsync(new() { Region = new("eu"), Bind = any, Bootstrap = [new("127.0.0.1", brokerPort)], Secret = Door.Secret, Drain = TimeSpan.Zero });
        var bridge = await BridgeNode.StartAsync(change(new() { Open = gateway.OpenInMemory, OpenAddresses = [IPAddress.Loopback], Secret = Door.Secret, Grpc = new(any) }));
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(any));
        var server = builder.Build();
        bridge.Map(server);
        await server.StartAsync();
        return new(gateway, bridge, server);
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await bridge.DisposeAsync();
        await server.DisposeAsync();
        await gateway.DisposeAsync();
    }
}
